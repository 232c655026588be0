// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kernel

import (
	"net"
	"net/netip"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/internal/fixtures/tunneltest"
	"github.com/allod/allod/test/fixture/machine"
	"github.com/allod/allod/tunnel"
)

// foreign makes objects of other programs, as close to Allod's as they can be.
const foreign = docker + `
ip link add flannel.1 up type vxlan id 1 dstport 4789 local 192.0.2.11
ip neighbour add 192.0.2.12 dev flannel.1 lladdr 02:00:00:00:00:01
ip route add 10.64.1.0/26 via 192.0.2.12 metric 3000
ip route add 10.64.2.0/26 via 192.0.2.13 proto bird
ip route add fd00:64::200/122 via 2001:db8:1::13
ip route add 10.64.7.0/26 via 192.0.2.12 metric 2048
ip route add blackhole 10.64.0.0/26 proto 80
ip route add 10.64.1.0/26 via 192.0.2.12 metric 2048 proto 108 table 7
ip rule add from 10.64.0.0/10 table 7
iptables-nft -A FORWARD -s 10.64.0.0/10 -m comment --comment allod -j ACCEPT
iptables-nft -A FORWARD -m conntrack --ctstate RELATED,ESTABLISHED -m mark --mark 1 -m physdev --physdev-is-bridged -j ACCEPT
ip6tables-nft -A FORWARD -p tcp --dport 25 -m addrtype --dst-type LOCAL -j REJECT
nft add table inet allod
nft add table ip allod2
`

var _ = Describe("beside other programs", func() {
	It("their routes, rules and devices survive a start, changes and the removal (case T57)", func() {
		m := machine.Lone(foreign)
		before := m.Snapshot()
		for _, change := range []func(*machine.Machine){usual, changeEverything, func(m *machine.Machine) { m.Cluster.Config.VXLANVNI = 9 }} {
			change(m)
			m.Resync()
			Expect(m.Snapshot()).To(ContainElements(before))
		}
		m.ExpectRemoval(before)
	})

	DescribeTable("a route in the place of Allod's stays and is reported, and the rest is done", func(route string) {
		m := machine.Lone("ip route add 10.64.9.0/26 dev eth0 proto 108; ip route add " + route)
		Expect(m.TryResync().Problems()).To(ConsistOf(machine.Problem(tunnel.KernelRefused, "another program has a route")))
		Expect(m.Sh("ip route; ip -6 route")).To(And(ContainSubstring(route), ContainSubstring("10.64.2.0/26"), Not(ContainSubstring("10.64.9.0/26"))))
	},
		Entry(nil, "10.64.1.0/26 via 192.0.2.12 dev eth0 metric 2048"),
		Entry(nil, "fd00:64::100/122 via 2001:db8:1::12 dev eth0 metric 2048"),
		Entry(nil, "10.64.0.0/26 via 192.0.2.12 dev eth0 metric 4294967295"),
		Entry(nil, "fd00:64::/122 via 2001:db8:1::12 dev eth0 metric 4294967295"),
	)

	It("the route of a local pod wins over a host route and a blackhole (cases T27, T28)", func() {
		m := machine.Lone("")
		for _, a := range []string{"10.64.5.5", "fd00:64::505"} {
			m.Cluster.Endpoints[1].HostRoutes = append(m.Cluster.Endpoints[1].HostRoutes, tunnel.HostRoute{Addr: netip.MustParseAddr(a)})
		}
		m.Cluster.Affinities = append(m.Cluster.Affinities, tunneltest.Affinity("node-0", "10.64.6.6/32", 1), tunneltest.Affinity("node-0", "fd00:64::606/128", 1))
		m.Resync()
		for _, a := range []string{"10.64.5.5", "fd00:64::505", "10.64.6.6", "fd00:64::606"} {
			Expect(m.Sh("ip route show table all proto 108")).To(ContainSubstring(a + " "))
			m.Sh("ip route add " + a + " dev cable")
			Expect(m.Resync().Written).To(BeEmpty())
			Expect(m.Sh("ip route get " + a)).To(ContainSubstring("dev cable"))
		}
	})

	It("a device with the same VNI stays and is reported, and the masquerade works", func() {
		m := machine.Lone("ip link add theirs type vxlan id 4097 dstport 4789")
		Expect(m.TryResync().Problems()).To(ConsistOf(machine.Problem(tunnel.KernelRefused, "change vxlanVNI")))
		Expect(m.Sh("ip link show theirs; nft list table ip allod")).To(ContainSubstring("masquerade"))
	})

	It("a port in use is reported, and another port can be set (case T34)", func() {
		m := machine.Lone("")
		defer machine.Inside(m, func() (*net.UDPConn, error) { return net.ListenUDP("udp4", &net.UDPAddr{Port: 4789}) }).Close()
		Expect(m.TryResync().Problems()).To(ConsistOf(machine.Problem(tunnel.KernelRefused, "change vxlanPort")))
		m.Cluster.Config.VXLANPort = 8472
		m.Resync()
		Expect(m.Sh("ip -d link show allod-vxlan; nft list table ip allod")).To(And(ContainSubstring("dstport 8472"), ContainSubstring("dport 8472")))
	})

	It("the FORWARD rules do not double after iptables-restore, and go with the policy", func() {
		m := machine.Lone(docker)
		m.Resync()
		before := m.Sh("iptables-nft -S FORWARD; iptables-nft-save | iptables-nft-restore")
		Expect(before).To(ContainSubstring(`-A FORWARD -d 10.64.0.0/10 -m comment --comment "allod: pod network" -j ACCEPT`))
		m.Resync()
		Expect(m.Sh("iptables-nft -S FORWARD; iptables-nft -P FORWARD ACCEPT")).To(Equal(before))
		m.Resync()
		Expect(m.Sh("iptables-nft -S FORWARD")).To(Equal("-P FORWARD ACCEPT\n"))
	})
})
