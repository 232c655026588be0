// SPDX-License-Identifier: Apache-2.0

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
func (r *rig) allocate(count int) {
	GinkgoHelper()
	lib := ipam.New(kv.New(boltstore.New(r.agent.Store, boltstore.Options{}), kv.Options{}), ipam.Options{SoleHost: true})
	Expect(lib.AutoAssign(r.ctx, ipam.AutoAssignRequest{
		Num4: count, Handle: "others", Type: block.Workload, Host: pool.Node{Name: "node-a"}, Use: pool.UseWorkload, Segment: true,
	})).Error().NotTo(HaveOccurred())
}

// widenGateway is what an operator does where the gateway has the pool's prefix length. In this order no packet is lost.
const widenGateway = `ip address add 10.64.0.1/23 dev "$1" && ip address del 10.64.0.1/24 dev "$1"`

var _ = Describe("a full /24 is widened under traffic", func() {
	for _, main := range mainPlugins {
		It("with "+main.name, func(ctx context.Context) {
			r, n := newRig(poolManifest("lan", "cidr: 10.64.0.0/24, gateway: 10.64.0.1")), newNode()
			list := r.network("lan", main.conf, nil)
			gateway := n.net
			if main.shared {
				gateway = newNetns(workspace, "router")
				Expect(fixture.Cable(n.net, "up0", gateway, "eth0")).To(Succeed())
				Expect(n.net.Segment(segment, "up0")).To(Succeed())
				Expect(gateway.Run(ctx, "ip address add 10.64.0.1/24 dev eth0 && echo 1 >/proc/sys/net/ipv4/ip_forward")).Error().NotTo(HaveOccurred())
			}
			old := []member{n.mustAttach(list, "old-0"), n.mustAttach(list, "old-1")}
			r.allocate(248)
			r.exhaust(r.plugin, r.conf(nil, fixture.Merge(object{"name": "lan", "mode": nil}, main.conf)), "no IP address is left")
			before, err := r.agent.Holdings(ctx)
			Expect(err).NotTo(HaveOccurred())
			Expect(len(before)).To(BeNumerically(">=", 253))
			streams := []*fixture.Stream{
				startStream(old[0].ns, old[1].ns, old[1].addr()), startStream(old[0].ns, gateway, netip.MustParseAddr("10.64.0.1")),
			}

			Expect(r.agent.Apply(ctx, poolManifest("lan", "cidr: 10.64.0.0/23, gateway: 10.64.0.1"))).To(Succeed())
			switch {
			case main.shared:
				Expect(gateway.Run(ctx, widenGateway, "eth0")).Error().NotTo(HaveOccurred())
			case main.conf["isGateway"] == true:
				early, err := n.attach(list, "early")
				Expect(err).To(MatchError(ContainSubstring("already has an IP address different from 10.64.0.1/23")))
				Expect(n.Del(ctx, list, early.sandbox)).To(Succeed())
				Expect(gateway.Run(ctx, widenGateway, "cni0")).Error().NotTo(HaveOccurred())
			}
			next := n.mustAttach(list, "next")
			Expect(netip.MustParsePrefix("10.64.1.0/24").Contains(next.addr())).To(BeTrue(), "%s is not in the new part", next.addr())
			Expect(next.ns.Addrs("eth0")).To(ConsistOf(netip.PrefixFrom(next.addr(), 23)))
			ping(next.ns, old[0].addr())
			ping(old[1].ns, next.addr())

			Expect(fixture.AwaitSent(ctx, 20, streams...)).To(Succeed())
			_, lost := fixture.StopStreams(ctx, streams...)
			Expect(lost).To(BeEmpty())
			for _, p := range old {
				Expect(p.ns.Addrs("eth0")).To(ConsistOf(netip.PrefixFrom(p.addr(), 24)))
			}
			r.settle()
			after, err := r.agent.Holdings(ctx)
			Expect(err).NotTo(HaveOccurred())
			Expect(slices.DeleteFunc(after, func(h fixture.Holding) bool { return h.Pod == "next" })).To(Equal(before))
		})
	}
})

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
