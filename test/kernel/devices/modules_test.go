// SPDX-License-Identifier: Apache-2.0

//go:build integration

package devices

import (
	"context"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/internal/fixtures/tunneltest"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/machine"
	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/kernel/guest"
	"github.com/allod/allod/tunnel"
)

// removeModule returns a function that lets the kernel load the module again.
func removeModule(ctx context.Context, name string) (restore func() error) {
	GinkgoHelper()
	restore = suite.Must(guest.RemoveModule(ctx, name))
	DeferCleanup(guest.Check) // loads ipip, so that no tunl0 appears during another spec
	DeferCleanup(restore)
	return restore
}

var _ = Describe("a missing module is a condition until it can be loaded (case T59):", func() {
	DescribeTable("", func(ctx context.Context, encap tunnel.Encap, mode tunneltest.Mode) {
		m := machine.Lone("").In(mode)
		m.Resync() // the process must also get over sockets from before the module was loaded again
		restore := removeModule(ctx, encap.String())
		m.Pass()
		Expect(m.Endpoint().Problems).To(ConsistOf(machine.Problem(tunnel.KernelFeatureMissing, "modprobe "+encap.String())))
		Expect(m.Endpoint().Tunnels().Uses(encap)).To(BeFalse(), "the node offers the tunnel")
		Expect(m.Sh("nft list table ip allod")).To(ContainSubstring("masquerade"))

		Expect(restore()).To(Succeed())
		m.Pass()
		Expect(m.Endpoint().Problems).To(BeEmpty())
		Expect(tunnel.EncapOf(linkToPeer(m))).To(Equal(encap))
	},
		Entry("vxlan", tunnel.VXLAN, tunneltest.VXLAN),
		Entry("ipip", tunnel.IPIP, tunneltest.IPIP),
		Entry("wireguard", tunnel.WireGuard, tunneltest.Required),
	)

	// Six writes that each wait for the socket's deadline would take three times the Patience.
	It("nf_tables, while nfnetlink answers", SpecTimeout(fixture.Patience), func(ctx context.Context) {
		m := machine.Lone("modprobe nfnetlink")
		restore := removeModule(ctx, "nf_tables")
		Expect(m.TryResync().Problems()).To(ConsistOf(machine.Problem(tunnel.KernelFeatureMissing, "nf_tables")))
		Expect("/sys/module/nfnetlink").To(BeADirectory())
		Expect(linkToPeer(m)).To(Equal(tunnel.VXLANLink))

		Expect(restore()).To(Succeed())
		m.Resync()
		Expect(m.Sh("nft list table ip allod")).To(ContainSubstring("masquerade"))
	})
})
