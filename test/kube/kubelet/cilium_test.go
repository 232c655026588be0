// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubelet

import (
	"context"
	"encoding/json"
	"fmt"
	"net/netip"
	"os"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
)

// ciliumScript runs Cilium's agent, with the host's cgroup as its argument. The agent would set sysctls of the whole machine, load
// modules, and balance the sockets of all its processes. So it gets read-only sysctls, and sees only the cgroup of its host. The
// runtime joins that cgroup, because Multus calls a ClusterIP.
const ciliumScript = `#!/bin/sh -eu
cgroup=$(findmnt --noheadings --first-only --types cgroup2 --output TARGET)$1
mkdir -p $cgroup/system /run/cilium/cgroupv2
for pid in $$ $(busybox pidof containerd); do echo $pid >$cgroup/system/cgroup.procs; done
export K8S_NODE_NAME=$(hostname) CILIUM_K8S_NAMESPACE=kube-system
exec unshare --mount --cgroup --propagation slave sh -euc '
	mount --bind $0 /run/cilium/cgroupv2
	test -e /run/cilium/cgroupv2/cgroup.type
	umount --lazy /sys/fs/cgroup
	mount -t bpf bpf /sys/fs/bpf
	for shared in fs kernel vm net/core net/netfilter; do mount --bind --read-only /proc/sys/$shared /proc/sys/$shared; done
	test ! -w /proc/sys/kernel/unprivileged_bpf_disabled
	exec setpriv --bounding-set -sys_module cilium-agent --config-dir /var/lib/cilium/settings --k8s-kubeconfig-path /var/lib/cilium/kubeconfig' $cgroup
`

// ciliumValues are the manual's demand, and leave out the parts that need further programs.
const ciliumValues = "cni.exclusive=false,kubeProxyReplacement=true,hubble.enabled=false,envoy.enabled=false,l7Proxy=false," +
	"healthChecking=false,endpointHealthChecking.enabled=false"

// installCilium starts an agent on each host, with the settings of Cilium's chart. In place of Cilium's operator, it creates the CRDs
// and gives each node a range. The first host is the control plane.
func installCilium(ctx SpecContext, hosts ...kubeadmHost) {
	GinkgoHelper()
	bin, admin := os.Getenv("CILIUM_BIN"), hosts[0]
	Expect(fixture.NeedFiles(bin, "make cilium", "cilium-agent", "cilium-cni", "files.tar")).To(Succeed())
	for _, h := range hosts {
		h.write("/usr/local/bin/run-cilium", ciliumScript)
		h.write("/var/lib/cilium/kubeconfig", string(suite.Must(os.ReadFile(admin.path("/etc/kubernetes/admin.conf")))))
		h.run(ctx, "tar -C /var/lib/cilium -xf "+bin+"/files.tar", "ln -s "+bin+"/cilium-agent /usr/local/bin", "ln -s "+bin+"/cilium-cni "+binDir,
			"ln -s $(command -v clang-19) /usr/local/bin/clang")
	}
	var settings map[string]string
	Expect(json.Unmarshal([]byte(admin.run(ctx,
		"kubectl create -R -f /var/lib/cilium/pkg",
		"helm template cilium /var/lib/cilium/install/kubernetes/cilium -n kube-system -s templates/cilium-configmap.yaml --set "+ciliumValues+" | kubectl apply -f -",
		"kubectl -n kube-system get configmap cilium-config -o jsonpath={.data}")), &settings)).To(Succeed())
	for i, h := range hosts {
		for name, value := range settings {
			h.write("/var/lib/cilium/settings/"+name, strings.Replace(value, "/host/", "/", 1))
		}
		const node = `{"apiVersion": "cilium.io/v2", "kind": "CiliumNode", "metadata": {"name": %q}, "spec": {"ipam": {"podCIDRs": ["10.0.%d.0/24"]}}}`
		admin.await(ctx, "echo '"+fmt.Sprintf(node, h.net.Name, i)+"' | kubectl create -f -")
		h.startCilium(ctx)
		DeferCleanup(func(ctx SpecContext) {
			if CurrentSpecReport().Failed() {
				h.run(ctx, "tail -n 20 /var/log/cilium.log | cut -c -400")
			}
		})
	}
	for _, h := range hosts {
		h.awaitRuntimeNetwork(ctx, "cilium")
	}
}

