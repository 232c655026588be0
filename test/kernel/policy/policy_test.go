// SPDX-License-Identifier: Apache-2.0

//go:build integration

package policy

import (
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/traffic"
	"github.com/allod/allod/test/kube/lab"
)

// All specs share one cluster, because its start takes as long as several specs. Each spec begins without policies.
var _ = Describe("NetworkPolicies", Ordered, ContinueOnFailure, func() {
	c := &cluster{}
	BeforeAll(func(ctx SpecContext) { c.start(ctx) })
	JustAfterEach(func(ctx SpecContext) {
		if c.Lab != nil && CurrentSpecReport().Failed() {
			GinkgoWriter.Println(c.Describe(ctx))
		}
	})

	Describe("over VXLAN", func() {
		c.itKeepsOldConnections() // first, because other specs deny that connection
		c.itEnforcesOnEveryPath(fixture.VXLAN)
		c.itFollowsSelectors()
		c.itFollowsAddresses()
		c.itCoversNewPods()
		c.itCutsOpenConnections()
	})
	Describe("over WireGuard", func() {
		BeforeAll(func(ctx SpecContext) {
			Expect(c.Operator.Apply(ctx, lab.Configuration("nodeNetwork: Enabled, wireguard: Required"))).To(Succeed())
			for _, n := range c.Nodes {
				Eventually(ctx, n.Endpoint).Should(HaveField("Spec.Tunnels", ConsistOf("wireguard", "wireguard-v6")))
				Eventually(ctx, n.Run).WithArguments("ip link show type vxlan").Should(BeEmpty())
			}
		})
		c.itEnforcesOnEveryPath(fixture.WireGuard)
	})
	c.itNamesForgers()
	c.itSurvivesFailures()
	if *exhaustive {
		c.itCoversNewPodsLateWithoutNRI()
	}
	c.itLeavesNothing()
})

// usualVerdicts has the verdicts of the usual policies, on every kind of path between pods.
func (c *cluster) usualVerdicts() verdicts {
	var v verdicts
	for _, server := range []fixture.IPs{c.server.IPs, c.borrower.IPs, c.toServer.IPs} {
		v.allowed = append(v.allowed, to(c.friendA, server), to(c.friendB, server))
		v.denied = append(v.denied, to(c.strangerA, server), to(c.strangerB, server)) // by ingress
	}
	for _, other := range []fixture.IPs{c.strangerB.IPs, c.toStrangerB.IPs, c.Outside.IPs, c.a.IPs} {
		v.allowed = append(v.allowed, to(c.strangerA, other))
		v.denied = append(v.denied, to(c.friendA, other), to(c.friendB, other)) // by egress
	}
	return v
}

// serverVerdicts has the verdicts of the usual policies for connections from both nodes to a server.
func (c *cluster) serverVerdicts(server *lab.Pod) verdicts {
	return verdicts{
		allowed: []traffic.Path{to(c.friendA, server.IPs), to(c.friendB, server.IPs)},
		denied:  []traffic.Path{to(c.strangerA, server.IPs), to(c.strangerB, server.IPs)},
	}
}

func (c *cluster) itEnforcesOnEveryPath(tunnel fixture.Encapsulation) {
	It("allow and deny on the same and another node, through a Service, and for a borrowed address", func(ctx SpecContext) {
		v := c.usualVerdicts()
		v.awaitAllOpen(ctx)
		c.createUsualPolicies(ctx)
		v.await(ctx)
		to(c.friendB, c.server.IPs).Carries(ctx, c.b.MTU)
	})

	It("see the client behind a NodePort of the pod's node, and the tunnel address behind that of another node", func(ctx SpecContext) {
		direct := traffic.Path{From: c.Outside.Netns, To: c.a.IPs, Port: c.toServer.NodePort}
		forwarded := traffic.Path{From: c.Outside.Netns, To: c.b.IPs, Port: c.toServer.NodePort}
		link := map[fixture.Encapsulation]string{fixture.VXLAN: c.b.Tunnel, fixture.WireGuard: "allod-wireguard"}[tunnel]
		var tunnelIPs fixture.IPs
		for _, prefix := range must(c.b.Addrs(link)) {
			tunnelIPs = append(tunnelIPs, prefix.Addr())
		}

		remove := c.createPolicy(ctx, lab.Namespace, servers+", ingress: [{from: "+ipBlocks(c.Outside.IPs)+"}]")
		verdicts{allowed: []traffic.Path{direct}, denied: []traffic.Path{forwarded}}.await(ctx)
		remove(ctx)
		c.createPolicy(ctx, lab.Namespace, servers+", ingress: [{from: "+ipBlocks(tunnelIPs)+"}]")
		verdicts{allowed: []traffic.Path{forwarded}, denied: []traffic.Path{direct}}.await(ctx)
	})

	It("stop neither the tunnel nor the nodes if they select pods in the host's network", func(ctx SpecContext) {
		v := c.serverVerdicts(c.server)
		v.allowed = append(v.allowed, traffic.Between(c.a.Netns, c.b.IPs), traffic.Between(c.Outside.Netns, c.a.IPs),
			to(c.strangerA, c.strangerB.IPs), to(c.strangerB, c.b.IPs), to(c.strangerB, c.a.IPs))
		v.awaitAllOpen(ctx)
		c.createPolicy(ctx, "kube-system", denyAll) // the enforcers' own pods are there, with the nodes' IPs
		// An enforcer that has the later policies has the first one too.
		c.createUsualPolicies(ctx)
		v.denied = append(v.denied, to(c.friendB, c.strangerB.IPs))
		v.await(ctx)
	})
}

func (c *cluster) itFollowsSelectors() {
	It("let root on a pod's own node pass under deny-all, as the kubelet's probes need", func(ctx SpecContext) {
		v := verdicts{
			allowed: []traffic.Path{traffic.Between(c.a.Netns, c.server.IPs), traffic.Between(c.b.Netns, c.borrower.IPs)},
			denied: []traffic.Path{
				traffic.Between(c.b.Netns, c.server.IPs), traffic.Between(c.a.Netns, c.borrower.IPs),
				to(c.friendA, c.server.IPs), to(c.server, c.a.IPs),
			},
		}
		v.awaitAllOpen(ctx)
		c.createPolicy(ctx, lab.Namespace, denyAll)
		v.await(ctx)
	})

	It("allow nothing by a selector that matches no pod", func(ctx SpecContext) {
		const nobody = "[{podSelector: {matchLabels: {role: nobody}}}]"
		v := verdicts{
			allowed: []traffic.Path{to(c.strangerA, c.strangerB.IPs)},
			denied: []traffic.Path{
				to(c.strangerA, c.server.IPs), to(c.strangerB, c.server.IPs), to(c.server, c.strangerB.IPs), to(c.server, c.Outside.IPs),
			},
		}
		v.awaitAllOpen(ctx)
		c.createPolicy(ctx, lab.Namespace, servers+", ingress: [{from: "+nobody+"}], egress: [{to: "+nobody+"}]")
		v.await(ctx)
	})
}
