// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubelet

import (
	"context"
	"encoding/json"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/containerd"
	"github.com/allod/allod/test/fixture/kubeadm"
	"github.com/allod/allod/test/fixture/suite"
)

// crioCluster has two nodes of kubeadm with CRI-O. All its pods in the default namespace must serve HTTP.
type crioCluster struct {
	underlay      *fixture.Underlay
	admin, worker kubeadmHost
	router        *fixture.Netns // of the LAN
	withheld      []string       // IPs of a deleted pod that do not count as leaked yet
}

func newCRIOCluster(ctx context.Context, name string) *crioCluster {
	GinkgoHelper()
	c := &crioCluster{underlay: suite.Must(workspace.NewUnderlay(ctx, name))}
	c.admin = newKubeadmHostWith(ctx, c.underlay, nodeName, containerd.CRIO{})
	c.worker = newKubeadmHostWith(ctx, c.underlay, "node-b", containerd.CRIO{})
	c.admin.initCluster(ctx, c.worker)
	return c
}

func (c *crioCluster) hosts() []kubeadmHost { return []kubeadmHost{c.admin, c.worker} }

// useThickMultus replaces thin Multus.
func (c *crioCluster) useThickMultus(ctx SpecContext) {
	GinkgoHelper()
	c.admin.run(ctx, "kubectl -n kube-system delete daemonset kube-multus-ds --cascade=foreground")
	for _, h := range c.hosts() {
		h.run(ctx, "rm "+confDir+"/00-multus.conf*")
		Eventually(ctx, h.runtime.DescribeNetworks, patience).ShouldNot(ContainSubstring("multus"))
	}
	installMultus(ctx, kubeadm.ThickMultus, c.admin, c.worker)
}

// staticLANPod is a pod with a static IP on the LAN. Its arguments are name, IP, node and command.
const staticLANPod = `
apiVersion: v1
kind: Pod
metadata:
  name: %s
  labels: { app: static }
  annotations: { k8s.v1.cni.cncf.io/networks: lan, ipam.allod.io/ipAddrs: %s }
spec:
  nodeName: %s
  terminationGracePeriodSeconds: 600
  containers: [{ name: c, image: nginx, imagePullPolicy: Never, command: [%s] }]
`

func (c *crioCluster) createLANPod(ctx context.Context, name, ip string, node kubeadmHost, command string) {
	GinkgoHelper()
	c.admin.write("/var/lib/pod.yaml", fmt.Sprintf(staticLANPod, name, ip, node.net.Name, command))
	c.admin.run(ctx, "kubectl create -f /var/lib/pod.yaml")
}

func (c *crioCluster) awaitReady(ctx context.Context, pod string) {
	GinkgoHelper()
	c.admin.run(ctx, "kubectl wait --for condition=Ready --timeout "+patience.String()+" pod/"+pod)
}

// listAllodIPs returns the IPs in a text that are in one of Allod's pools. The other CNI plugin answers for its own.
func listAllodIPs(text string) (ips []string) {
	for _, ip := range regexp.MustCompile(`\d+\.\d+\.\d+\.\d+`).FindAllString(text, -1) {
		if addr := netip.MustParseAddr(ip); netip.MustParsePrefix(podRange).Contains(addr) || netip.MustParsePrefix(lanRange).Contains(addr) {
			ips = append(ips, ip)
		}
	}
	return ips
}

// describeInterfaces has a line for each IP in a pinned namespace, also in those that the runtime has forgotten.
// CRI-O also pins the node's own namespace, for each pod on the host network.
func (h kubeadmHost) describeInterfaces(ctx context.Context) string {
	GinkgoHelper()
	return h.run(ctx, `for netns in `+h.runtime.NetnsDir()+`/*; do
	[ "$netns" -ef /proc/self/ns/net ] || nsenter --net="$netns" ip -4 -brief address show scope global 2>/dev/null | sed "s,^,$netns ,"
done`)
}

