// SPDX-License-Identifier: Apache-2.0

//go:build integration

package netns

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"path/filepath"
	"sync/atomic"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"golang.org/x/sync/errgroup"

	"github.com/allod/allod/agent/node/socket"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/linkaddr"
	"github.com/allod/allod/test/fixture"
)

var gatewayBridge = object{"type": "bridge", "isGateway": true}

// scriptedAgent answers each ADD with the next of its replies, and then repeats the last.
type scriptedAgent struct {
	agentapi.Backend
	replies []agentapi.AddReply
	adds    atomic.Int64
}

func (a *scriptedAgent) Add(context.Context, agentapi.AddRequest) (agentapi.AddReply, error) {
	return a.replies[min(int(a.adds.Add(1)), len(a.replies))-1], nil
}

func (*scriptedAgent) Del(context.Context, agentapi.DelRequest) error { return nil }

// serveReplies starts a scriptedAgent, and returns the fields of ipam that lead to it.
func (r *rig) serveReplies(l lan, replies ...agentapi.AddReply) object {
	GinkgoHelper()
	listener, err := net.Listen("unix", filepath.Join(r.dir, "agent.sock"))
	Expect(err).NotTo(HaveOccurred())
	server := &http.Server{Handler: socket.Handler(&scriptedAgent{replies: replies})}
	go func() { _ = server.Serve(listener) }()
	DeferCleanup(server.Close)
	return fixture.Merge(l.ipam(), object{"datastore": object{"type": "kubernetes"}})
}

// reply is an agent's reply for the pool with one prefix length, which had the other before.
func (l lan) reply(bits, formerBits int) agentapi.AddReply {
	addr := l.gateway.Next()
	reply := agentapi.AddReply{Addresses: []agentapi.Address{{Addr: addr, Block: l.cidr(l.narrow + 2), Pool: l.cidr(bits), Gateway: l.gateway}}}
	reply.SetFormerCIDRs(l.cidr(bits), []netip.Prefix{l.cidr(formerBits)})
	return reply
}

// newNodeWithBridge returns a node whose bridge cni0 has these addresses.
func newNodeWithBridge(ctx context.Context, addrs ...netip.Prefix) *node {
	GinkgoHelper()
	n := newNode()
	Expect(n.net.Run(ctx, "ip link add cni0 up type bridge")).Error().NotTo(HaveOccurred())
	for _, a := range addrs {
		Expect(n.net.AddAddr("cni0", a)).To(Succeed())
	}
	return n
}

var _ = Describe("the gateway on a bridge", func() {
	for _, l := range lans {
		Describe(l.family, func() { describeBridgeGateway(l) })
	}

	v4 := lans[0]
	It("stays if its deletion would take another IPv4 address along", func(ctx context.Context) {
		addrs := []netip.Prefix{v4.gatewayWith(v4.narrow), netip.MustParsePrefix("10.64.0.200/24")}
		r, n := newRig(v4.manifest(v4.narrow)), newNodeWithBridge(ctx, addrs...)
		Expect(r.agent.Apply(ctx, v4.manifest(v4.wide))).To(Succeed())
		_, err := n.attach(r.network("lan", gatewayBridge, nil), "next")
		Expect(err).To(MatchError(ContainSubstring("already has an IP address")))
		Expect(n.net.Addrs("cni0")).To(ConsistOf(addrs))
	})

	It("loses its old prefix length if a killed ADD has left both", func(ctx context.Context) {
		r, n := newRig(v4.manifest(v4.narrow)), newNodeWithBridge(ctx, v4.gatewayWith(v4.narrow), v4.gatewayWith(v4.wide))
		Expect(r.agent.Apply(ctx, v4.manifest(v4.wide))).To(Succeed())
		n.mustAttach(r.network("lan", gatewayBridge, nil), "next")
		Expect(n.net.Addrs("cni0")).To(ConsistOf(v4.gatewayWith(v4.wide)))
	})
})

