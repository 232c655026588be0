// SPDX-License-Identifier: Apache-2.0

//go:build integration

package network

import (
	"context"
	"fmt"
	"net/netip"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/traffic"
)

// The specs of this file change the addresses and the NICs of node-b.

// readdress replaces the addresses of eth0 in the first subnet, and then the InternalIPs. A single
// address gets an on-link route to the subnet.
func (s *subnets) readdress(ctx context.Context, addresses ...string) {
	GinkgoHelper()
	var ips fixture.IPs
	script := "ip address flush dev eth0 scope global; ip -6 route flush dev eth0 proto boot\n"
	for _, text := range addresses {
		p := netip.MustParsePrefix(text)
		f := fixture.FamilyOf(p.Addr())
		ips = append(ips, p.Addr())
		script += fmt.Sprintln("ip address add", p, "dev eth0")
		if p.IsSingleIP() {
			script += fmt.Sprintln("ip route add", fixture.FirstSubnet.Address(f, 0), "dev eth0")
		}
		script += fmt.Sprintln("ip route add default via", fixture.FirstSubnet.Router(f))
	}
	must(s.b.Run(ctx, script))
	s.setInternalIPs(ctx, s.b, ips...)
}

// unplug deletes all NICs.
func (s *subnets) unplug(ctx context.Context) {
	GinkgoHelper()
	must(s.b.Run(ctx, `for nic in $(ip -brief link | grep -o '^eth[0-9]*'); do ip link del $nic; done`))
}

func (s *subnets) plug(ctx context.Context, nic fixture.NIC) fixture.IPs {
	GinkgoHelper()
	return must(s.Plug(ctx, s.b.Netns, nic)).IPs
}

// reaches checks the ways to node-a in the first subnet, to node-c in the second, and to the outside.
func (s *subnets) reaches(ctx context.Context, first, second way) {
	GinkgoHelper()
	s.connected(ctx, s.remote, s.client, first)
	s.connected(ctx, s.remote, s.borrower, second)
	traffic.Between(s.remote.Netns, s.Outside.IPs).Works(ctx)
	awaitCondition(ctx, s.b, "Ready")
}

func itFollowsAddresses(s *subnets) {
	// node-a has 192.0.2.11/24 and 2001:db8:1::11/64.
	DescribeTable("follows a node to",
		func(ctx SpecContext, v4, v6 string, want way) {
			s.readdress(ctx, v4, v6)
			s.reaches(ctx, want, throughVXLAN)
		},
		Entry("another address in its subnet (case T17)", "192.0.2.77/24", "2001:db8:1::77/64", direct),
		Entry("a single address with an on-link route (case T43)", "192.0.2.78/32", "2001:db8:1::78/128", direct),
		Entry("a wider network: direct, because each network has the other node", "192.0.2.3/16", "2001:db8:1::3/48", direct),
		Entry("a network that lacks its neighbour: the tunnel, both ways (case T16)", "192.0.2.3/29", "2001:db8:1::3/125", throughVXLAN),
	)

	It("follows a node to the other subnet (cases T16, T17)", func(ctx SpecContext) {
		s.unplug(ctx)
		s.setInternalIPs(ctx, s.b, s.plug(ctx, fixture.NIC{Name: "eth0", Subnet: fixture.SecondSubnet, DefaultRoute: true})...)
		s.reaches(ctx, throughVXLAN, direct)
	})
}

