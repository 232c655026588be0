// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubelet

import (
	"context"
	"fmt"
	"net/netip"
	"regexp"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
)

// probedPods are a server with a hostPort and a Service on the worker, and a client on the control plane.
const probedPods = `
apiVersion: v1
kind: Pod
metadata: { name: server, labels: { app: server } }
spec:
  nodeName: node-b
  containers: [{ name: c, image: nginx, imagePullPolicy: Never, ports: [{ containerPort: 80, hostPort: 8080 }] }]
---
apiVersion: v1
kind: Pod
metadata: { name: client }
spec:
  nodeName: node-a
  containers: [{ name: c, image: nginx, imagePullPolicy: Never }]
---
apiVersion: v1
kind: Service
metadata: { name: server }
spec: { type: NodePort, selector: { app: server }, ports: [{ port: 80, nodePort: 30080 }] }
`

// fullPool is a pool whose only IP a Service takes.
const fullPool = `
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata: { name: one }
spec: { cidr: 198.51.100.77/32, allowedUses: [LoadBalancer] }
---
apiVersion: v1
kind: Service
metadata: { name: public }
spec: { type: LoadBalancer, loadBalancerClass: ipam.allod.io/loadbalancer, ports: [{ port: 80 }] }
`

const (
	podNetworkTutorial, twoPods = "pod-network.md", "3. Start two pods"

	fetch = "timeout 3 /busybox wget -q -O - "
)

func fetchInClient(host string) string {
	return "kubectl exec client -- /busybox " + fetch + "http://" + host
}

func followPodNetworkTutorial(ctx context.Context, admin, worker kubeadmHost) {
	GinkgoHelper()
	takeRelease(ctx, admin, worker)
	Expect(admin.follow(ctx, podNetworkTutorial, "1. Check the cluster")).To(ContainSubstring("kubeadm"))
	admin.follow(ctx, podNetworkTutorial, "2. Install Allod")
	admin.follow(ctx, podNetworkTutorial, twoPods)
	Expect(admin.follow(ctx, podNetworkTutorial, "4. Let the pods talk")).To(ContainSubstring("hello"))
}

func (h kubeadmHost) startProbedPods(ctx context.Context) {
	GinkgoHelper()
	h.write("/var/lib/pods.yaml", probedPods)
	h.run(ctx, "kubectl apply -f /var/lib/pods.yaml")
}

// expectProbedPodsServe reaches the server by its name, by its NodePort and by its hostPort.
func expectProbedPodsServe(ctx context.Context, outside fixture.Station, admin, worker kubeadmHost) {
	GinkgoHelper()
	Expect(admin.await(ctx, fetchInClient("server.default.svc.cluster.local"))).To(ContainSubstring("hello"))
	for _, to := range []netip.AddrPort{
		netip.AddrPortFrom(admin.net.IPs[0], 30080),
		netip.AddrPortFrom(worker.net.IPs[0], 30080), // only this one needs the worker's kube-proxy
		netip.AddrPortFrom(worker.net.IPs[0], 8080),
	} {
		Eventually(ctx, outside.Run, patience, time.Second).WithArguments(strings.Replace(fetch, "/", "", 1) + "http://" + to.String()).Should(ContainSubstring("hello"))
	}
	admin.await(ctx, "kubectl allod status --wait | grep 'Services work on 2/2 nodes'")
	admin.run(ctx, "kubectl allod check")
}

