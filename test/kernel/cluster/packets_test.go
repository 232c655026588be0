// SPDX-License-Identifier: Apache-2.0

//go:build integration

package cluster

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/fixture/traffic"
)

// pair is two members. The first member's pod sends, and the other pod answers at the same size.
type pair [2]member

// pairs returns the first member with each member that it can reach in the present mode.
func (c *cluster) pairs() (all []pair) {
	a := c.members[0]
	for _, b := range c.members[1:] {
		if c.mode != never || a.subnet == b.subnet {
			all = append(all, pair{a, b})
		}
	}
	return all
}

func (p pair) pods() traffic.Path      { return traffic.Between(p[0].pod.Netns, p[1].pod.IPs) }
func (p pair) hostToPod() traffic.Path { return traffic.Between(p[0].Netns, p[1].pod.IPs) }

// packetRate is the number of requests a second, of all streams together. Under emulation a request
// takes milliseconds, so a higher rate starves the agents on a busy machine.
const packetRate = 30

// stream starts streams of packets with the pods' MTU.
func stream(ctx context.Context, pairs ...pair) (all traffic.Streams) {
	GinkgoHelper()
	for _, p := range pairs {
		interval := time.Second * time.Duration(len(pairs)*len(p[0].pod.IPs)) / packetRate
		all = append(all, traffic.StartOf(ctx, fixture.Flow{Size: p[0].MTU, Interval: interval}, p.pods())...)
	}
	return all
}

// outers returns the packets that the underlay must see between the pods in a mode.
func (p pair) outers(m mode) (all []fixture.Outer) {
	for _, a := range p[0].pod.IPs {
		f := fixture.FamilyOf(a)
		form, ends := m.between(p[0], p[1], f), fixture.IPs{p[0].IPs[0], p[1].IPs[0]}
		if form == fixture.Plain {
			ends = fixture.IPs{a, p[1].pod.IP(f)}
		}
		for i := range ends {
			all = append(all, fixture.Outer{From: ends[i], To: ends[1-i], Encapsulation: form, Readable: form != fixture.WireGuard})
		}
	}
	return all
}

// captured returns the forms of the packets since the last call.
func (c *cluster) captured() []fixture.Outer {
	GinkgoHelper()
	return slices.Collect(maps.Keys(suite.Must(c.capture.Take())))
}

// awaitOuters waits until the running streams show all wanted forms, and no other form.
func (c *cluster) awaitOuters(ctx context.Context, want []fixture.Outer) {
	GinkgoHelper()
	Eventually(ctx, c.captured).Should(And(ContainElements(distinct(want)), HaveEach(BeElementOf(want))))
}

func distinct(outers []fixture.Outer) (all []fixture.Outer) {
	for _, o := range outers {
		if !slices.Contains(all, o) {
			all = append(all, o)
		}
	}
	return all
}

// outers returns the packets that the underlay must see for some pairs in a mode.
func outers(m mode, pairs ...pair) (all []fixture.Outer) {
	for _, p := range pairs {
		all = append(all, p.outers(m)...)
	}
	return all
}

// expectOnly checks the forms of all packets since the last look at the capture, and reports them.
func (c *cluster) expectOnly(want []fixture.Outer) {
	GinkgoHelper()
	seen := suite.Must(c.capture.Take())
	Expect(slices.Collect(maps.Keys(seen))).To(ConsistOf(distinct(want)))
	forms, readable := map[fixture.Encapsulation]int{}, 0
	for o, packets := range seen {
		forms[o.Encapsulation] += packets
		if o.Readable {
			readable += packets
		}
	}
	text := "captured:"
	for _, form := range slices.Sorted(maps.Keys(forms)) {
		text += fmt.Sprintf(" %d %s,", forms[form], form)
	}
	AddReportEntry("figures", fmt.Sprintf("%s %d with clear text", text, readable))
}