func describeBridgeGateway(l lan) {
	DescribeTable("follows a widened pool while pods start together", func(ctx context.Context, main object, link string) {
		r, n := newRig(l.manifest(l.narrow)), newNode()
		list := r.network("lan", main, l.ipam())
		old := n.mustAttach(list, "old")
		stream := startStream(old.ns, n.net, l.gateway)
		loopback, err := n.net.Addrs("lo")
		Expect(err).NotTo(HaveOccurred())

		Expect(r.agent.Apply(ctx, l.manifest(l.wide))).To(Succeed())
		var adds errgroup.Group
		for i := range 4 {
			sandbox := pod(fmt.Sprint("next-", i))
			sandbox.Netns = newNetns(workspace, sandbox.Pod).Path
			adds.Go(func() error {
				_, err := n.Add(ctx, list, sandbox)
				return err
			})
		}
		Expect(adds.Wait()).To(Succeed())

		expectNoLoss(ctx, stream)
		Expect(n.net.Addrs(link)).To(ConsistOf(l.gatewayWith(l.wide)))
		Expect(n.net.Addrs("lo")).To(ConsistOf(loopback))
		Expect(n.net.Run(ctx, `ip "$1" -o route show root "$2"`, "-"+l.family[3:], l.cidr(l.wide).String())).
			To(MatchRegexp(`^%s dev %s proto kernel .*\n?$`, l.cidr(l.wide), link))
		Expect(n.Check(ctx, list, old.sandbox)).To(Succeed())
		Expect(n.Del(ctx, list, old.sandbox)).To(Succeed())
	},
		Entry("with isDefaultGateway", object{"type": "bridge", "isDefaultGateway": true}, "cni0"),
		Entry("with forceAddress", fixture.Merge(gatewayBridge, object{"bridge": "br1", "forceAddress": true}), "br1"),
	)

	// Not every kernel has the VLAN filtering that the bridge plugin needs, so this spec calls allod itself.
	It("is changed on the link of the network's VLAN only", func(ctx context.Context) {
		r, n := newRig(l.manifest(l.narrow)), newNodeWithBridge(ctx, l.gatewayWith(l.narrow))
		Expect(fixture.Cable(n.net, "cni0.7", newNetns(workspace, "peer"), "eth0")).To(Succeed())
		Expect(n.net.AddAddr("cni0.7", l.gatewayWith(l.narrow))).To(Succeed())
		Expect(r.agent.Apply(ctx, l.manifest(l.wide))).To(Succeed())
		add := fixture.Call{Verb: "ADD", Sandbox: pod("next"), Config: r.conf(l.ipam(), fixture.Merge(gatewayBridge, object{"vlan": 7}))}
		Expect(n.net.Do(func() error {
			answer, err := r.plugin.RunInTime(ctx, add, r.dir)
			return errors.Join(err, answer.Err())
		})).To(Succeed())
		Expect(n.net.Addrs("cni0.7")).To(ConsistOf(l.gatewayWith(l.wide)))
		Expect(n.net.Addrs("cni0")).To(ConsistOf(l.gatewayWith(l.narrow)))
	})

	DescribeTable("through the agent", func(ctx context.Context, before int, replies []agentapi.AddReply, after int) {
		r, n := newRig(l.manifest(l.narrow)), newNodeWithBridge(ctx, l.gatewayWith(before))
		next := n.mustAttach(r.network("lan", gatewayBridge, r.serveReplies(l, replies...)), "next")
		Expect(n.net.Addrs("cni0")).To(ConsistOf(l.gatewayWith(after)))
		Expect(next.ns.Addrs("eth0")).To(ConsistOf(netip.PrefixFrom(next.addr(), after)))
		ping(next.ns, l.gateway)
	},
		Entry("is widened", l.narrow, []agentapi.AddReply{l.reply(l.wide, l.narrow)}, l.wide),
		Entry("is narrowed", l.wide, []agentapi.AddReply{l.reply(l.narrow, l.wide)}, l.narrow),
		Entry("is not changed back by an outdated reply", l.wide, []agentapi.AddReply{l.reply(l.narrow, l.wide), l.reply(l.wide, l.narrow)}, l.wide),
	)

	It("follows a narrowed pool", func(ctx context.Context) {
		r, n := newRig(l.manifest(l.wide)), newNodeWithBridge(ctx, l.gatewayWith(l.wide))
		Expect(r.agent.Apply(ctx, l.manifest(l.narrow))).To(Succeed())
		ping(n.mustAttach(r.network("lan", gatewayBridge, l.ipam()), "next").ns, l.gateway)
		Expect(n.net.Addrs("cni0")).To(ConsistOf(l.gatewayWith(l.narrow)))
	})

	It("stays if the pool never had its prefix length", func(ctx context.Context) {
		r, n := newRig(l.manifest(l.narrow)), newNodeWithBridge(ctx, l.gatewayWith(l.wide-1))
		Expect(r.agent.Apply(ctx, l.manifest(l.wide))).To(Succeed())
		_, err := n.attach(r.network("lan", gatewayBridge, l.ipam()), "next")
		Expect(err).To(MatchError(ContainSubstring("already has an IP address")))
		Expect(n.net.Addrs("cni0")).To(ConsistOf(l.gatewayWith(l.wide - 1)))
	})

	It("stays without isGateway", func(ctx context.Context) {
		r, n := newRig(l.manifest(l.narrow)), newNodeWithBridge(ctx, l.gatewayWith(l.narrow))
		Expect(r.agent.Apply(ctx, l.manifest(l.wide))).To(Succeed())
		n.mustAttach(r.network("lan", object{"type": "bridge"}, l.ipam()), "next")
		Expect(n.net.Addrs("cni0")).To(ConsistOf(l.gatewayWith(l.narrow)))
	})

	// One change takes less than a millisecond, so a stream would rarely meet it.
	It("loses no packet and no route in 200 changes", Label(withDAD), func(ctx context.Context) {
		r, n := newRig(l.manifest(l.narrow)), newNode()
		old := n.mustAttach(r.network("lan", gatewayBridge, l.ipam()), "old")
		ping(old.ns, l.gateway) // waits for duplicate address detection
		stop, err := n.net.Echo(l.gateway)
		Expect(err).NotTo(HaveOccurred())
		DeferCleanup(stop)
		stream, err := fixture.Flow{Interval: time.Millisecond}.Start(ctx, old.ns, fixture.EchoAt(l.gateway))
		Expect(err).NotTo(HaveOccurred())
		DeferCleanup(stream.Close)
		behindPod := map[string]string{"IPv4": "192.0.2.0/24", "IPv6": "2001:db8::/64"}[l.family]
		Expect(n.net.Run(ctx, `ip route add "$1" via "$2" src "$3"`, behindPod, old.addr().String(), l.gateway.String())).Error().NotTo(HaveOccurred())

		from, to := l.narrow, l.wide
		for range 200 {
			Expect(n.net.Do(func() error { return linkaddr.Resize("cni0", l.gatewayWith(from), to) })).To(Succeed())
			from, to = to, from
		}

		expectNoLoss(ctx, stream)
		Expect(n.net.Run(ctx, `ip "$1" route show "$2"`, "-"+l.family[3:], behindPod)).To(ContainSubstring("src " + l.gateway.String()))
	})
}
