// SPDX-License-Identifier: Apache-2.0

//go:build integration

package network

import (
	"context"
	"encoding/json"
	"fmt"
	"net/netip"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/onsi/gomega/types"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/lab"
)

const fastProbes = "--probe-interval=250ms"

// pathsOf returns a function that reads the results of a node's probes from its NodeReport.
func (c cluster) pathsOf(n *lab.Node) func(context.Context) ([]v1alpha1.PathProbe, error) {
	return func(ctx context.Context) ([]v1alpha1.PathProbe, error) {
		r, err := n.Report(ctx)
		if err != nil {
			return nil, err
		}
		return r.Status.Paths, nil
	}
}

func pathsWith(n *lab.Node, result v1alpha1.PathResult) func(context.Context) (float64, error) {
	return metric(n, fmt.Sprintf("ipam_peer_paths{result=%q}", result))
}

// bothFamilies matches the results for one peer with two families.
func bothFamilies(result v1alpha1.PathResult, more ...types.GomegaMatcher) types.GomegaMatcher {
	return And(HaveLen(2), HaveEach(And(append(more, HaveField("Result", result))...)))
}

// dropInput makes a node drop the incoming packets that match an nft expression, until repair is called.
func dropInput(ctx context.Context, n *lab.Node, match string) (repair func()) {
	GinkgoHelper()
	must(n.Run(ctx, `nft "add table inet trouble; add chain inet trouble in { type filter hook input priority 0; }; add rule inet trouble in $1 drop"`, match))
	return func() { must(n.Run(ctx, "nft delete table inet trouble")) }
}

// isEcho matches echo requests of both families.
const isEcho = "meta l4proto { 1, 58 } @th,0,8 { 8, 128 }"

// pingReply has the parts of the output of "query ping" that the specs look at.
type pingReply struct {
	Path struct {
		Failure          string
		Underlay, Tunnel struct{ Small, Full string }
	}
	LocalPod, RemotePod struct {
		Route struct {
			Link     string
			IsAllods bool
		}
		Answer string
	}
}

// queryPing runs the node's side of ping for two IPv4 pods. wrapper is a command that starts the program.
func (c cluster) queryPing(ctx context.Context, from, to *lab.Pod, wrapper string) (reply pingReply) {
	GinkgoHelper()
	const v4 = fixture.IPv4
	question := must(json.Marshal(fixture.Object{
		"localPod": from.IP(v4), "remotePod": to.IP(v4),
		"target": fixture.Object{
			"peer": to.Node.Name, "type": fixture.Object{"Family": 4}, "mtu": from.Node.MTU,
			"source": must(from.Node.TunnelIPs()).IP(v4), "address": must(to.Node.TunnelIPs()).IP(v4),
			"local": fixture.Object{"V4": from.Node.IP(v4)}, "remote": fixture.Object{"V4": to.Node.IP(v4)},
		},
	}))
	out := must(from.Node.Run(ctx, wrapper+` "$1" query ping "$2"`, c.Operator.Binary, string(question)))
	Expect(json.Unmarshal([]byte(out), &reply)).To(Succeed())
	return reply
}

