// SPDX-License-Identifier: Apache-2.0

//go:build integration

package network

import (
	"context"
	"fmt"
	"strings"
	"syscall"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/traffic"
	"github.com/allod/allod/test/kube/lab"
)

// Without --cluster-cidr kube-proxy leaves the source of a host's packets to Allod (case T47).
var _ = Describe("a dual-stack cluster", Ordered, func() {
	s := withEveryPath(setup{proxy: []string{"--proxy-mode=iptables"}})
	itLosesNothing(s)

	It("refuses a packet beyond the MTU at its sender", func(ctx SpecContext) {
		limited, cancel := context.WithTimeout(ctx, fixture.Patience)
		defer cancel()
		const vxlanMTU = fixture.UnderlayMTU - 50
		for _, to := range s.remote.IPs {
			Expect(fixture.Packet(vxlanMTU+1).Try(limited, s.a.Netns, fixture.EchoAt(to))).Error().To(MatchError(syscall.EMSGSIZE))
		}
	})

	It("tracks no connection for VXLAN packets (case T35)", func(ctx SpecContext) {
		all, tracked := countVXLAN(ctx, s.a, ""), countVXLAN(ctx, s.a, "ct state != untracked")
		traffic.Between(s.client.Netns, s.remote.IPs).Carries(ctx, s.a.MTU)
		Expect(all()).To(BeNumerically(">", 0))
		Expect(tracked()).To(BeZero())
	})

	It("lets kube-proxy clear its mark before the masquerade (case T39)", func(ctx SpecContext) {
		all, marked := countVXLAN(ctx, s.a, ""), countVXLAN(ctx, s.a, "meta mark & 0x4000 != 0")
		// The masquerades of both kube-proxy and Allod match a host's packet to its own NodePort.
		traffic.Path{From: s.a.Netns, To: s.a.IPs, Port: s.toRemote.NodePort}.Carries(ctx, s.a.MTU)
		Expect(all()).To(BeNumerically(">", 0))
		Expect(marked()).To(BeZero())
	})
})

// strictHost sets the policy as Docker does, and rp_filter as some distributions do.
const strictHost = `
iptables-nft -P FORWARD DROP
ip6tables-nft -P FORWARD DROP
for device in all default eth0; do echo 1 >/proc/sys/net/ipv4/conf/$device/rp_filter; done
`

var _ = Describe("a cluster with FORWARD policy drop and strict rp_filter", Ordered, func() {
	s := withEveryPath(setup{host: strictHost, proxy: []string{
		"--proxy-mode=iptables", fmt.Sprintf("--cluster-cidr=%s,%s", podRanges[fixture.IPv4], podRanges[fixture.IPv6]),
	}})
	itLosesNothing(s)

	It("keeps the policy, and a chain that iptables can list, save and restore", func(ctx SpecContext) {
		for f, iptables := range map[fixture.Family]string{fixture.IPv4: "iptables-nft", fixture.IPv6: "ip6tables-nft"} {
			listed := And(
				ContainSubstring("-P FORWARD DROP"),
				MatchRegexp(`-s %s .*allod.* -j ACCEPT`, podRanges[f]),
				MatchRegexp(`-d %s .*allod.* -j ACCEPT`, podRanges[f]),
				WithTransform(func(rules string) int { return strings.Count(rules, "-j ACCEPT") }, Equal(2)))
			for _, n := range s.Nodes {
				Expect(n.Run(ctx, "$1 -S FORWARD", iptables)).To(listed, n.Name)
			}
			must(s.c.Run(ctx, `rules=$($1-save -t filter); echo "$rules" | $1-restore`, iptables))
			Expect(s.c.StartAgent(ctx, fastResync)).To(Succeed())
			Expect(s.c.Run(ctx, "$1 -S FORWARD", iptables)).To(listed, "after a restore")
		}
	})

	It("accepts a packet from the tunnel whose way back is the underlay (case T46)", func(ctx SpecContext) {
		// node-c sends to the address of node-b through the tunnel, and node-b answers directly.
		// notrack keeps the masquerade from changing the source. This route of node-c needs a loose filter there.
		to := s.b.IP(fixture.IPv4)
		route := fmt.Sprintf("%s dev %s src %s table 46", to, s.c.Tunnel, s.c.IP(fixture.IPv4))
		must(s.c.Run(ctx, `ip route add $1; ip rule add dport "$2" table 46; echo 2 >/proc/sys/net/ipv4/conf/eth0/rp_filter
			nft "add table ip t46; add chain ip t46 out { type filter hook output priority raw; udp dport $2 notrack; }"`,
			route, fmt.Sprint(fixture.EchoPort)))
		DeferCleanup(s.c.Run, "ip rule del table 46; ip route flush table 46; nft delete table ip t46; echo 1 >/proc/sys/net/ipv4/conf/eth0/rp_filter")
		tunnelled := countVXLAN(ctx, s.b, "")
		Expect(traffic.Between(s.c.Netns, fixture.IPs{to}).Works(ctx)).To(ConsistOf(s.c.IP(fixture.IPv4)))
		Expect(tunnelled()).To(BeNumerically(">", 0))
		// Only the specs of CrossSubnet need a loose filter on the underlay.
		Expect(s.b.Run(ctx, "cat /proc/sys/net/ipv4/conf/eth0/rp_filter")).To(Equal("1\n"))
	})
})

var _ = DescribeTableSubtree("a cluster with kube-proxy on nftables and only",
	func(f fixture.Family, table string) {
		s := withEveryPath(setup{families: []fixture.Family{f}, proxy: []string{"--proxy-mode=nftables"}})

		It("has no link, address or table for the other family (case T56)", func(ctx SpecContext) {
			Expect(s.c.Run(ctx, "ip -brief link show type vxlan | cut -d' ' -f1")).To(Equal(s.c.Tunnel + "\n"))
			Expect(s.c.TunnelIPs()).To(ConsistOf(Satisfy(podRanges[f].Contains)))
			Expect(s.c.Run(ctx, "nft list tables")).To(Equal(table + "\n"))
		})
	},
	Entry("IPv4", Ordered, fixture.IPv4, "table ip allod"),
	Entry("IPv6", Ordered, fixture.IPv6, "table ip6 allod"),
)

// countVXLAN counts the VXLAN packets from and to a node that also meet a condition of nft, until
// the end of the spec. The counter comes after connection tracking and before source NAT.
func countVXLAN(ctx context.Context, n *lab.Node, condition string) (read func() int) {
	GinkgoHelper()
	table := "inet count_" + fixture.Digest(condition)[:8]
	must(n.Run(ctx, `echo "$1" | nft -f -`, fmt.Sprintf(`table %s {
		counter seen {}
		chain in { type filter hook input priority 0; udp dport 4789 %[2]s counter name seen; }
		chain out { type filter hook output priority 0; udp dport 4789 %[2]s counter name seen; }
	}`, table, condition)))
	DeferCleanup(n.Run, "nft delete table "+table)
	return func() int {
		GinkgoHelper()
		return must(n.Counter(ctx, table+" seen"))
	}
}
