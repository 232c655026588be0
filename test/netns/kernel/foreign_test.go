// SPDX-License-Identifier: Apache-2.0

package kernel

import (
	"net"
	"net/netip"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/tunnel"
	"github.com/allod/allod/tunnel/kernel"
	"github.com/allod/allod/tunnel/tunneltest"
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
		m := loneMachine(foreign)
		before := m.snapshot()
		for _, change := range []func(*machine){usual, changeEverything, func(m *machine) { m.cluster.Config.VXLANVNI = 9 }} {
			change(m)
			m.resync()
			Expect(m.snapshot()).To(ContainElements(before))
		}
		built := m.snapshot()
		planned := inside(m, func() ([]tunnel.Change, error) { return kernel.Remove(true) })
		Expect(m.snapshot()).To(Equal(built))
		Expect(inside(m, func() ([]tunnel.Change, error) { return kernel.Remove(false) })).To(Equal(planned))
		Expect(m.snapshot()).To(BeComparableTo(before))
	})

	DescribeTable("a route in the place of Allod's stays and is reported, and the rest is done", func(route string) {
		m := loneMachine("ip route add 10.64.9.0/26 dev eth0 proto 108; ip route add " + route)
		Expect(m.tryResync().Problems()).To(ConsistOf(problem(tunnel.KernelRefused, "another program has a route")))
		Expect(m.sh("ip route; ip -6 route")).To(And(ContainSubstring(route), ContainSubstring("10.64.2.0/26"), Not(ContainSubstring("10.64.9.0/26"))))
	},
		Entry(nil, "10.64.1.0/26 via 192.0.2.12 dev eth0 metric 2048"),
		Entry(nil, "fd00:64::100/122 via 2001:db8:1::12 dev eth0 metric 2048"),
		Entry(nil, "10.64.0.0/26 via 192.0.2.12 dev eth0 metric 4294967295"),
		Entry(nil, "fd00:64::/122 via 2001:db8:1::12 dev eth0 metric 4294967295"),
	)

	It("the route of a local pod wins over a host route and a blackhole (cases T27, T28)", func() {
		m := loneMachine("")
		for _, a := range []string{"10.64.5.5", "fd00:64::505"} {
			m.cluster.Endpoints[1].HostRoutes = append(m.cluster.Endpoints[1].HostRoutes, tunnel.HostRoute{Addr: netip.MustParseAddr(a)})
		}
		m.cluster.Affinities = append(m.cluster.Affinities, tunneltest.Affinity("node-0", "10.64.6.6/32", 1), tunneltest.Affinity("node-0", "fd00:64::606/128", 1))
		m.resync()
		for _, a := range []string{"10.64.5.5", "fd00:64::505", "10.64.6.6", "fd00:64::606"} {
			Expect(m.sh("ip route show table all proto 108")).To(ContainSubstring(a + " "))
			m.sh("ip route add " + a + " dev cable")
			Expect(m.resync().Written).To(BeEmpty())
			Expect(m.sh("ip route get " + a)).To(ContainSubstring("dev cable"))
		}
	})

	It("a device with the same VNI stays and is reported, and the masquerade works", func() {
		m := loneMachine("ip link add theirs type vxlan id 4097 dstport 4789")
		Expect(m.tryResync().Problems()).To(ConsistOf(problem(tunnel.KernelRefused, "change vxlanVNI")))
		Expect(m.sh("ip link show theirs; nft list table ip allod")).To(ContainSubstring("masquerade"))
	})

	It("a port in use is reported, and another port can be set (case T34)", func() {
		m := loneMachine("")
		defer inside(m, func() (*net.UDPConn, error) { return net.ListenUDP("udp4", &net.UDPAddr{Port: 4789}) }).Close()
		Expect(m.tryResync().Problems()).To(ConsistOf(problem(tunnel.KernelRefused, "change vxlanPort")))
		m.cluster.Config.VXLANPort = 8472
		m.resync()
		Expect(m.sh("ip -d link show allod-vxlan; nft list table ip allod")).To(And(ContainSubstring("dstport 8472"), ContainSubstring("dport 8472")))
	})

	It("the FORWARD rules do not double after iptables-restore, and go with the policy", func() {
		m := loneMachine(docker)
		m.resync()
		before := m.sh("iptables-nft -S FORWARD; iptables-nft-save | iptables-nft-restore")
		Expect(before).To(ContainSubstring(`-A FORWARD -d 10.64.0.0/10 -m comment --comment "allod: pod network" -j ACCEPT`))
		m.resync()
		Expect(m.sh("iptables-nft -S FORWARD; iptables-nft -P FORWARD ACCEPT")).To(Equal(before))
		m.resync()
		Expect(m.sh("iptables-nft -S FORWARD")).To(Equal("-P FORWARD ACCEPT\n"))
	})
})
