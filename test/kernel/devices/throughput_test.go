// SPDX-License-Identifier: Apache-2.0

//go:build integration

package devices

import (
	"context"
	"encoding/base64"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/internal/fixtures/tunneltest"
	"github.com/allod/allod/test/fixture/machine"
)

var long = flag.Bool("long", false, "measure the throughput with more rounds and more data, and also each tunnel without rules; probe for 15 pods")

// The scripts connect the pods as an administrator would. The links have Allod's names, so that Allod's
// rules fit. $1 is the number of the node, and $2 that of its peer.
const (
	handNames = `echo 1 >/proc/sys/net/ipv4/ip_forward
		LOCAL=192.0.2.$((11+$1)) REMOTE=192.0.2.$((11+$2)) BLOCK=10.64.$2.0/26
		`
	directByHand = `ip route add $BLOCK via $REMOTE`
	ipipByHand   = `ip -batch - <<-END
		link add allod-ipip up type ipip local $LOCAL
		address add 10.64.$1.61 dev allod-ipip
		route add $BLOCK via $REMOTE dev allod-ipip onlink
		END`
	vxlanByHand = `ip -batch - <<-END
		link add allod-vxlan up mtu 1450 address 02:00:00:00:00:1$1 type vxlan id 4097 dstport 4789 local $LOCAL nolearning
		address add 10.64.$1.2 dev allod-vxlan
		neighbour add 10.64.$2.2 dev allod-vxlan lladdr 02:00:00:00:00:1$2
		route add $BLOCK via 10.64.$2.2 dev allod-vxlan onlink
		END
		bridge fdb add 02:00:00:00:00:1$2 dev allod-vxlan dst $REMOTE`
	wireGuardByHand = `ip -batch - <<-END
		link add allod-wireguard up mtu 1440 type wireguard
		address add 10.64.$1.62 dev allod-wireguard
		route add $BLOCK dev allod-wireguard
		END
		echo $3 | wg set allod-wireguard listen-port 51820 private-key /dev/stdin peer $4 endpoint $REMOTE:51820 allowed-ips $BLOCK`
)

// byHand returns a track on which Allod never runs. The nodes get copies of the nftables rules of
// another track. Without that track they have no rules, and so no connection tracking.
func byHand(ctx context.Context, script string, rulesOf *track) *track {
	GinkgoHelper()
	return newTrack(ctx, tunneltest.Mode{}, func(s *machine.Site) {
		for i, m := range s.Machines {
			key := m.Node.Key.Secret()
			m.Sh(handNames+script, fmt.Sprint(i), fmt.Sprint(1-i), base64.StdEncoding.EncodeToString(key[:]), publicKey(1-i))
			if rulesOf != nil {
				m.Sh(`exec nft "$1"`, rulesOf.Machines[i].Sh("exec nft list table ip allod"))
			}
		}
	})
}

// race measures each track once a round, in random order.
func race(tracks []*track) {
	rounds, size := 20, 128<<10
	if *long {
		rounds, size = 60, 2<<20
	}
	data, received := make([]byte, size), make([]byte, size)
	for _, t := range tracks {
		t.measure(data, received) // QEMU translates the code
		t.results = results{}
	}
	for range rounds {
		for _, i := range rand.Perm(len(tracks)) {
			tracks[i].measure(data, received)
		}
	}
}

var _ = Describe("the throughput from pod to pod", Ordered, ContinueOnFailure, func() {
	var plain *track
	BeforeAll(func(ctx context.Context) { plain = byHand(ctx, directByHand, nil) })

	DescribeTable("is that of the same way set up by hand:", func(ctx context.Context, mode tunneltest.Mode, script string, overhead int) {
		ours := newTrack(ctx, mode, func(s *machine.Site) { s.Settle(ctx) })
		same := byHand(ctx, script, ours)
		others := map[string]*track{"by hand, same rules": same, "plain route, no rules": plain}
		if *long {
			others["by hand, no rules"] = byHand(ctx, script, nil)
		}

		const ethernet = 14 // with GRO, some kernels leave this header out of the count
		for _, t := range []*track{ours, same} {
			Eventually(ctx, t.onTheWire).Should(BeElementOf(overhead+podMTU, ethernet+overhead+podMTU))
		}
		link := linkToPeer(ours.Machines[0])
		Expect(ours.features(link)).To(And(ContainElement(HavePrefix("tx-checksumming")), BeComparableTo(same.features(link))))

		race(append(slices.Collect(maps.Values(others)), ours))
		AddReportEntry("figures", fmt.Sprintf("Allod: %s, %d bytes more a packet; %d rounds", ours, overhead, len(ours.rates)))
		for _, name := range slices.Sorted(maps.Keys(others)) {
			AddReportEntry("figures", fmt.Sprintf("%s: %s; Allod has %s of that throughput", name, others[name], ours.rates.over(others[name].rates)))
		}
		// Equal tracks can differ a little in every round, for example by their place in memory.
		const margin = 0.8
		Expect(ours.rates.over(same.rates).surelyBelow(margin)).To(BeFalse(), "Allod has less than %v of the throughput by hand", margin)
	},
		Entry("direct", tunneltest.CrossSubnet, directByHand, 0),
		Entry("ipip", tunneltest.IPIP, ipipByHand, 20),
		Entry("vxlan", tunneltest.VXLAN, vxlanByHand, 50),
		Entry("wireguard", tunneltest.Required, wireGuardByHand, 60),
	)
})