var _ = Describe("the probes", Ordered, func() {
	var (
		c          cluster
		a, b       *lab.Node
		podA, podB *lab.Pod
	)
	awaitHealth := func(ctx context.Context) {
		GinkgoHelper()
		for _, n := range []*lab.Node{a, b} {
			Eventually(ctx, pathsWith(n, v1alpha1.PathOK)).Should(BeEquivalentTo(2), n.Name)
		}
	}
	BeforeAll(func(ctx SpecContext) {
		c = newCluster(ctx)
		a, b = c.node(ctx, "node-a", fastProbes), c.node(ctx, "node-b", fastProbes)
		podA, podB = must(a.AddPod(ctx, "web")), must(b.AddPod(ctx, "db"))
	})
	// An agent writes its report only a few times in quick succession, so a spec that reads it starts a new agent.
	restartA := func(ctx context.Context) {
		GinkgoHelper()
		Expect(a.StartAgent(ctx, fastProbes)).To(Succeed())
		awaitHealth(ctx)
	}
	BeforeEach(func(ctx SpecContext) { awaitHealth(ctx) })

	It("report a blocked tunnel port and its repair, with one log line for each change", func(ctx SpecContext) {
		restartA(ctx)
		Eventually(ctx, c.pathsOf(a)).Should(ConsistOf(
			v1alpha1.PathProbe{Peer: b.Name, Via: "vxlan", Result: v1alpha1.PathOK},
			v1alpha1.PathProbe{Peer: b.Name, Via: "vxlan-v6", Result: v1alpha1.PathOK}))
		repair := dropInput(ctx, b, "udp dport 4789")
		Eventually(ctx, c.pathsOf(a)).Should(bothFamilies(v1alpha1.PathTunnelBlocked, HaveField("Remedy", ContainSubstring("UDP port 4789"))))
		Expect(pathsWith(a, v1alpha1.PathTunnelBlocked)(ctx)).To(BeEquivalentTo(2))
		repair()
		Eventually(ctx, c.pathsOf(a)).Should(bothFamilies(v1alpha1.PathOK))
		Expect(strings.Count(a.Agent.Mode.Log(), "result=TunnelBlocked")).To(Equal(2))
	})

	It("find the MTU of a narrow switch port, and the advised value works", func(ctx SpecContext) {
		restartA(ctx)
		Expect(c.SetPortMTU(ctx, b.Netns, 1400)).To(Succeed())
		// Linux lets a frame exceed the MTU by the four bytes of a VLAN tag.
		Eventually(ctx, c.pathsOf(a)).Should(bothFamilies(v1alpha1.PathMTUTooSmall,
			HaveField("MTU", BeElementOf(1350, 1354)), HaveField("Remedy", ContainSubstring("ALLOD_MTU=1340"))))
		Expect(a.StartAgent(ctx, fastProbes, "--mtu=1340")).To(Succeed())
		awaitHealth(ctx)

		Expect(a.StartAgent(ctx, fastProbes)).To(Succeed())
		Eventually(ctx, pathsWith(a, v1alpha1.PathMTUTooSmall)).Should(BeEquivalentTo(2))
		Expect(c.SetPortMTU(ctx, b.Netns, fixture.UnderlayMTU)).To(Succeed())
		Eventually(ctx, c.pathsOf(a)).Should(bothFamilies(v1alpha1.PathOK))
	})

	DescribeTable("blame no path for a firewall that drops",
		func(ctx SpecContext, match string) {
			before := len(a.Agent.Log())
			defer dropInput(ctx, b, match)()
			Eventually(ctx, pathsWith(a, v1alpha1.PathUnknown)).Should(BeEquivalentTo(2))
			Expect(a.Agent.Log()[before:]).NotTo(ContainSubstring("is broken"))
		},
		Entry("every ping", isEcho),
		Entry("everything from the tunnel", "iifname allod-vxlan"),
	)

	It("find a blocked port although the peer drops every ping", func(ctx SpecContext) {
		defer dropInput(ctx, b, isEcho)()
		must(b.Run(ctx, "nft add rule inet trouble in udp dport 4789 drop"))
		Eventually(ctx, pathsWith(a, v1alpha1.PathTunnelBlocked)).Should(BeEquivalentTo(2))
	})

	It("report a route of another program that hides a block", func(ctx SpecContext) {
		restartA(ctx)
		block := netip.PrefixFrom(podB.IP(fixture.IPv4), 26).Masked().String()
		must(a.Run(ctx, `ip route add "$1" dev eth0`, block))
		Eventually(ctx, c.pathsOf(a)).Should(ContainElement(And(
			HaveField("Result", v1alpha1.PathNoRoute), HaveField("Cause", ContainSubstring(block+" dev eth0")))))
		must(a.Run(ctx, `ip route del "$1" dev eth0`, block))
	})

	It("answer the question of ping, also with a ping socket, and say so if they have no socket", func(ctx SpecContext) {
		expectAnswers := func(reply pingReply) {
			GinkgoHelper()
			answers := []string{reply.Path.Underlay.Full, reply.Path.Tunnel.Full, reply.LocalPod.Answer, reply.RemotePod.Answer}
			Expect(answers).To(HaveEach("Echoed"), "%+v", reply)
			Expect(reply.RemotePod.Route.IsAllods).To(BeTrue())
			Expect(reply.LocalPod.Route.Link).To(HavePrefix("veth"))
		}
		expectAnswers(c.queryPing(ctx, podA, podB, ""))

		const withoutNetRaw = "setpriv --bounding-set -net_raw --inh-caps -net_raw"
		Expect(c.queryPing(ctx, podA, podB, withoutNetRaw).Path.Failure).To(ContainSubstring("NET_RAW"))
		must(a.Run(ctx, "echo 0 0 >/proc/sys/net/ipv4/ping_group_range"))
		expectAnswers(c.queryPing(ctx, podA, podB, withoutNetRaw))
	})

	It("let ping find pods and nodes by name and IP, and name a node without an agent pod", func(ctx SpecContext) {
		Expect(podA.PublishIPs(ctx)).To(Succeed())
		Expect(podB.PublishIPs(ctx)).To(Succeed())
		for to, families := range map[string]int{"db": 2, "default/db": 2, "node/node-b": 2, "node-b": 2, podB.IP(fixture.IPv4).String(): 1, podB.IP(fixture.IPv6).String(): 1} {
			out := must(c.Operator.Run(ctx, "", "ping", "pod/web", to, "-o", "json"))
			Expect(out.Exit).To(Equal(3), out.Stderr)
			var report struct {
				To    struct{ Node string }
				Paths []struct{ Result string }
			}
			Expect(json.Unmarshal([]byte(out.Stdout), &report)).To(Succeed())
			Expect(report.To.Node).To(Equal(b.Name))
			Expect(report.Paths).To(And(HaveLen(families), HaveEach(HaveField("Result", "AgentDown"))), to)
		}
		Expect(c.Operator.Run(ctx, "", "ping", "web", "nothing")).To(And(HaveField("Exit", 1), HaveField("Stderr", ContainSubstring("no node nothing"))))
	})

	It("report a machine that does not answer ARP", func(ctx SpecContext) {
		Expect(b.Agent.Stop()).To(Succeed())
		must(b.Run(ctx, `nft "add table arp trouble; add chain arp trouble in { type filter hook input priority 0; policy drop; }"`))
		repair := dropInput(ctx, b, "iifname eth0")
		must(a.Run(ctx, "ip neighbour flush dev eth0"))
		Eventually(ctx, pathsWith(a, v1alpha1.PathUnreachable)).Should(BeEquivalentTo(2))
		repair()
		must(b.Run(ctx, "nft delete table arp trouble"))
		Eventually(ctx, pathsWith(a, v1alpha1.PathOK)).Should(BeEquivalentTo(2), "the peer needs no agent")
		Expect(b.StartAgent(ctx, fastProbes)).To(Succeed())
	})

	It("report nothing while pods and nodes come and go, agents restart and the mode changes", func(ctx SpecContext) {
		// The results wait for four rounds, which must be longer than a new node needs on a busy machine.
		const probes = "--probe-interval=2s"
		nodes, logged := []*lab.Node{a, b}, map[*lab.Node]int{}
		for _, n := range nodes {
			Expect(n.StartAgent(ctx, probes)).To(Succeed())
			logged[n] = len(n.Agent.Log())
		}
		joiner := c.node(ctx, "node-c", probes)
		nodes = append(nodes, joiner)
		for i, n := range nodes {
			pod := must(n.AddPod(ctx, fmt.Sprint("churn-", i)))
			Expect(n.Agent.Stop()).To(Succeed())
			Expect(n.StartAgent(ctx, probes)).To(Succeed())
			Expect(pod.Delete(ctx)).To(Succeed())
		}
		Expect(c.CarryPods(ctx, true)).To(Succeed())
		c.setMode(ctx, "CrossSubnet")
		for _, n := range nodes {
			Eventually(ctx, c.pathsOf(n)).Should(And(HaveLen(4), HaveEach(And(HaveField("Via", HavePrefix("direct")), HaveField("Result", v1alpha1.PathOK)))))
		}
		Expect(joiner.Agent.Stop()).To(Succeed())
		Expect(joiner.Unregister(ctx)).To(Succeed())
		Expect(c.Kinds.Resource(v1alpha1.Resource(v1alpha1.KindTunnelEndpoint)).Delete(ctx, joiner.Name, metav1.DeleteOptions{})).To(Succeed())
		awaitHealth(ctx)
		for _, n := range nodes {
			Expect(n.Agent.Log()[logged[n]:]).NotTo(ContainSubstring(" peer="), n.Name)
		}
	})

	It("report a network that drops the packets of direct routes", func(ctx SpecContext) {
		restartA(ctx)
		Expect(c.CarryPods(ctx, false)).To(Succeed())
		Eventually(ctx, c.pathsOf(a)).Should(bothFamilies(v1alpha1.PathTunnelBlocked, HaveField("Remedy", ContainSubstring("CrossSubnet"))))
	})
})