// listPodIPs returns the IPs that Kubernetes and Multus report for a pod.
func listPodIPs(pod corev1.Pod) []string {
	GinkgoHelper()
	if pod.Spec.HostNetwork {
		return nil
	}
	var networks []struct{ IPs []string }
	if status := pod.Annotations["k8s.v1.cni.cncf.io/network-status"]; status != "" {
		Expect(json.Unmarshal([]byte(status), &networks)).To(Succeed())
	}
	return slices.Compact(slices.Sorted(slices.Values(listAllodIPs(fmt.Sprint(pod.Status.PodIP, " ", networks)))))
}

func (c *crioCluster) listPods(ctx context.Context) []corev1.Pod {
	GinkgoHelper()
	var list corev1.PodList
	out := suite.Must(c.admin.runtime.Command(ctx, slices.Concat([]string{"env"}, kubeadm.Environment(), strings.Fields("kubectl get pods -A -o json"))...).Output())
	Expect(json.Unmarshal(out, &list)).To(Succeed())
	return list.Items
}

// expectSound checks that no IP is on two interfaces, that every pod is reachable, and that nothing leaks.
func (c *crioCluster) expectSound(ctx context.Context) {
	GinkgoHelper()
	interfaces := c.admin.describeInterfaces(ctx) + c.worker.describeInterfaces(ctx)
	ips := listAllodIPs(interfaces)
	Expect(slices.Compact(slices.Sorted(slices.Values(ips)))).To(HaveLen(len(ips)), "an IP is on two interfaces:\n%s", interfaces)
	c.expectNoLeak(ctx)

	for _, pod := range c.listPods(ctx) {
		if pod.Namespace != "default" {
			continue
		}
		for _, ip := range listPodIPs(pod) {
			from := c.admin.net.Netns
			if netip.MustParsePrefix(lanRange).Contains(netip.MustParseAddr(ip)) {
				from = c.router
			}
			// Only the pod's own server answers this. A ping would also be answered in a forgotten namespace.
			Eventually(ctx, from.Run, patience).WithArguments("timeout 3 busybox wget -q -O - http://"+ip).Should(ContainSubstring("hello"), "%s of %s", ip, pod.Name)
		}
	}
}

// expectNoLeak waits until the interfaces, the nodes' routes to them and Allod's records have exactly the IPs of the pods.
func (c *crioCluster) expectNoLeak(ctx context.Context) {
	GinkgoHelper()
	listCountedIPs := func(text string) []string {
		return slices.DeleteFunc(listAllodIPs(text), func(ip string) bool { return slices.Contains(c.withheld, ip) })
	}
	Eventually(ctx, func(g Gomega) {
		pods := c.listPods(ctx)
		var all []string
		for _, h := range c.hosts() {
			var ips, routed []string
			for _, pod := range pods {
				if pod.Spec.NodeName == h.net.Name && !pod.Spec.HostNetwork {
					ips, routed = append(ips, listPodIPs(pod)...), append(routed, listAllodIPs(pod.Status.PodIP)...)
				}
			}
			g.Expect(listCountedIPs(h.describeInterfaces(ctx))).To(ConsistOf(ips), "the interfaces on %s", h.net.Name)
			g.Expect(listCountedIPs(h.run(ctx, `ip -4 route | awk '$3 ~ /^veth/ { print $1 }'`))).To(ConsistOf(routed), "the routes of %s", h.net.Name)
			all = append(all, ips...)
		}
		records := c.admin.run(ctx, "kubectl allod show addresses -n default && kubectl allod show addresses -n kube-system")
		g.Expect(listCountedIPs(records)).To(ConsistOf(all), "the records")
	}, patience, 2*time.Second).Should(Succeed())
}

// restartCRIO restarts CRI-O on the worker, and checks that all its pods keep their namespaces, interfaces and IPs.
func (c *crioCluster) restartCRIO(ctx context.Context) {
	GinkgoHelper()
	before := c.worker.describeInterfaces(ctx)
	Expect(c.worker.runtime.RestartGracefully(ctx)).To(Succeed())
	// CRI-O starts no pod before it has sent its GC.
	c.admin.run(ctx, `kubectl run next --image nginx --image-pull-policy Never --overrides '{"spec": {"nodeName": "`+c.worker.net.Name+`"}}'`)
	c.awaitReady(ctx, "next")
	c.admin.run(ctx, "kubectl delete pod next")
	Expect(c.worker.describeInterfaces(ctx)).To(Equal(before))
}
