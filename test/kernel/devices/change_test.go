// SPDX-License-Identifier: Apache-2.0

//go:build integration

package devices

import (
	"context"
	"fmt"
	"net/netip"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/internal/fixtures/tunneltest"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/test/fixture/machine"
	"github.com/allod/allod/test/fixture/traffic"
	"github.com/allod/allod/tunnel"
)

var _ = Describe("a change of mode", func() {
	It("cuts no path if the process dies at any call, and leaves nothing of the old mode (cases T54, T71)", func(ctx context.Context) {
		s := machine.NewSite(ctx, tunneltest.VXLAN, 2)
		m, deaths := s.Machines[0], 0
		before := m.Snapshot()
		for _, step := range []struct {
			mode tunneltest.Mode
			link string
		}{
			{tunneltest.IPIP, tunnel.IPIPLink},
			{tunneltest.Mode{IPIP: true, WireGuard: datastore.WireGuardPreferred}, tunnel.WireGuardLink},
			{tunneltest.Required, tunnel.WireGuardLink},
			{tunneltest.VXLAN, tunnel.VXLANLink},
		} {
			deaths += s.ChangeDying(ctx, step.mode, m)
			Expect(linkToPeer(m)).To(Equal(step.link))
			Expect(s.Endpoints).To(HaveEach(And(HaveField("Problems", BeEmpty()), HaveField("Standby", BeZero()))))
		}
		Expect(m.Snapshot()).To(BeComparableTo(before))
		AddReportEntry("figures", fmt.Sprintf("%d deaths, no probe lost", deaths))
	})

	It("cuts no path if the pool has no address for the new tunnel", func(ctx context.Context) {
		s := machine.NewSite(ctx, tunneltest.VXLAN, 2)
		m := s.Machines[0]
		all := m.Node.Held
		m.Node.Held = all[:2] // the addresses for VXLAN

		s.Change(ctx, tunneltest.Preferred)
		Expect(linkToPeer(m)).To(Equal(tunnel.WireGuardLink))
		Expect(m.Endpoint().Problems).To(ConsistOf(machine.Problem(tunnel.NoTunnelAddress, "uses the address of another tunnel")))
		fromHost := traffic.Between(m.Netns, s.Path().To)
		Expect(fromHost.Works(ctx)).To(ConsistOf(all[0].Addr, all[1].Addr))

		s.Change(ctx, tunneltest.IPIP)
		Expect(linkToPeer(m)).To(Equal(tunnel.IPIPLink))
		Expect(m.Endpoint().Problems).To(ConsistOf(machine.Problem(tunnel.NoTunnelAddress, "ipip")))
		Expect(fromHost.Works(ctx)).To(ConsistOf(all[0].Addr, all[1].Addr))

		By("the pool has room again")
		m.Node.Held = all
		s.Change(ctx, tunneltest.IPIP)
		Expect(m.Endpoint().Problems).To(BeEmpty())
		Expect(fromHost.Works(ctx)).To(ContainElement(netip.MustParseAddr("10.64.0.61")))
	})
})