var _ = It("the probes find a blocked port and a small MTU between nodes without IPv4", func(ctx SpecContext) {
	c := newCluster(ctx, fixture.IPv6)
	a, b := c.node(ctx, "node-a", fastProbes), c.node(ctx, "node-b", fastProbes)
	Eventually(ctx, pathsWith(a, v1alpha1.PathOK)).Should(BeEquivalentTo(1))
	repair := dropInput(ctx, b, "udp dport 4789")
	Eventually(ctx, pathsWith(a, v1alpha1.PathTunnelBlocked)).Should(BeEquivalentTo(1))
	repair()
	Expect(c.SetPortMTU(ctx, b.Netns, 1400)).To(Succeed())
	Eventually(ctx, c.pathsOf(a)).Should(ConsistOf(And(HaveField("MTU", BeElementOf(1330, 1334)), HaveField("Remedy", ContainSubstring("ALLOD_MTU=1320")))))

	// The switch has answered with "packet too big", which the kernel remembers for ten minutes.
	Expect(c.SetPortMTU(ctx, b.Netns, fixture.UnderlayMTU)).To(Succeed())
	Eventually(ctx, pathsWith(a, v1alpha1.PathOK)).Should(BeEquivalentTo(1))
	Eventually(ctx, pathsWith(b, v1alpha1.PathOK)).Should(BeEquivalentTo(1))
})