func itFollowsNICs(s *subnets) {
	It("uses the NIC of the InternalIP if another NIC has the default route (case T42)", func(ctx SpecContext) {
		s.unplug(ctx)
		s.plug(ctx, fixture.NIC{Name: "eth0", Subnet: fixture.SecondSubnet, DefaultRoute: true})
		s.setInternalIPs(ctx, s.b, s.plug(ctx, fixture.NIC{Name: "eth1"})...)
		s.reaches(ctx, direct, throughVXLAN)
	})

	It("decides for each family if the InternalIPs are on different NICs", func(ctx SpecContext) {
		s.unplug(ctx)
		v4 := s.plug(ctx, fixture.NIC{Name: "eth0", Families: []fixture.Family{fixture.IPv4}, DefaultRoute: true})
		v6 := s.plug(ctx, fixture.NIC{Name: "eth1", Families: []fixture.Family{fixture.IPv6}, DefaultRoute: true, Subnet: fixture.SecondSubnet})
		s.setInternalIPs(ctx, s.b, v4[0], v6[0])
		s.awaitWay(ctx, s.remote, s.client, direct, fixture.IPv4)
		s.awaitWay(ctx, s.remote, s.client, throughVXLAN, fixture.IPv6)
		s.awaitWay(ctx, s.remote, s.borrower, throughVXLAN, fixture.IPv4)
		s.awaitWay(ctx, s.remote, s.borrower, direct, fixture.IPv6)
	})

	It("sends through the NIC of the InternalIP if two NICs are in one subnet, and receives through both", func(ctx SpecContext) {
		s.unplug(ctx)
		s.plug(ctx, fixture.NIC{Name: "eth0", DefaultRoute: true})
		s.setInternalIPs(ctx, s.b, s.plug(ctx, fixture.NIC{Name: "eth1"})...)
		// Linux answers ARP on both NICs, so a neighbour may learn either hardware address.
		for _, nic := range []string{"eth1", "eth0"} {
			By("node-a sends to " + nic)
			mac := must(s.b.Run(ctx, `ip -brief link show "$1" | grep -oE '(..:){5}..'`, nic))
			must(s.a.Run(ctx, "ip neighbour replace $1 dev eth0 lladdr $2", s.b.IP(fixture.IPv4).String(), mac))
			s.reaches(ctx, direct, throughVXLAN)
		}
		for _, to := range s.client.IPs {
			Expect(s.b.Run(ctx, `ip route get "$1"`, to.String())).To(ContainSubstring("dev eth1"))
		}
	})

	Context("restores the direct routes (case T2) of a NIC that", func() {
		const number = 90
		BeforeAll(func(ctx SpecContext) {
			s.unplug(ctx)
			s.setInternalIPs(ctx, s.b, s.plug(ctx, fixture.NIC{Name: "eth0", Number: number, DefaultRoute: true})...)
			// The addresses stay while the NIC is down, so only the link's event tells of its return.
			must(s.b.Run(ctx, "echo 1 >/proc/sys/net/ipv6/conf/eth0/keep_addr_on_down"))
			s.reaches(ctx, direct, throughVXLAN)
		})
		const down, up = "ip link set eth0 down\n", "ip link set eth0 up; ip route add default via 192.0.2.1; ip route add default via 2001:db8:1::1"

		It("is down for a while", func(ctx SpecContext) {
			must(s.b.Run(ctx, down))
			Eventually(ctx, s.b.Endpoint).Should(HaveField("Spec.UnderlayNetwork", BeEmpty()))
			must(s.b.Run(ctx, up))
			s.reaches(ctx, direct, throughVXLAN)
		})

		It("goes down and up at once", func(ctx SpecContext) {
			must(s.b.Run(ctx, down+up))
			s.reaches(ctx, direct, throughVXLAN)
		})

		It("is replaced at once by a NIC of the same name", func(ctx SpecContext) {
			s.unplug(ctx)
			s.plug(ctx, fixture.NIC{Name: "eth0", Number: number, DefaultRoute: true})
			s.reaches(ctx, direct, throughVXLAN)
		})

		It("is deleted, and returns later under another name", func(ctx SpecContext) {
			s.unplug(ctx)
			awaitCondition(ctx, s.b, "NoUnderlay")
			s.plug(ctx, fixture.NIC{Name: "eth7", Number: number, DefaultRoute: true})
			s.reaches(ctx, direct, throughVXLAN)
		})
	})
}
