// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kernel

import (
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/internal/fixtures/tunneltest"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/machine"
	"github.com/allod/allod/tunnel"
)

var _ = DescribeTableSubtree("the filter of senders", machine.ItFiltersSenders,
	Entry("for VXLAN over IPv4", Ordered, tunneltest.VXLAN, fixture.IPv4, tunnel.VXLANLink),
	Entry("for VXLAN over IPv6", Ordered, tunneltest.VXLAN, fixture.IPv6, tunnel.VXLANV6Link),
)

var _ = It("the filter of senders takes 5,000 nodes in other subnets at once, and one more without replacing the table", func() {
	const remote = 5000
	m := machine.Lone("ip address del 192.0.2.11/16 dev eth0; ip address add 192.0.2.11/32 dev eth0")
	*m.Cluster = tunneltest.Cluster(1 + remote)
	m.Resync()
	const countSenders = `nft list set ip allod nodes | grep -o '192\.0\.' | wc -l`
	Expect(m.Sh(countSenders)).To(Equal("5000\n"))
	Expect(m.Resync().Written).To(BeEmpty())
	const showHandle = "nft --handle list chain ip allod input; nft --handle list table ip allod | head -1"
	before, outdated := m.Sh(showHandle), m.Plan().State

	late := tunneltest.Node(1 + remote)
	late.Held = nil
	tunneltest.Join(m.Cluster, late)
	m.Kernel.Reset()
	m.Update()
	Expect(m.Kernel.Calls()).To(Equal(3+1), "the calls for a node of the own subnet, and one for the set")
	Expect(m.Sh(countSenders)).To(Equal("5001\n"))
	Expect(m.Sh(showHandle)).To(Equal(before))

	By("the agent's poll of the rules does not need all senders, which the plan after an event lacks")
	Expect(machine.Inside(m, func() (bool, error) { return m.Kernel.HaveRulesChanged(outdated, m.Node.Host), nil })).To(BeFalse())
})