func (h kubeadmHost) startCilium(ctx context.Context) {
	GinkgoHelper()
	h.run(ctx, "setsid run-cilium "+h.runtime.Cgroup+" </dev/null >>/var/log/cilium.log 2>&1 &")
}

// awaitFindings waits until status has exactly these codes.
func (h kubeadmHost) awaitFindings(ctx context.Context, codes ...string) {
	GinkgoHelper()
	Eventually(ctx, func() (found []string, _ error) {
		var report struct{ Findings []struct{ Code string } }
		out, _ := h.try(ctx, "kubectl allod status -o json 2>/dev/null") // a finding can make it fail
		err := json.Unmarshal([]byte(out), &report)
		for _, f := range report.Findings {
			found = append(found, f.Code)
		}
		return found, err
	}, patience, 3*time.Second).Should(ConsistOf(codes))
}

// followAdvice waits for a finding, and runs its command. Then the workload must run, and no finding may be left.
func (h kubeadmHost) followAdvice(ctx context.Context, code, workload string) {
	GinkgoHelper()
	var report struct{ Findings []struct{ Command string } }
	out := h.await(ctx, "kubectl allod status -o json >status.json 2>/dev/null; grep -q "+code+" status.json && cat status.json")
	Expect(json.Unmarshal([]byte(out), &report)).To(Succeed())
	h.run(ctx, report.Findings[0].Command, "kubectl rollout status --timeout 5m "+workload)
	h.awaitFindings(ctx)
}