// `make test-kubeadm` selects these specs by the first word of their name.
var _ = Describe("kubeadm makes a cluster that", Ordered, func() {
	var (
		underlay      *fixture.Underlay
		admin, worker kubeadmHost
	)
	expectServed := func(ctx context.Context) {
		GinkgoHelper()
		expectProbedPodsServe(ctx, underlay.Outside, admin, worker)
	}

	BeforeAll(func(ctx SpecContext) {
		underlay = suite.Must(workspace.NewUnderlay(ctx, "kubeadm"))
		admin, worker = newKubeadmHost(ctx, underlay, nodeName), newKubeadmHost(ctx, underlay, "node-b")
		admin.initCluster(ctx, worker)
		followPodNetworkTutorial(ctx, admin, worker)
		admin.startProbedPods(ctx)
		expectServed(ctx)
	})

	It("after the tutorial serves DNS, a NodePort and a hostPort, and keeps the IP of a Service's client", func(ctx SpecContext) {
		clientIP := admin.run(ctx, "kubectl get pod client -o jsonpath={.status.podIP}")
		Expect(admin.run(ctx, "kubectl logs server")).To(ContainSubstring(clientIP), "the server must see the client's own IP")
		admin.run(ctx, "kubectl allod ping client svc/kube-system/kube-dns")
	})

	It("a real Prometheus watches", func(ctx SpecContext) {
		admin.write("/var/lib/pool.yaml", fullPool) // first, because the alert looks back five minutes for a free IP
		admin.run(ctx, "kubectl apply -f /var/lib/pool.yaml", "kubectl wait --for=jsonpath={.status.loadBalancer.ingress} service/public")
		p := startPrometheus(ctx, admin, underlay.Outside)
		Eventually(ctx, p.query, patience, time.Second).WithArguments("up").Should(HaveLen(4))
		admin.run(ctx, "kubectl delete pod web", listCommands(podNetworkTutorial, twoPods)[0]) // for the panels about ADDs
		Eventually(ctx, p.query, patience, time.Second).WithArguments(`ALERTS{alertstate="firing"}`).
			Should(ConsistOf(HaveField("Metric", And(HaveKeyWithValue("alertname", "AllodPoolExhausted"), HaveKeyWithValue("ippool", "one")))))
		Expect(p.query(ctx, `ipam_build_info{node=~".+"}`)).To(HaveLen(2))
		Expect(p.query(ctx, "up == 0")).To(BeEmpty())
		Expect(p.Run(ctx, "busybox wget -q -O - http://127.0.0.1:9090/api/v1/rules")).NotTo(ContainSubstring(`"health":"err"`))
		for _, query := range listDashboardQueries(ctx, admin) {
			result := suite.Must(p.query(ctx, query))
			// These panels list faults, or need hours of samples.
			if !regexp.MustCompile(`\) > 0\)$|deriv\(|_gc_reclamations|_gc_failures|_drift_`).MatchString(query) {
				Expect(result).NotTo(BeEmpty(), query)
			}
		}
		admin.run(ctx, "kubectl delete -f /var/lib/pool.yaml")
	})

	It("is mended by the commands that status prints", func(ctx SpecContext) {
		followAdvice := func(words string) {
			GinkgoHelper()
			admin.run(ctx, admin.await(ctx, "kubectl allod status | grep -o -m 1 'kubectl .*"+words+".*'"))
			admin.await(ctx, `kubectl allod status -o json | grep -F '"findings": []'`)
		}
		worker.run(ctx, "rm "+binDir+"/portmap")
		followAdvice("delete pod allod-agent")

		admin.run(ctx, "kubectl -n kube-system annotate configmap kube-proxy edited=yes", dropProxyRules)
		worker.run(ctx, dropProxyRules)
		followAdvice("rollout restart")

		admin.run(ctx, "kubectl -n kube-system get serviceaccount allod-agent -o yaml | kubectl replace --force -f -", "kubectl delete nodereports.ipam.allod.io --all")
		admin.run(ctx, "kubectl delete pod web", listCommands(podNetworkTutorial, twoPods)[0]) // so that an agent makes a call
		followAdvice("delete pod -l")
		expectServed(ctx)
	})

	It("survives a power cut of the control plane", func(ctx SpecContext) {
		admin.reboot(ctx)
		expectServed(ctx)
	})

	It("comes back from a power cut of all nodes with a policy engine, after the change that status prints", func(ctx SpecContext) {
		startPolicyEngine(ctx, admin, worker)
		Expect(admin.await(ctx, "kubectl allod preflight")).To(ContainSubstring("policy-engine"))
		admin.run(ctx, admin.await(ctx, "kubectl allod status | grep -o 'kubectl patch validatingwebhook.*'"))
		Expect(admin.await(ctx, "kubectl allod status")).NotTo(ContainSubstring("policy-engine"))
		worker.reboot(ctx)
		admin.reboot(ctx)
		expectServed(ctx)
		admin.run(ctx, "kubectl create configmap checked-by-the-engine", "kubectl delete -f /var/lib/webhook.yaml -f /var/lib/engine.yaml")
	})

	It("follows a node to a new IP", func(ctx SpecContext) {
		serverIP := admin.run(ctx, "kubectl get pod server -o jsonpath={.status.podIP}")
		old := worker.net.IPs[0]
		worker.net.IPs[0] = fixture.FirstSubnet.Address(fixture.IPv4, 99).Addr()
		changed := time.Now()
		worker.run(ctx, fmt.Sprintf("ip address delete %s/24 dev eth0 && ip address add %s/24 dev eth0 && ip route add default via %s && systemctl restart kubelet",
			old, worker.net.IPs[0], fixture.FirstSubnet.Router(fixture.IPv4)))
		admin.await(ctx, fetchInClient(serverIP))
		AddReportEntry("figures", fmt.Sprintf("its pods are reachable again after %.1f s", time.Since(changed).Seconds()))
		Expect(worker.run(ctx, "cat /var/log/pods/kube-system_allod-agent-*/agent/*.log")).To(ContainSubstring("the agent connects again"))
		worker.run(ctx, "kill -9 $(busybox pidof kube-proxy) && "+dropProxyRules) // It would restart by itself, but later.
		expectServed(ctx)
	})

	It("works again after reset and a new init, without a reboot, as the README installs and shows it", func(ctx SpecContext) {
		worker.run(ctx, "kubeadm reset --force", dropProxyRules)
		admin.run(ctx, "kubeadm reset --force", dropProxyRules)
		admin.initCluster(ctx, worker)
		admin.follow(ctx, readme, "The whole pod network")
		admin.startProbedPods(ctx)
		expectServed(ctx)
	})
})
