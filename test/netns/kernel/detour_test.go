// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kernel

import (
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/internal/fixtures/tunneltest"
	"github.com/allod/allod/test/fixture/machine"
)

var _ = Describe("on the target node of a migration", func() {
	const podRoutes = "ip route add 10.64.1.9 dev cable; ip route add fd00:64::109 dev cable"
	addrs := []string{"10.64.1.9", "fd00:64::109"}
	setOwners := func(m *machine.Machine, active, alternate string) {
		m.Node.Held = tunneltest.Node(0).Held
		for _, a := range addrs {
			m.Node.Held = append(m.Node.Held, tunneltest.VMAddress(a, 5, active, alternate))
		}
		m.Resync()
	}
	expectLink := func(m *machine.Machine, link string) {
		GinkgoHelper()
		for _, a := range addrs {
			Expect(m.Sh("ip route get " + a)).To(ContainSubstring("dev " + link))
		}
	}

	DescribeTable("a detour beats the pod's route until the swap, also after a restart", func(mode tunneltest.Mode, link string) {
		m := machine.Lone(podRoutes).In(mode)
		m.Resync()
		before := m.Snapshot()
		setOwners(m, "node-1", "node-0")
		expectLink(m, link)
		m.Restart()
		Expect(m.Resync().Written).To(BeEmpty())
		setOwners(m, "node-0", "node-1")
		expectLink(m, "cable")
		Expect(m.Snapshot()).To(BeComparableTo(before))
	},
		Entry("VXLAN", tunneltest.VXLAN, "allod-vxlan"),
		Entry("direct routes", tunneltest.CrossSubnet, "eth0"),
	)

	It("the removal takes the detours, and leaves a foreign rule with their priority", func() {
		m := machine.Lone(podRoutes + "; ip rule add priority 32765 table 7 protocol 108")
		before := m.Snapshot()
		setOwners(m, "node-1", "node-0")
		m.ExpectRemoval(before)
	})

	DescribeTable("one resync repairs a detour:", func(script string) {
		m := machine.Lone(podRoutes)
		setOwners(m, "node-1", "node-0")
		Expect(m.ExpectRepair(m.Snapshot(), `both() { ip -4 "$@" table 108108; ip -6 "$@" table 108108; }; `+script)).To(BeTrue(), "counts as a repair")
	},
		Entry("rule deleted", "both rule del"),
		Entry("rule priority", "both rule del; both rule add priority 40000"),
		Entry("rule narrowed", "both rule del; both rule add priority 32765 iif cable"),
		Entry("more rules", "both rule add priority 32765 fwmark 1; both rule add priority 9"),
		Entry("routes deleted", "both route flush"),
		Entry("route protocol", "ip route replace 10.64.1.9 dev allod-vxlan metric 2048 table 108108"),
	)
})
