// SPDX-License-Identifier: Apache-2.0

//go:build integration

package network

import (
	"context"
	"net/netip"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/traffic"
	"github.com/allod/allod/test/kube/lab"
	"github.com/allod/allod/tunnel"
)

// The specs share the pods of all earlier specs. The underlay drops fragments, so a wrong MTU loses packets.
var _ = Describe("a cluster with every kind of underlay", Ordered, func() {
	var (
		c    cluster
		pods []*lab.Pod
	)
	BeforeAll(func(ctx SpecContext) {
		c = emptyCluster(ctx, fixture.IPv4)
		c.apply(ctx, lab.Configuration("nodeNetwork: Enabled")+lab.Pool("v4", "10.64.0.0/16", tunnelled))
	})

	install := func(ctx context.Context, n *lab.Node, env ...string) {
		GinkgoHelper()
		Expect(n.Install(ctx, programs.Bin, append(env, "ALLOD_READY_FILE="+n.ReadyFile(), "ALLOD_NODE_ADDRESSES="+n.IPs[0].String())...)).To(Succeed())
	}
	// join starts the agent and a pod, which must exchange packets of a size with all other pods.
	join := func(ctx context.Context, n *lab.Node, size int, flags ...string) *lab.Pod {
		GinkgoHelper()
		Expect(n.StartAgent(ctx, append(flags, eager)...)).To(Succeed())
		pod := must(n.AddPod(ctx, n.Name))
		for _, other := range pods {
			Expect(traffic.Between(pod.Netns, other.IPs).Carries(ctx, size)).To(Equal(pod.IPs))
			traffic.Between(other.Node.Netns, pod.IPs).Works(ctx)
		}
		awaitCondition(ctx, n, "Ready")
		pods = append(pods, pod)
		return pod
	}
	annotate := func(ctx context.Context, kind string, n *lab.Node, annotation string) {
		GinkgoHelper()
		c.kubectl(ctx, "annotate", kind, n.Name, annotation)
	}

	It("connects a node with only an ExternalIP", func(ctx SpecContext) {
		n := must(c.AddNode(ctx, "external"))
		c.kubectl(ctx, "patch", "node", n.Name, "--subresource=status", "--type=json", "-p", `[{"op":"replace","path":"/status/addresses/0/type","value":"ExternalIP"}]`)
		join(ctx, n, n.MTU)
		Expect(n.Endpoint(ctx)).To(HaveField("Spec.UnderlayAddress", n.IPs[0].String()))
	})

	It("connects two nodes behind 1:1 NAT that have the same private address", func(ctx SpecContext) {
		for _, name := range []string{"nat-a", "nat-b"} {
			var public netip.Addr
			n := must(c.AddNodeBy(ctx, name, func(ns *fixture.Netns) (s fixture.Station, err error) {
				s, public, err = c.JoinBehindNAT(ctx, ns)
				return s, err
			}))
			annotate(ctx, "node", n, tunnel.PublicAnnotation+"="+public.String())
			pod := join(ctx, n, n.MTU)
			Expect(traffic.Between(pod.Netns, fixture.IPs{c.Outside.IP(fixture.IPv4)}).Works(ctx)).To(ConsistOf(public))
		}
	})

	It("runs the tunnel on a second network, with that network's MTU", func(ctx SpecContext) {
		var second fixture.Station
		n := must(c.AddNodeBy(ctx, "second", func(ns *fixture.Netns) (fixture.Station, error) {
			second = must(c.JoinIn(ctx, fixture.FirstSubnet, ns, fixture.IPv4))
			_, err := ns.Run(ctx, "ip link set eth0 mtu 1480; ip link add mgmt0 up type bridge; ip address add 172.16.0.5/24 dev mgmt0")
			return fixture.Station{Netns: ns, IPs: fixture.IPs{netip.MustParseAddr("172.16.0.5")}}, err
		}))
		install(ctx, n, "ALLOD_UNDERLAY=eth0")
		pod := join(ctx, n, 1420, "--underlay=eth0")
		Expect(pod.Run(ctx, "ip link show eth0")).To(ContainSubstring(" mtu 1420 "))
		Expect(n.Endpoint(ctx)).To(HaveField("Spec.UnderlayAddress", second.IPs[0].String()))

		By("a pool that contains the chosen address")
		c.apply(ctx, lab.Pool("lan", "192.0.2.0/24", "assignmentMode: Manual"))
		Expect(c.kubectl(ctx, "get", "ipreservation", "allod-cluster-addresses", "-o", "yaml")).To(ContainSubstring("%s/32", second.IPs[0]))
		Expect(c.run(ctx, "show", "tunnels")).NotTo(ContainSubstring("EndpointOutdated"))
	})

	It("follows the path of a new node whose address is on lo, and leaves the MTU of an older node", func(ctx SpecContext) {
		n := must(c.AddNode(ctx, "routed"))
		must(n.Run(ctx, `ip address del "$1/24" dev eth0; ip address add "$1/32" dev lo; ip link set eth0 mtu 1400
			ip route add 192.0.2.0/24 dev eth0; ip route add default via 192.0.2.1`, n.IPs[0].String()))
		install(ctx, n)
		pod := join(ctx, n, 1340)
		Expect(pod.Run(ctx, "ip link show eth0")).To(ContainSubstring(" mtu 1340 "))
		awaitMTU := func(mtu int) {
			GinkgoHelper()
			Eventually(ctx, n.Endpoint).Should(HaveField("Spec.MTU", mtu))
			Expect(n.Run(ctx, "ip link show allod-vxlan")).To(ContainSubstring(" mtu %d ", mtu))
		}
		awaitMTU(1350)

		By("the route to one peer has a lower MTU")
		must(n.Run(ctx, "ip route add $1 dev eth0 mtu 1390", pods[0].Node.IPs[0].String()))
		awaitMTU(1340)

		By("the endpoint is that of an earlier version")
		annotate(ctx, "tunnelendpoint", n, tunnel.FollowsPathAnnotation+"-")
		awaitMTU(1450)
		awaitCondition(ctx, n, string(tunnel.MTUExceedsPath))
		awaitCondition(ctx, n, "Ready")
		annotate(ctx, "tunnelendpoint", n, tunnel.FollowsPathAnnotation+"=true")
		awaitMTU(1340)
	})
})
