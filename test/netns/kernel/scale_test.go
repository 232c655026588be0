// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kernel

import (
	"fmt"
	"testing"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/internal/fixtures/tunneltest"
	"github.com/allod/allod/test/fixture/machine"
	"github.com/allod/allod/tunnel"
)

var _ = Describe("at scale", func() {
	const remote = 5000

	DescribeTable("5,000 remote nodes cost calls only for their changes", machine.ExpectCosts,
		Entry("IPv4", tunneltest.VXLAN, 1, remote, machine.Costs{Node: 2, Prefix: 1}),
		Entry("dual stack", tunneltest.VXLAN, 2, remote, machine.Costs{Node: 3, Prefix: 1}),
		Entry("direct routes, dual stack", tunneltest.CrossSubnet, 2, remote, machine.Costs{Node: 3, Prefix: 1}),
	)

	It("foreign routes are not read (case T75)", func() {
		const routes = 20000
		m := machine.Lone(fmt.Sprintf(`seq %d | awk '{ printf "route add 172.16.%%d.%%d dev eth0 proto bird\n", $1 / 256, $1 %% 256 }' | ip -batch -`, routes))
		Expect(testing.AllocsPerRun(1, func() { m.Resync() })).To(BeNumerically("<", routes))
	})

	// The kernel compares a new plain route with those to all other gateways, so their number must not grow.
	It("the plain routes, and the allocations of a read, grow neither with the nodes nor with the pods", func() {
		measure := func(nodes, pods int) (allocations float64) {
			m := machine.Lone(fmt.Sprintf(`seq %d | awk '{ printf "link add p%%d up type veth\naddress add 10.64.0.1/32 dev p%%d\n", $1, $1 }' | ip -batch -`, pods))
			*m.Cluster = tunneltest.Cluster(1 + nodes)
			m.Resync()
			Expect(m.Sh("ip route show proto 108 | grep -vc 'nhid\\|blackhole'")).To(Equal(fmt.Sprintln(machine.PlainGateways)))
			want := m.Plan().State
			return testing.AllocsPerRun(1, func() {
				machine.Inside(m, func() (tunnel.HostFacts, error) { return m.Kernel.Host(m.Node.Host.Addrs) })
				machine.Inside(m, func() (tunnel.State, error) { return m.Kernel.Read(want) })
			})
		}
		const margin = 150 // for slices and maps that grow in steps
		Expect(measure(2200, 200)).To(BeNumerically("<", measure(1100, 1)+margin))
	})

	It("500 separate pools get their rules", func() {
		m := machine.Lone(docker)
		for i := range 500 {
			m.Cluster.Pools = append(m.Cluster.Pools, tunneltest.Pool(fmt.Sprint("more", i), fmt.Sprintf("172.%d.%d.0/25", 16+i/256, i%256)))
		}
		m.Resync()
		Expect(m.Sh("nft list ruleset | grep -c 'addr 172'")).To(Equal("3500\n"))
	})
})
