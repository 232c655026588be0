// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kernel

import (
	"net/netip"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/internal/fixtures/tunneltest"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/test/fixture/machine"
	"github.com/allod/allod/tunnel"
	"github.com/allod/allod/tunnel/kernel"
)

var _ = Describe("on a host", func() {
	const linkIndex = "ip -o link show allod-vxlan | cut -d: -f1"

	It("the link is complete from its creation, and its addresses are usable at once (cases T3, T64)", func() {
		m := machine.Lone("")
		links := 0
		for _, c := range m.Resync().Written {
			if c.Object().Kind() == tunnel.KindLink {
				links++
			}
		}
		Expect(links).To(Equal(1))
		Expect(m.Sh("ip -d address show allod-vxlan")).To(And(
			ContainSubstring("mtu 1450"), ContainSubstring("link/ether "+m.Cluster.Endpoints[0].MAC.String()),
			ContainSubstring("vxlan id 4097 local 192.0.2.11 srcport 0 0 dstport 4789 nolearning"),
			ContainSubstring("fd00:64::2/128 scope global nodad \n")))
	})

	It("a new process adopts everything without a write (case T20)", func() {
		m := machine.Lone(docker)
		m.Resync()
		m.Restart()
		Expect(m.Resync().Written).To(BeEmpty())
	})

	It("pools without tunnel and NAT leave the kernel untouched", func() {
		m := machine.Lone(docker)
		m.Cluster.Endpoints = nil // a tunnel that nodes still use would stay
		for i := range m.Cluster.Pools {
			m.Cluster.Pools[i].Spec.VXLANMode, m.Cluster.Pools[i].Spec.NATOutgoing = pool.Never, false
		}
		m.Resync()
		Expect(m.Kernel.Writes).To(BeZero())
	})

	It("the interface with the InternalIP counts, not the first one and not a VIP (cases T40, T41, T42)", func() {
		m := machine.New(0)
		m.Sh(`ip link add nat0 mtu 1400 up type veth peer name eth1 mtu 9000; ip link set eth1 up
			ip address add 10.0.2.15/24 dev nat0; ip route add default via 10.0.2.2
			ip address add 192.0.2.200/24 dev eth1; ip address add 192.0.2.11/24 dev eth1`)
		m.Resync()
		Expect(m.Sh("ip -d link show allod-vxlan")).To(And(ContainSubstring("mtu 8950"), ContainSubstring("local 192.0.2.11")))
		Expect(m.Sh("ip route show 10.64.1.0/26")).To(ContainSubstring("mtu 1450"), "the peer has less")
	})

	// eth0 has the MTU 1500, and the address 192.0.2.11/16.
	DescribeTable("the narrowest path", func(setup, local, peers string, want tunnel.Path) {
		m := machine.Lone(`ip link add vpn0 mtu 1280 up type veth peer name jumbo0 mtu 9000; ip link set jumbo0 up
			ip address add 10.9.0.1/32 dev lo; ip address add fd09::1/128 dev lo
			` + setup)
		var addrs []netip.Addr
		for _, peer := range strings.Fields(peers) {
			addrs = append(addrs, netip.MustParseAddr(peer))
		}
		node := tunnel.NodeAddresses{UnderlayText: local}
		Expect(machine.Inside(m, func() (tunnel.Underlay, error) { return kernel.FindUnderlay(node, "", addrs) }).Path).To(Equal(want))
	},
		Entry("leads to the worst peer", "ip route add 10.9.0.3 dev vpn0", "192.0.2.11", "192.0.2.12 10.9.0.3", tunnel.Path{NIC: "vpn0", MTU: 1280}),
		Entry("starts at lo", "ip route add 10.9.0.0/24 dev jumbo0", "10.9.0.1", "10.9.0.2", tunnel.Path{NIC: "jumbo0", MTU: 9000}),
		Entry("has the MTU of its route", "ip route add fd09::/64 dev jumbo0 mtu 4000", "fd09::1", "fd09::2", tunnel.Path{NIC: "jumbo0", MTU: 4000}),
		Entry("is one of several next hops", "ip route add 10.9.0.0/24 nexthop dev jumbo0 nexthop dev eth0", "10.9.0.1", "10.9.0.2", tunnel.Path{NIC: "eth0", MTU: 1500}),
		Entry("follows a rule for the source", "ip route add default dev vpn0 table 52; ip rule add from 10.9.0.1 table 52", "10.9.0.1", "192.0.2.12", tunnel.Path{NIC: "vpn0", MTU: 1280}),
		Entry("leaves out unreachable peers and the node itself", "ip route add 10.9.0.2 dev jumbo0", "10.9.0.1", "10.9.0.1 10.9.0.2 10.9.0.3 fd09::2", tunnel.Path{NIC: "jumbo0", MTU: 9000}),
		Entry("of the first node is its interface", "ip route add default dev vpn0", "192.0.2.11", "", tunnel.Path{NIC: "eth0", MTU: 1500}),
		Entry("of the first node on lo is the default route", "ip route add default dev jumbo0", "10.9.0.1", "", tunnel.Path{NIC: "jumbo0", MTU: 9000}),
		Entry("of a Node without addresses is the default route", "ip address add 10.8.0.1/24 dev jumbo0; ip route add default via 10.8.0.2", "", "", tunnel.Path{NIC: "jumbo0", MTU: 9000}),
	)

	It("the link and its routes survive the loss of the interface (case T1)", func() {
		m := machine.Lone("")
		m.Resync()
		before := m.Snapshot()
		m.Sh("ip link del eth0")
		Expect(m.Resync().Written).To(BeEmpty())
		Expect(m.Plan().Endpoint.Problems).To(ConsistOf(machine.Problem(tunnel.NoUnderlay, "192.0.2.11")))
		Expect(m.Snapshot()).To(Equal(before))
	})

	It("a new node address changes the link in place (case T17)", func() {
		m := machine.Lone("ip address add 192.0.2.77/24 dev eth0")
		m.Resync()
		index := m.Sh(linkIndex)
		m.Node.Host.Addrs.V4 = netip.MustParseAddr("192.0.2.77")
		Expect(m.Resync().Written).To(HaveLen(1))
		Expect(m.Sh("ip -d link show allod-vxlan")).To(ContainSubstring("local 192.0.2.77"))
		Expect(m.Sh(linkIndex)).To(Equal(index))
	})

	It("checksum offload and random ports can be turned off (cases T31, T32, T33, T38, T76)", func() {
		m := machine.Lone("")
		m.Resync()
		const show = "ethtool -k allod-vxlan; nft list ruleset"
		Expect(m.Sh(show)).To(And(ContainSubstring("tx-checksumming: on"), ContainSubstring("masquerade fully-random")))
		m.Node.Options = tunnel.Options{}
		m.Resync()
		Expect(m.Sh(show)).To(And(ContainSubstring("tx-checksumming: off"), ContainSubstring("masquerade\n"), Not(ContainSubstring("random"))))
	})

	DescribeTable("a sysctl of the interface changes only if it must (case T46)", func(setup, sysctl, want string) {
		m := machine.Lone("cd /proc/sys/net; echo 0 | tee ipv4/conf/*/rp_filter; " + setup)
		tunneltest.CrossSubnet.ApplyTo(m.Cluster)
		m.Resync()
		Expect(m.Sh("cat /proc/sys/net/" + sysctl)).To(Equal(want + "\n"))
		Expect(m.Resync().Written).To(BeEmpty())
	},
		Entry("no rp_filter", "", "ipv4/conf/eth0/rp_filter", "0"),
		Entry("strict rp_filter", "echo 1 >ipv4/conf/eth0/rp_filter", "ipv4/conf/eth0/rp_filter", "2"),
		Entry("strict rp_filter for all", "echo 1 >ipv4/conf/all/rp_filter", "ipv4/conf/eth0/rp_filter", "2"),
		Entry("router advertisements", "echo 1 >ipv6/conf/eth0/accept_ra", "ipv6/conf/eth0/accept_ra", "2"),
		Entry("no router advertisements", "echo 0 >ipv6/conf/eth0/accept_ra", "ipv6/conf/eth0/accept_ra", "0"),
		Entry("a router on another interface", "ip link add wan up type bridge; ip route add default via fe80::1 dev wan proto ra", "ipv6/conf/wan/accept_ra", "2"),
	)

	It("a strict rp_filter of the interface stays in the mode Always with NAT", func() {
		m := machine.Lone("echo 1 >/proc/sys/net/ipv4/conf/eth0/rp_filter")
		m.Resync()
		Expect(m.Sh("cat /proc/sys/net/ipv4/conf/eth0/rp_filter")).To(Equal("1\n"))
	})

	It("a wrong folder of sysctls is reported, and the routes are written", func() {
		m := machine.Lone("")
		dir := GinkgoT().TempDir()
		m.Kernel.Close()
		m.Kernel.Kernel = machine.Inside(m, func() (*kernel.Kernel, error) { return kernel.Open(dir) })
		Expect(m.TryResync().Problems()).To(ConsistOf(machine.Problem(tunnel.KernelRefused, "sysctl-dir")))
		Expect(m.Sh("ip route")).To(ContainSubstring("10.64.1.0/26"))
	})

	It("the commands for iptables-legacy end the problem that names them (case T62)", func() {
		m := machine.Lone("iptables-legacy -w -P INPUT DROP; ip6tables-legacy -w -P OUTPUT DROP")
		Expect(m.Plan().Endpoint.Problems).To(BeEmpty())
		m.Sh("iptables-legacy -w -P FORWARD DROP; ip6tables-legacy -w -P FORWARD DROP")
		problems := m.Plan().Endpoint.Problems
		Expect(problems).To(ConsistOf(machine.Problem(tunnel.ForwardingBlocked, "ip6tables-legacy -A FORWARD -d fd00:64::/100")))
		_, commands, _ := strings.Cut(problems[0].Message, ": ")
		m.Sh(commands)
		Expect(m.Plan().Endpoint.Problems).To(BeEmpty())
		m.Cluster.Pools = append(m.Cluster.Pools, tunneltest.Pool("more", "10.200.0.0/16"))
		Expect(m.Plan().Endpoint.Problems).To(ConsistOf(machine.Problem(tunnel.ForwardingBlocked, ": iptables-legacy -A FORWARD -s 10.200.0.0/16")))
	})

	It("a network in a pool gets a warning, but not the pods' own bridge", func() {
		m := machine.Lone("ip link add cni0 type bridge; ip address add 10.64.0.0/26 dev cni0")
		m.Cluster.Pools[0].Spec.Gateway.First = true
		Expect(m.Plan().Endpoint.Problems).To(BeEmpty())
		m.Sh("ip address add 10.64.77.200/24 dev cable")
		Expect(m.Plan().Endpoint.Problems).To(ConsistOf(machine.Problem(tunnel.SubnetInPool, "10.64.77.0/24")))
	})

	DescribeTable("another firewall gets a warning with its commands (case T62)", func(setup, command string) {
		Expect(machine.Lone(setup).Plan().Endpoint.Problems).To(ConsistOf(machine.Problem(tunnel.HostFirewall, command)))
	},
		Entry("firewalld", "nft add table inet firewalld", "--zone=trusted --add-source=10.64.0.0/10"),
		Entry("ufw", "iptables-nft -N ufw-user-input", "ufw allow from NODES to any port 4789"),
		Entry("ufw on iptables-legacy", "iptables-legacy -w -N ufw-user-input; iptables-legacy -w -P FORWARD DROP", "ufw route allow to 10.64.0.0/10"),
	)
})
