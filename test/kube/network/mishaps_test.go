// SPDX-License-Identifier: Apache-2.0

//go:build integration

package network

import (
	"fmt"
	"net/netip"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/traffic"
	"github.com/allod/allod/test/kube/lab"
	"github.com/allod/allod/tunnel"
)

var _ = Describe("after a mishap", Ordered, func() {
	var (
		p     pair
		third *lab.Node
	)
	BeforeAll(func(ctx SpecContext) {
		p = newCluster(ctx, fixture.IPv4).pair(ctx)
		third = p.node(ctx, "node-c", eventsOnly)
		p.across().Works(ctx)
	})
	// inBlockOfA returns a free address in the block of node-a.
	inBlockOfA := func(ordinal byte) netip.Addr {
		b := p.podA.IPs[0].As4()
		b[3] = b[3]&^63 | ordinal
		return netip.AddrFrom4(b)
	}

	It("a deleted link returns without a timed resync (case T1)", func(ctx SpecContext) {
		must(third.Run(ctx, "ip link del allod-vxlan"))
		traffic.Between(third.Netns, p.podA.IPs).Works(ctx)
	})

	It("flushed routes return without a timed resync (case T2)", func(ctx SpecContext) {
		repairs := metric(third, `ipam_tunnel_drift_repaired_total{op="route"}`)
		for range 2 { // the first repair may still come from the link's events
			before := must(repairs(ctx))
			must(third.Run(ctx, "ip route flush proto 108"))
			Eventually(ctx, repairs).Should(BeNumerically(">", before))
			traffic.Between(third.Netns, p.podA.IPs).Works(ctx)
		}
	})

	DescribeTable("deleted entries of peers return without a timed resync", func(ctx SpecContext, kind, script string) {
		repairs := metric(third, `ipam_tunnel_drift_repaired_total{op="`+kind+`"}`)
		for range 2 { // the first repair may still come from an earlier event
			before := must(repairs(ctx))
			must(third.Run(ctx, script))
			Eventually(ctx, repairs).Should(BeNumerically(">", before))
			traffic.Between(third.Netns, p.podA.IPs).Works(ctx)
		}
	},
		Entry("neighbours", "neighbour", "ip neigh flush dev allod-vxlan nud permanent"),
		Entry("an FDB entry", "fdb", `bridge fdb del "$(bridge fdb show dev allod-vxlan | head -c 17)" dev allod-vxlan`),
	)

	It("the deleted route to a local pod returns", func(ctx SpecContext) {
		pod := must(third.AddPod(ctx, "unrouted"))
		traffic.Between(p.podA.Netns, pod.IPs).Works(ctx)
		must(third.Run(ctx, `ip route del "$1"`, pod.IPs[0].String()))
		traffic.Between(p.podA.Netns, pod.IPs).Works(ctx)
		Expect(pod.Delete(ctx)).To(Succeed())
	})

	DescribeTable("a flow that began without NAT recovers", func(ctx SpecContext, node func() *lab.Node, lose, restore string) {
		n := node()
		pod := must(n.AddPod(ctx, "sender"))
		traffic.Between(pod.Netns, fixture.IPs{p.Outside.IP(fixture.IPv4)}).Works(ctx)
		// The chain keeps connection tracking on, as the rules of a host's firewall do.
		must(n.Run(ctx, `nft 'table inet host { chain in { type filter hook input priority 0; ct state established accept; }; }'`))

		n.Agent.Signal(syscall.SIGSTOP)
		must(n.Run(ctx, lose))
		isAnswered := traffic.UDPFlow(pod.Netns, p.Outside.IP(fixture.IPv4))
		Expect(isAnswered()).To(BeFalse())
		must(n.Run(ctx, restore))
		n.Agent.Signal(syscall.SIGCONT)

		Eventually(ctx, isAnswered).Should(BeTrue())
		Expect(pod.Delete(ctx)).To(Succeed())
	},
		Entry("without a timed resync", func() *lab.Node { return third }, "nft delete table ip allod", ":"),
		Entry("if another program has restored the table", func() *lab.Node { return p.b }, "nft 'add table ip allod { flags dormant; }'", "nft add table ip allod"),
	)

	It("a final REJECT is a condition without a timed resync, and its commands end it (case T62)", func(ctx SpecContext) {
		must(third.Run(ctx, "iptables-nft -A FORWARD -j REJECT"))
		awaitCondition(ctx, third, "ForwardingBlocked")
		message := meta.FindStatusCondition(must(third.Endpoint(ctx)).Status.Conditions, "ForwardingBlocked").Message
		_, commands, _ := strings.Cut(message, ": ")
		must(third.Run(ctx, commands))
		awaitCondition(ctx, third, "Ready")
	})

	It("an annotated address that no interface has leaves the tunnel where it is", func(ctx SpecContext) {
		p.kubectl(ctx, "annotate", "node", "node-c", tunnel.UnderlayAnnotation+"=192.0.2.99")
		awaitCondition(ctx, third, "AnnotationInvalid")
		traffic.Between(third.Netns, p.podA.IPs).Works(ctx)
		p.kubectl(ctx, "annotate", "node", "node-c", tunnel.UnderlayAnnotation+"-")
	})

	It("a deleted or edited endpoint returns", func(ctx SpecContext) {
		awaitCondition(ctx, third, "Ready")
		want := HaveField("Spec", must(third.Endpoint(ctx)).Spec)
		p.kubectl(ctx, "delete", "tunnelendpoint", "node-c", "--wait=false")
		Eventually(ctx, third.Endpoint).Should(want)
		p.kubectl(ctx, "patch", "tunnelendpoint", "node-c", "--type=merge", "-p", `{"spec":{"vtepMAC":"02:00:00:00:00:01"}}`)
		Eventually(ctx, third.Endpoint).Should(want)
	})

	It("a pool that loses its finalizer, as by kubectl replace, loses no packet", func(ctx SpecContext) {
		t := traffic.Start(ctx, p.across(), p.fromHost())
		p.kubectl(ctx, "patch", "ippool", "v4", "--type=merge", "-p", `{"metadata":{"finalizers":null}}`)
		awaitPasses(ctx, p.a)
		awaitPasses(ctx, p.b)
		t.Flow(ctx)
		// A new pool starts a pass of the collector, which would otherwise come up to a minute later.
		Expect(p.Server.Apply(ctx, []byte(lab.Pool("spare", "10.99.0.0/24", "assignmentMode: Manual")))).To(Succeed())
		p.kubectl(ctx, "wait", "ippool", "v4", "--for=jsonpath={.metadata.finalizers[0]}", "--timeout=2m")
		t.LostNothing(ctx)
		p.run(ctx, "delete", "ippool/spare")
	})

	It("a tunnel address that was released by force leaves the link when a pod gets it (case T30)", func(ctx SpecContext) {
		old := must(third.TunnelIPs())[0]
		p.run(ctx, "release", "--force", old.String())
		taker := must(p.b.AddPod(ctx, "taker", old))
		Eventually(ctx, third.TunnelIPs).ShouldNot(ContainElement(old), "breaks INV-1")
		traffic.Between(third.Netns, taker.IPs).Works(ctx)
		Expect(taker.Delete(ctx)).To(Succeed())
	})

	It("the host route of a borrowed address ends with its pod", func(ctx SpecContext) {
		borrower := must(third.AddPod(ctx, "borrower", inBlockOfA(40)))
		traffic.Between(p.podB.Netns, borrower.IPs).Works(ctx)
		Expect(borrower.Delete(ctx)).To(Succeed())
		Eventually(ctx, output(p.b, "ip route show "+borrower.IPs[0].String())).Should(BeEmpty())
	})

	It("an address that a dead agent still asks for reaches its next pod (case T26)", func(ctx SpecContext) {
		borrower := must(third.AddPod(ctx, "borrower", inBlockOfA(41)))
		traffic.Between(p.podB.Netns, borrower.IPs).Works(ctx)
		third.Agent.Kill()
		Expect(borrower.Delete(ctx)).To(Succeed())
		next := must(p.a.AddPod(ctx, "next", borrower.IPs...))
		traffic.Between(p.podB.Netns, next.IPs).Works(ctx)
		Expect(must(third.Endpoint(ctx)).Spec.HostRoutes).To(HaveLen(1))
	})

	It("an address that direct mode has borrowed is reached when the agent is back", func(ctx SpecContext) {
		borrower := must(third.AddPod(ctx, "direct", inBlockOfA(42)))
		Expect(third.StartAgent(ctx)).To(Succeed())
		traffic.Between(p.podB.Netns, borrower.IPs).Works(ctx)
		Eventually(ctx, p.a.Endpoint).Should(HaveField("Spec.HostRoutes", BeEmpty()))
		Expect(borrower.Delete(ctx)).To(Succeed())
	})

	It("a node that left while the agent was down loses its routes and its address (case T11)", func(ctx SpecContext) {
		entries := output(p.a, "ip route; ip neighbour show dev allod-vxlan; bridge fdb show dev allod-vxlan")
		Expect(entries(ctx)).To(ContainSubstring(third.IPs[0].String()))
		p.a.Agent.Kill()
		third.Agent.Kill()
		Expect(third.Unregister(ctx)).To(Succeed())
		p.kubectl(ctx, "delete", "tunnelendpoint", "node-c", "--ignore-not-found")
		Expect(p.a.StartAgent(ctx, eager)).To(Succeed())
		Expect(entries(ctx)).NotTo(ContainSubstring(third.IPs[0].String()))
		Eventually(ctx, p.recordedTunnelIPs(third)).Should(BeEmpty(), "breaks INV-3")
	})

	It("a node that returns gives up a tunnel address that a pod has got meanwhile (cases T13, T30)", func(ctx SpecContext) {
		heir := must(p.b.AddPod(ctx, "heir", must(third.TunnelIPs())...))
		Expect(third.Register(ctx)).To(Succeed())
		Expect(third.StartAgent(ctx)).To(Succeed())
		Expect(third.TunnelIPs()).NotTo(ContainElement(heir.IPs[0]), "breaks INV-1")
		traffic.Between(third.Netns, heir.IPs).Works(ctx)
	})

	It("an agent does not fight for its endpoint without end", func(ctx SpecContext) {
		Eventually(ctx, func() (string, error) {
			p.kubectl(ctx, "patch", "tunnelendpoint", "node-c", "--type=merge", "-p", `{"spec":{"mtu":1300}}`)
			return page(third, "/readyz?verbose")(ctx)
		}).Should(ContainSubstring("do two machines have this node's name?"))
	})

	It("a running agent takes the tunnel address off the link when its Node is deleted", func(ctx SpecContext) {
		Expect(third.Unregister(ctx)).To(Succeed())
		Eventually(ctx, third.TunnelIPs).Should(BeEmpty(), "breaks INV-1")
		third.Agent.Kill()
	})

	It("pods wait while the masquerade cannot be written", func(ctx SpecContext) {
		n := must(p.AddNode(ctx, "node-f"))
		nft := exec.Command("sh", "-c", "(echo 'add table ip allod { flags owner; }'; sleep 1000) | nft -i")
		owner := must(fixture.LaunchIn(n.Netns, nft, filepath.Join(GinkgoT().TempDir(), "nft.log")))
		defer owner.Kill()
		Eventually(ctx, output(n, "nft list tables")).Should(ContainSubstring("allod"))
		Expect(n.Agent.Start(eager)).To(Succeed())
		defer n.Agent.Kill()
		awaitCondition(ctx, n, "KernelRefused")
		Expect(n.AddPod(ctx, "early")).Error().To(HaveOccurred())
		owner.Kill()
		Eventually(ctx, n.Open).Should(BeTrue())
	})

	It("a Node that is registered anew keeps its tunnel address under the new UID (case T23)", func(ctx SpecContext) {
		before, t := must(p.a.Endpoint(ctx)).Spec, traffic.Start(ctx, p.across())
		p.a.Agent.Kill()
		Expect(p.a.Unregister(ctx)).To(Succeed())
		Expect(p.a.Register(ctx)).To(Succeed())
		Expect(p.a.StartAgent(ctx, eager)).To(Succeed())
		Eventually(ctx, p.a.Endpoint).Should(And(HaveField("Spec.NodeUID", Not(Equal(before.NodeUID))), HaveField("Spec.VXLANTunnelAddress", before.VXLANTunnelAddress)))
		t.LostNothing(ctx)
	})

	It("the peers follow a node to its new address (cases T8, T17)", func(ctx SpecContext) {
		must(p.b.Run(ctx, fmt.Sprintf("ip address del %s/24 dev eth0; ip address add 192.0.2.77/24 dev eth0", p.b.IPs[0])))
		awaitCondition(ctx, p.b, "NoUnderlay")
		p.setInternalIPs(ctx, p.b, netip.MustParseAddr("192.0.2.77"))
		p.across().Works(ctx)
		awaitCondition(ctx, p.b, "Ready")
	})

	It("a dead node's later claim of an address does not cut off the Ready node that has it (case T68)", func(ctx SpecContext) {
		dead := must(p.AddNode(ctx, "dead"))
		p.kubectl(ctx, "patch", "node", dead.Name, "--subresource=status", "--type=merge", "-p", `{"status":{"conditions":[{"type":"Ready","status":"Unknown"}]}}`)
		uid := p.kubectl(ctx, "get", "node", dead.Name, "-o", "jsonpath={.metadata.uid}")
		Expect(p.Server.Apply(ctx, fmt.Appendf(nil, `{apiVersion: ipam.allod.io/v1alpha1, kind: TunnelEndpoint,
  metadata: {name: dead, annotations: {ipam.allod.io/underlay-claim: "9"}}, spec: {nodeUID: %q, underlayAddress: %s, tunnels: [vxlan], vtepMAC: "02:00:00:00:00:09"}}`, uid, p.b.IPs[0]))).To(Succeed())
		Eventually(ctx, dead.Endpoint).Should(HaveField("Annotations", HaveKey("ipam.allod.io/node-not-ready")))
		awaitPasses(ctx, p.a)
		p.across().Works(ctx)
		awaitCondition(ctx, p.b, "Ready")
		p.kubectl(ctx, "delete", "tunnelendpoint", dead.Name)
	})

	It("an agent that cannot read the endpoints removes nothing (INV-14, case T18)", func(ctx SpecContext) {
		t := traffic.Start(ctx, p.across())
		roles := p.Core.RbacV1().ClusterRoles()
		role := must(roles.Get(ctx, "allod-agent", metav1.GetOptions{}))
		role.Rules = slices.DeleteFunc(role.Rules, func(r rbacv1.PolicyRule) bool { return slices.Contains(r.Resources, "tunnelendpoints") })
		must(roles.Update(ctx, role, metav1.UpdateOptions{}))
		Expect(p.Server.AwaitRoles(ctx)).To(Succeed())
		Expect(p.a.Agent.Start(eager)).To(Succeed())
		Eventually(ctx, page(p.a, "/readyz?verbose")).Should(ContainSubstring("tunnelendpoints are not known yet"))
		t.LostNothing(ctx)
		Expect(p.Server.ApplyFile(ctx, filepath.Join(p.Root, "manifests", "rbac", "agent.yaml"))).To(Succeed())
		Expect(p.a.StartAgent(ctx, eager)).To(Succeed())
	})

	It("without the API server routes stay and are repaired, and its return removes none (cases T2, T21)", func(ctx SpecContext) {
		awaitPasses(ctx, p.a)
		p.Server.Kill()
		must(p.a.Run(ctx, "ip route flush proto 108"))
		t := traffic.Start(ctx, p.across())
		Eventually(ctx, metric(p.a, `ipam_tunnel_drift_repaired_total{op="route"}`)).Should(BeNumerically(">", 0))
		Expect(p.b.Agent.Start(eager)).To(Succeed())
		Expect(p.Server.Restart(ctx)).To(Succeed())
		awaitPasses(ctx, p.b)
		traffic.Between(p.node(ctx, "node-d").Netns, p.podA.IPs).Works(ctx)
		t.LostNothing(ctx)
	})

	DescribeTable("a node is reached again after a restored backup has lost its block and its endpoint", func(ctx SpecContext, name string, isLate bool) {
		young := must(p.AddNode(ctx, name))
		Expect(p.Server.Backup(ctx)).To(Succeed())
		Expect(young.StartAgent(ctx)).To(Succeed())
		pod := must(young.AddPod(ctx, "on-"+name))
		traffic.Between(p.podA.Netns, pod.IPs).Works(ctx)
		if isLate {
			young.Agent.Signal(syscall.SIGSTOP)
			Expect(p.Server.RestoreAndCatchUp(ctx)).To(Succeed())
			young.Agent.Signal(syscall.SIGCONT)
		} else {
			Expect(p.Server.Restore(ctx)).To(Succeed())
		}
		Eventually(ctx, func(g Gomega) {
			g.Expect(p.recordedTunnelIPs(young)(ctx)).To(And(HaveLen(1), Equal(must(young.TunnelIPs()))))
		}).Should(Succeed())
		awaitCondition(ctx, young, "Ready")
		traffic.Between(p.podA.Netns, pod.IPs).Works(ctx)
		traffic.Between(young.Netns, p.podA.IPs).Works(ctx)
	},
		Entry("at once", "node-e", false),
		Entry("if its agent returns only after etcd has passed the old revision (case D11)", "node-g", true),
	)
})