// `make test-cilium` selects these specs by the first word of their name.
var _ = Describe("Cilium is the pod network, without kube-proxy, and after the tutorial's installation", Ordered, ContinueOnFailure, func() {
	var (
		admin, worker kubeadmHost
		router        *fixture.Netns
		ip            netip.Addr
	)
	expectServed := func(ctx context.Context) {
		GinkgoHelper()
		Eventually(ctx, router.Run, 2*patience, time.Second).WithArguments("timeout 3 busybox wget -q -O - http://" + ip.String()).Should(ContainSubstring("hello"))
		admin.awaitFindings(ctx)
	}
	const run = "kubectl run --image nginx --image-pull-policy Never " + `--overrides '{"spec": {"nodeName": "node-a"}}' `

	BeforeAll(func(ctx SpecContext) {
		underlay := suite.Must(workspace.NewUnderlay(ctx, "cilium"))
		admin, worker = newKubeadmHost(ctx, underlay, nodeName), newKubeadmHost(ctx, underlay, "node-b")
		admin.initCluster(ctx, worker, "--skip-phases addon/kube-proxy")
		installCilium(ctx, admin, worker)
		router, ip = beginLANTutorial(ctx, admin, worker)
		admin.run(ctx, run+"client", "kubectl wait --for condition=Ready pod/client --timeout 5m")
		expectServed(ctx)
	})

	It("no command warns or advises", func(ctx SpecContext) {
		for _, command := range []string{
			"status --wait", "check", "preflight --pod-network=false", "version", "show --configuration", "map", "migrate status",
			"show", "show pools", "show blocks", "show addresses", "show reservations", "show tunnels",
			"explain pod web-0", "explain pod client", "explain pool lan", "explain node node-a", "explain node node-b",
			"who-has " + ip.String(), "who-has " + ip.String() + " --at " + time.Now().Format(time.RFC3339), "bugreport",
		} {
			Expect(admin.run(ctx, "kubectl allod "+command)).NotTo(MatchRegexp(`(?m)WARN|FAIL|Next:|allod configure --node-network|^warning|^ +do  `), command)
		}
		Expect(admin.run(ctx, "kubectl -n kube-system logs -l app.kubernetes.io/name=allod --tail=-1")).NotTo(MatchRegexp(`level=ERROR|forbidden|not permitted`))
		admin.run(ctx, "helm test allod -n kube-system")
	})

	It("ping calls no working path broken", func(ctx SpecContext) {
		admin.await(ctx, "kubectl exec client -- /busybox ping -c 1 $(kubectl get pod web-0 -o jsonpath={.status.podIP})")
		for _, to := range []string{"web-0", ip.String()} {
			Expect(admin.run(ctx, "kubectl allod ping client "+to+" -o json")).To(ContainSubstring(`"tolerated": true`))
		}
		admin.run(ctx, "kubectl allod ping client svc/kubernetes")
	})

	It("status names a pulled cable", func(ctx SpecContext) {
		Expect(router.Run(ctx, "ip link set node-b down")).Error().To(Succeed())
		admin.awaitFindings(ctx, "LinkDown")
		Expect(admin.run(ctx, "kubectl allod ping client "+ip.String()+" -o json || true")).To(ContainSubstring(`"result": "LinkDown"`))
		Expect(router.Run(ctx, "ip link set node-b up")).Error().To(Succeed())
		expectServed(ctx)
	})

	It("the advised commands bring back a network that a pod has lost, or has never had", func(ctx SpecContext) {
		worker.run(ctx, "ip link delete eth1")
		admin.awaitFindings(ctx, "LinkMissing")
		Expect(fixture.Cable(worker.net.Netns, "eth1", router, "node-b")).To(Succeed())
		Expect(router.Run(ctx, `ip link set node-b $(ip -o link show node-a | grep -o 'master [^ ]*')`)).Error().To(Succeed())
		admin.followAdvice(ctx, "LinkRecreated", "statefulset/web")
		expectServed(ctx)
		admin.run(ctx, "kubectl annotate pod web-0 --overwrite "+multusNetworks+"=lan,lan")
		admin.followAdvice(ctx, "PodLacksNetwork", "statefulset/web")
		expectServed(ctx)
	})

	It("the advised commands end a blocked rollout, and the wait for a retained IP", func(ctx SpecContext) {
		admin.addStaticRange(ctx)
		admin.write("/var/lib/release/dns.yaml", strings.NewReplacer("image: nginx", "image: nginx, imagePullPolicy: Never", "type: Recreate", "type: RollingUpdate").
			Replace(manualExample("static-ips.md", "A Deployment with a static IP")))
		admin.run(ctx, `sed 's/Deployment/StatefulSet/; /strategy/d; s,^\( *\)ipam.allod.io.*,&\n\1ipam.allod.io/sticky: Retain,' dns.yaml | kubectl apply -f -`,
			"kubectl rollout status statefulset/dns --timeout 5m", "kubectl delete statefulset dns --cascade=foreground", "kubectl apply -f dns.yaml")
		admin.followAdvice(ctx, "AddressKept", "deployment/dns")
		admin.run(ctx, "kubectl rollout restart deployment/dns")
		admin.followAdvice(ctx, "RolloutBlocked", "deployment/dns")
		admin.run(ctx, "kubectl delete deployment dns --cascade=foreground")
	})

	It("the pod has its IP again after a reboot", func(ctx SpecContext) {
		worker.reboot(ctx)
		worker.startCilium(ctx)
		expectServed(ctx)
	})

	It("status notices when Cilium disables Multus", func(ctx SpecContext) {
		admin.run(ctx, "kubectl delete statefulset web --cascade=foreground")
		worker.write("/var/lib/cilium/settings/cni-exclusive", "true")
		worker.await(ctx, "! busybox killall -9 cilium-agent")
		worker.startCilium(ctx)
		admin.await(ctx, "kubectl allod status -o json | grep MultusDisabledByCilium")
	})

	It("the uninstall leaves Cilium's network alone", func(ctx SpecContext) {
		admin.run(ctx, "kubectl allod uninstall-cluster", "helm uninstall allod -n kube-system --wait", "! kubectl get crds | grep allod",
			run+"later", "kubectl wait --for condition=Ready pod/later --timeout 5m")
		admin.await(ctx, "kubectl exec client -- /busybox ping -c 1 $(kubectl get pod later -o jsonpath={.status.podIP})")
		worker.run(ctx, "! ls "+binDir+" "+confDir+" | grep allod")
	})
})
