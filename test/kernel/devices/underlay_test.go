// SPDX-License-Identifier: Apache-2.0

//go:build integration

package devices

import (
	"context"
	"net"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"golang.org/x/sys/unix"

	"github.com/allod/allod/internal/fixtures/tunneltest"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/machine"
	"github.com/allod/allod/test/fixture/traffic"
	"github.com/allod/allod/tunnel"
)

var _ = DescribeTableSubtree("the tunnel",
	func(mode tunneltest.Mode, underlay fixture.Family, mtu int) {
		var s *machine.Site
		var path traffic.Path
		BeforeAll(func(ctx context.Context) {
			s = machine.NewSite(ctx, mode, 2, underlay)
			if path = s.Path(); mode.IPIP { // VXLAN for the IPv6 pool would lower the MTU
				s.Pools, path.To = s.Pools[:1], path.To[:1]
				s.Settle(ctx)
			}
		})

		It("carries a packet of its MTU whole, and tells the sender of a packet with one byte more", func(ctx context.Context) {
			path.Works(ctx)
			ctx, cancel := context.WithTimeout(ctx, fixture.Patience)
			defer cancel()
			for _, to := range path.To {
				Expect(fixture.Packet(mtu).Try(ctx, path.From, fixture.EchoAt(to))).Error().NotTo(HaveOccurred(), "the underlay drops fragments")
				Expect(fixture.Packet(mtu+1).Try(ctx, path.From, fixture.EchoAt(to))).Error().To(MatchError(unix.EMSGSIZE))
			}
		})

		It("follows a new address of the own node and of the peer, and keeps its link (case T17)", func(ctx context.Context) {
			for i, m := range s.Machines {
				links := machine.Inside(m, net.Interfaces)
				old, next := fixture.FirstSubnet.Address(underlay, 11+i), fixture.FirstSubnet.Address(underlay, 71+i)
				m.Sh("ip address del $1 dev eth0", old.String())
				Expect(m.AddAddr("eth0", next)).To(Succeed())
				m.Node.Host.Addrs = tunnel.PairOf(next.Addr())
				s.Settle(ctx)
				path.Carries(ctx, mtu)
				Expect(machine.Inside(m, net.Interfaces)).To(Equal(links))
			}
			Expect(s.Machines[0].Snapshot()).NotTo(ContainElement(MatchRegexp(`(192\.0\.2\.|2001:db8:1::)1[12]\b`)))
		})
	},
	Entry("IPIP", Ordered, tunneltest.IPIP, fixture.IPv4, 1480),
	Entry("WireGuard over IPv4", Ordered, tunneltest.Required, fixture.IPv4, 1440),
	Entry("WireGuard over IPv6", Ordered, tunneltest.Required, fixture.IPv6, 1420),
)

var _ = DescribeTable("a tunnel connects two nodes behind 1:1 NAT", func(ctx context.Context, mode tunneltest.Mode, mtu int) {
	s := machine.NewSiteBehindNAT(ctx, mode, 2)
	s.Path().Carries(ctx, mtu)
},
	Entry("with IPIP", tunneltest.IPIP, 1450), // IPv6 takes VXLAN
	Entry("with WireGuard", tunneltest.Required, 1440),
)
