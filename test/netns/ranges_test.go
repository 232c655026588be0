// SPDX-License-Identifier: Apache-2.0

//go:build integration

package netns

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/boltstore"
	"github.com/allod/allod/ipam/datastore/kv"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/test/fixture"
)

// exhaust sends ADDs to an IPAM plugin until one fails with the given text, and returns their addresses.
func (r *rig) exhaust(plugin fixture.Plugin, conf []byte, full string) (addrs []netip.Addr) {
	GinkgoHelper()
	for {
		a, err := plugin.RunInTime(r.ctx, fixture.Call{Verb: "ADD", Sandbox: pod(fmt.Sprint("filler-", len(addrs))), Config: conf}, r.dir)
		Expect(err).NotTo(HaveOccurred())
		res, err := a.Result()
		if err != nil {
			Expect(err).To(MatchError(ContainSubstring(full)))
			return addrs
		}
		addrs = append(addrs, res.Addrs()...)
	}
}

// The ranges leave out the first and the last address of the subnet, which host-local would assign on a segment.
var _ = DescribeTable("random ranges give the same addresses as with host-local:", func(family, cidr string) {
	seed, err := fixture.Seed()
	Expect(err).NotTo(HaveOccurred())
	GinkgoWriter.Printf("ALLOD_SEED=%d\n", seed)
	random := rand.New(rand.NewPCG(seed, 0))
	subnet := netip.MustParsePrefix(cidr)
	var inner []netip.Addr
	for a := subnet.Addr().Next(); subnet.Contains(a.Next()); a = a.Next() {
		inner = append(inner, a)
	}
	for range 3 {
		gateway := inner[random.IntN(len(inner))]
		var ours []string
		var theirs []object
		for from := random.IntN(4); from < len(inner); {
			to := min(from+random.IntN(6), len(inner)-1)
			ours = append(ours, fmt.Sprintf(`"%s-%s"`, inner[from], inner[to]))
			theirs = append(theirs, object{"subnet": cidr, "gateway": gateway, "rangeStart": inner[from], "rangeEnd": inner[to]})
			from = to + 1 + random.IntN(6)
		}
		spec := fmt.Sprintf(`cidr: "%s", blockSize: %d, gateway: "%s", ranges: [{addresses: [%s]}]`,
			cidr, subnet.Bits()+random.IntN(4), gateway, strings.Join(ours, ", "))
		r := newRig(poolManifest("lan", spec))
		want := r.exhaust(fixture.Plugin{Binary: filepath.Join(cniDir, "host-local")}, mustJSON(object{
			"cniVersion": "1.0.0", "name": "lan", "ipam": object{"type": "host-local", "dataDir": GinkgoT().TempDir(), "ranges": [][]object{theirs}},
		}), "no IP addresses available")
		got := r.exhaust(r.plugin, r.conf(object{"families": []string{family}}, object{"type": "macvlan", "mode": nil}), "no IP address is left")
		Expect(want).NotTo(BeEmpty())
		Expect(got).To(ConsistOf(want), spec)
	}
},
	Entry("IPv4", "IPv4", "10.64.0.32/27"),
	Entry("IPv6", "IPv6", "fd00:64::20/123"),
)

// allocate takes addresses of a segment through the library, which is much faster than one ADD for each.
func (r *rig) allocate(l lan, count int) {
	GinkgoHelper()
	request := ipam.AutoAssignRequest{Handle: "others", Type: block.Workload, Host: pool.Node{Name: "node-a"}, Use: pool.UseWorkload, Segment: true}
	if l.gateway.Is4() {
		request.Num4 = count
	} else {
		request.Num6 = count
	}
	lib := ipam.New(kv.New(boltstore.New(r.agent.Store, boltstore.Options{}), kv.Options{}), ipam.Options{SoleHost: true})
	Expect(lib.AutoAssign(r.ctx, request)).Error().NotTo(HaveOccurred())
}

// lan is a pool that is resized between 256 and 512 addresses.
type lan struct {
	family       string
	gateway      netip.Addr
	narrow, wide int // prefix lengths
}

var lans = []lan{
	{"IPv4", netip.MustParseAddr("10.64.0.1"), 24, 23},
	{"IPv6", netip.MustParseAddr("fd00:64::1"), 120, 119},
}

func (l lan) gatewayWith(bits int) netip.Prefix { return netip.PrefixFrom(l.gateway, bits) }

func (l lan) cidr(bits int) netip.Prefix { return l.gatewayWith(bits).Masked() }

