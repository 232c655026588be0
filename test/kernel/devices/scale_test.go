// SPDX-License-Identifier: Apache-2.0

//go:build integration

package devices

import (
	"context"
	"flag"
	"fmt"
	"net/netip"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/internal/fixtures/tunneltest"
	"github.com/allod/allod/test/fixture/machine"
	"github.com/allod/allod/tunnel"
)

var remoteNodes = flag.Int("nodes", 100, "number of invented nodes in the specs that count calls")

// test/netns/kernel counts for VXLAN and direct routes.
var _ = DescribeTable("remote nodes cost calls only for their changes:",
	func(mode tunneltest.Mode, families int, want machine.Costs) {
		machine.ExpectCosts(mode, families, *remoteNodes, want)
	},
	Entry("IPIP", tunneltest.IPIP, 1, machine.Costs{Node: 0, Prefix: 1}),
	Entry("WireGuard Required, dual stack", tunneltest.Required, 2, machine.Costs{Node: 1, Prefix: 2, Handshake: 1}),
	Entry("WireGuard Preferred beside VXLAN, dual stack", tunneltest.Preferred, 2, machine.Costs{Node: 4, Prefix: 2, Handshake: 2}),
)

// test/netns/kernel has the other specs of nexthop objects. This one takes long under emulation, so it needs -nodes.
var _ = Describe("many remote nodes", func() {
	if *remoteNodes >= machine.PlainGateways {
		It("IPIP routes with nexthop objects lose no packet in an upgrade and a downgrade", func(ctx context.Context) {
			machine.ExpectNexthopsToCarry(ctx, tunneltest.IPIP)
		})
	}
})

var _ = It("a WireGuard peer whose prefixes fill several messages is read as one", func() {
	m := machine.Lone("").In(tunneltest.Required)
	m.Resync()
	want := m.Plan().State
	for i := range 1500 {
		want.Peers[0].Allowed = append(want.Peers[0].Allowed, netip.MustParsePrefix(fmt.Sprintf("fd00:65::%x/128", i)))
	}
	Expect(m.Do(func() error { return m.Kernel.Write(tunnel.Change{New: want.Peers[0]}) })).To(Succeed())
	have := machine.Inside(m, func() (tunnel.State, error) { return m.Kernel.Read(want) })
	Expect(have.Peers).To(ConsistOf(want.Peers))
})
