// SPDX-License-Identifier: Apache-2.0

package kernel

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/tunnel"
	"github.com/allod/allod/tunnel/tunneltest"
)

var _ = Describe("at scale", func() {
	const remote = 5000

	// The write of a route, a neighbour or an FDB entry is one netlink call. The times include the plan.
	DescribeTable("5,000 remote nodes cost calls only for their changes", func(families int) {
		m := loneMachine("")
		m.cluster = tunneltest.Cluster(1 + remote)
		m.cluster.Pools = m.cluster.Pools[:families]
		measure := func(what string, pass func(), reads int, writes OmegaMatcher) {
			GinkgoHelper()
			m.kernel.reads, m.kernel.writes = 0, 0
			began := time.Now()
			pass()
			AddReportEntry("figures", fmt.Sprintf("%s: %d reads, %d writes, %v", what, m.kernel.reads, m.kernel.writes, time.Since(began).Round(time.Millisecond)))
			Expect(m.kernel.reads).To(Equal(reads), what)
			Expect(m.kernel.writes).To(writes, what)
		}
		resync := func() { m.resync() }

		measure("first sync", resync, 2, BeNumerically("~", remote*(1+2*families), 20))
		Expect(m.sh("ip route show table all proto 108 | grep -c via")).To(Equal(fmt.Sprintln(remote * families)))
		measure("idle resync", resync, 1, BeZero())

		late := tunneltest.Node(1 + remote)
		late.Held = nil
		tunneltest.Join(&m.cluster, late)
		measure("a new node", m.update, 0, Equal(1+families))
		m.cluster.Affinities = append(m.cluster.Affinities, tunneltest.Affinity(late.Name, "10.100.0.0/26", 1))
		measure("a new block", m.update, 0, Equal(1))
		m.cluster.Endpoints[7].HostRoutes = []tunnel.HostRoute{{Addr: netip.MustParseAddr("10.100.0.5")}}
		measure("a new host route", m.update, 0, Equal(1))

		m.restart()
		measure("after a restart", resync, 1, BeZero())
	}, Entry("IPv4", 1), Entry("dual stack", 2))

	It("foreign routes are not read (case T75)", func() {
		const routes = 20000
		m := loneMachine(fmt.Sprintf(`seq %d | awk '{ printf "route add 172.16.%%d.%%d dev eth0 proto bird\n", $1 / 256, $1 %% 256 }' | ip -batch -`, routes))
		Expect(testing.AllocsPerRun(1, func() { m.resync() })).To(BeNumerically("<", routes))
	})

	It("500 separate pools get their rules", func() {
		m := loneMachine(docker)
		for i := range 500 {
			m.cluster.Pools = append(m.cluster.Pools, tunneltest.Pool(fmt.Sprint("more", i), fmt.Sprintf("172.%d.%d.0/25", 16+i/256, i%256)))
		}
		m.resync()
		Expect(m.sh("nft list ruleset | grep -c 'addr 172'")).To(Equal("2000\n"))
	})
})