func (l lan) manifest(bits int) string {
	return poolManifest("lan", fmt.Sprintf(`cidr: "%s", gateway: "%s"`, l.cidr(bits), l.gateway))
}

func (l lan) ipam() object { return object{"families": []string{l.family}} }

// newRouter connects a router with the gateway to the node's segment. Its subnet is wide from the start, because
// the manual says to widen routers first.
func newRouter(ctx context.Context, n *node, l lan) *fixture.Netns {
	GinkgoHelper()
	router := newNetns(workspace, "router")
	Expect(fixture.Cable(n.net, "up0", router, "eth0")).To(Succeed())
	Expect(n.net.Segment(segment, "up0")).To(Succeed())
	Expect(router.AddAddr("eth0", l.gatewayWith(l.wide))).To(Succeed())
	const forward = "echo 1 >/proc/sys/net/ipv4/ip_forward && echo 1 >/proc/sys/net/ipv6/conf/all/forwarding"
	Expect(router.Run(ctx, forward)).Error().NotTo(HaveOccurred())
	return router
}

var _ = Describe("a full pool of 256 addresses is widened under traffic", func() {
	for _, main := range mainPlugins {
		for _, l := range lans {
			It("with "+main.name+" "+l.family, func(ctx context.Context) { widenFullPool(ctx, main, l) })
		}
	}
})

func widenFullPool(ctx context.Context, main mainPlugin, l lan) {
	r, n := newRig(l.manifest(l.narrow)), newNode()
	list := r.network("lan", main.conf, l.ipam())
	gateway := n.net
	if main.shared {
		gateway = newRouter(ctx, n, l)
	}
	old := []member{n.mustAttach(list, "old-0"), n.mustAttach(list, "old-1")}
	r.allocate(l, 248)
	r.exhaust(r.plugin, r.conf(l.ipam(), fixture.Merge(object{"name": "lan", "mode": nil}, main.conf)), "no IP address is left")
	before, err := r.agent.Allocations(ctx)
	Expect(err).NotTo(HaveOccurred())
	Expect(len(before)).To(BeNumerically(">=", 253))
	streams := []*fixture.Stream{startStream(old[0].ns, old[1].ns, old[1].addr()), startStream(old[0].ns, gateway, l.gateway)}

	Expect(r.agent.Apply(ctx, l.manifest(l.wide))).To(Succeed())
	next := n.mustAttach(list, "next")
	Expect(l.cidr(l.narrow).Contains(next.addr())).To(BeFalse(), "%s is not in the new part", next.addr())
	Expect(next.ns.Addrs("eth0")).To(ConsistOf(netip.PrefixFrom(next.addr(), l.wide)))
	ping(next.ns, old[0].addr())
	ping(old[1].ns, next.addr())

	expectNoLoss(ctx, streams...)
	for _, p := range old {
		Expect(p.ns.Addrs("eth0")).To(ConsistOf(netip.PrefixFrom(p.addr(), l.narrow)))
		Expect(n.Check(ctx, list, p.sandbox)).To(Succeed())
	}
	r.settle()
	after, err := r.agent.Allocations(ctx)
	Expect(err).NotTo(HaveOccurred())
	Expect(slices.DeleteFunc(after, func(h fixture.Allocation) bool { return h.Pod == "next" })).To(Equal(before))

	for _, p := range old {
		Expect(n.Del(ctx, list, p.sandbox)).To(Succeed())
	}
	r.settle()
	Expect(r.agent.Allocations(ctx)).To(HaveLen(len(before) + 1 - len(old)))
	ping(next.ns, l.gateway)
}

// expectNoLoss lets the streams send some more packets, and stops them.
func expectNoLoss(ctx context.Context, streams ...*fixture.Stream) {
	GinkgoHelper()
	Expect(fixture.AwaitSent(ctx, 20, streams...)).To(Succeed())
	_, lost := fixture.StopStreams(ctx, streams...)
	Expect(lost).To(BeEmpty())
}

// startStream starts an echo at an address of one namespace, and a stream to it from another.
func startStream(from, to *fixture.Netns, addr netip.Addr) *fixture.Stream {
	GinkgoHelper()
	stop, err := to.Echo(addr)
	Expect(err).NotTo(HaveOccurred())
	DeferCleanup(stop)
	s, err := fixture.StartStream(GinkgoT().Context(), from, fixture.EchoAt(addr))
	Expect(err).NotTo(HaveOccurred())
	DeferCleanup(s.Close)
	return s
}
