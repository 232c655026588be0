// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kernel

import (
	"context"
	"net/netip"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/internal/fixtures/tunneltest"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/machine"
	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/fixture/traffic"
	"github.com/allod/allod/tunnel"
	"github.com/allod/allod/tunnel/kernel"
)

// natSite is two nodes with a pod each, and an echo outside. The underlay has no route to pods.
type natSite struct {
	*machine.Site
	node    *machine.Machine
	outside fixture.Station
}

func newNATSite(ctx context.Context) natSite {
	GinkgoHelper()
	site := machine.NewSite(ctx, tunneltest.VXLAN, 2)
	s := natSite{site, site.Machines[0], site.Underlay.Outside}
	DeferCleanup(suite.Must(s.outside.Echo(s.outside.IPs...)))
	s.toOutside().Works(ctx)
	return s
}

func (s natSite) toOutside() traffic.Path { return traffic.Between(s.node.Pod.Netns, s.outside.IPs) }

// countLeaks counts the packets on the underlay whose source is the address of the pod.
func (s natSite) countLeaks(ctx context.Context, f fixture.Family) func(context.Context) (int, error) {
	match := map[fixture.Family]string{fixture.IPv4: "ip saddr ", fixture.IPv6: "ip6 saddr "}[f]
	return suite.Must(s.Underlay.Count(ctx, match+s.node.Pod.IP(f).String()))
}

func (s natSite) deleteUntranslatedFlows() (deleted int) {
	GinkgoHelper()
	for _, t := range s.node.Plan().Tables {
		deleted += machine.Inside(s.node, func() (int, error) { return s.node.Kernel.DeleteUntranslatedFlows(t) })
	}
	return deleted
}

// sendLateFIN sends a FIN of a connection that the node has forgotten, which is invalid for conntrack.
func sendLateFIN(from *fixture.Netns, to netip.Addr) {
	GinkgoHelper()
	const finAck = 0x11
	header := [20]byte{0: 0x80, 3: 80, 12: 5 << 4, 13: finAck}
	suite.Must(traffic.Dial(from, map[bool]string{true: "ip4:6", false: "ip6:6"}[to.Is4()], to.String()).Write(header[:]))
}

// reloadFirewall is the start of a host's firewall. Its rule keeps connection tracking on.
const reloadFirewall = `nft 'flush ruleset; table inet host { chain in { type filter hook input priority 0; ct state established accept; }; }'`

var _ = DescribeTableSubtree("NAT", func(f fixture.Family) {
	var s natSite
	BeforeEach(func(ctx SpecContext) { s = newNATSite(ctx) })

	It("lets no invalid or untracked packet leave with a pod's address, except towards natExcept", func(ctx SpecContext) {
		leaks := s.countLeaks(ctx, f)
		s.node.Sh(`nft 'table inet host { chain raw { type filter hook prerouting priority raw; udp dport 53 notrack; }; }'`)
		send := func() {
			sendLateFIN(s.node.Pod.Netns, s.outside.IP(f))
			suite.Must(traffic.Dial(s.node.Pod.Netns, "udp", netip.AddrPortFrom(s.outside.IP(f), 53).String()).Write([]byte("query")))
		}
		send()
		s.toOutside().Works(ctx) // these packets come after the others
		Expect(leaks(ctx)).To(BeZero())

		s.Config.NATExcept = "198.51.100.0/24,2001:db8:2::/64"
		s.node.Update()
		send()
		traffic.UDPFlow(s.node.Pod.Netns, s.outside.IP(f))()
		Eventually(ctx, leaks, fixture.Patience).Should(Equal(3))
	})

	It("passes invalid packets between pods, and answers to a client of the pod's address", func(ctx SpecContext) {
		peer := s.Machines[1]
		peer.Sh(`nft 'table inet host { counter fins {}; chain seen { type filter hook postrouting priority 200; oifname veth tcp dport 80 ct state invalid counter name fins; }; }'`)
		sendLateFIN(s.node.Pod.Netns, peer.Pod.IP(f))
		Eventually(ctx, peer.Counter, fixture.Patience).WithArguments("inet host fins").Should(Equal(1))

		// The client is a neighbour of the node with a route of its own, and no part of the cluster.
		Expect(s.Underlay.CarryPods(ctx, true)).To(Succeed())
		client := suite.Must(s.Underlay.Join(ctx, machine.New(2).Netns))
		suite.Must(client.Run(ctx, `ip route add "$1" via "$2"`, s.node.Pod.IP(f).String(), fixture.IPs(s.node.Node.Host.Addrs.All()).IP(f).String()))
		Expect(traffic.Between(client.Netns, fixture.IPs{s.node.Pod.IP(f)}).Carries(ctx, 1400)).To(ConsistOf(client.IP(f)))
		Expect(s.deleteUntranslatedFlows()).To(BeZero())
	})

	It("returns to the flows that began while the rules were missing, and only to these", func(ctx SpecContext) {
		own, remote := fixture.IPs(s.node.Node.Host.Addrs.All()).IP(f), s.Machines[1].Pod.IP(f)
		DeferCleanup(suite.Must(s.node.Echo(own)))
		pod := s.node.Pod.Netns
		for _, to := range []netip.Addr{s.outside.IP(f), remote, own} {
			Eventually(traffic.UDPFlow(pod, to), fixture.Patience).Should(BeTrue())
		}

		s.node.Sh(reloadFirewall)
		// This is what kube-proxy does for a Service. The host has chosen its source for the Service's address.
		s.node.Sh(`nft "table $1 proxy { chain out { type nat hook output priority -100; $1 daddr $2 dnat to $3; }; }"`,
			map[fixture.Family]string{fixture.IPv4: "ip", fixture.IPv6: "ip6"}[f], s.outside.IP(f).String(), remote.String())
		fromPod, fromHost := traffic.UDPFlow(pod, s.outside.IP(f)), traffic.UDPFlow(s.node.Netns, s.outside.IP(f))
		Expect(fromPod()).To(BeFalse())
		Expect(fromHost()).To(BeFalse())

		s.node.Resync()
		leaks, tables := s.countLeaks(ctx, f), s.node.Plan().Tables
		Expect(fromPod()).To(BeFalse())
		Expect(machine.Inside(s.node, func() (uint64, error) { return kernel.CountStuckPackets(tables), nil })).To(BeEquivalentTo(1))
		Expect(s.deleteUntranslatedFlows()).To(Equal(2))
		Eventually(fromPod, fixture.Patience).Should(BeTrue())
		Eventually(fromHost, fixture.Patience).Should(BeTrue())
		Expect(leaks(ctx)).To(BeZero())
	})
},
	Entry("of IPv4", fixture.IPv4),
	Entry("of IPv6", fixture.IPv6),
)

var _ = It("NAT lets a pod on a bridge answer a neighbour solicitation from a link-local address", func(ctx SpecContext) {
	node, pod, neighbour := machine.Lone("ip link add cni0 up type bridge nf_call_ip6tables 1 mcast_snooping 0"), machine.New(1), machine.New(2)
	node.Resync()
	for port, m := range map[string]*machine.Machine{"port1": pod, "port2": neighbour} {
		Expect(fixture.Cable(node.Netns, port, m.Netns, "eth0")).To(Succeed())
		node.Sh(`ip link set "$1" master cni0`, port)
	}
	pod.Sh("ip address add fd00:64::9/122 dev eth0 nodad")
	neighbour.Sh("ip address add fe80::10/64 dev eth0 nodad; ip route add fd00:64::9 dev eth0")
	send := traffic.UDPFlow(neighbour.Netns, netip.MustParseAddr("fd00:64::9"))
	Eventually(ctx, func() string {
		send()
		return neighbour.Sh("ip neighbour show fd00:64::9")
	}, fixture.Patience).Should(ContainSubstring("REACHABLE"))
})

var _ = It("the watch of nftables notices changes of Allod's rules and of FORWARD, and no others", func() {
	m := machine.Lone("")
	hasChanged := func() bool {
		// Like the agent, the watch compares with the plan and the host of the last pass.
		return machine.Inside(m, func() (bool, error) {
			return m.Kernel.HaveRulesChanged(tunnel.Plan(*m.Cluster, m.Node).State, m.Node.Host), nil
		})
	}
	for _, change := range []string{"nft flush ruleset", "nft flush chain ip6 allod after-nat", docker, "iptables-nft -F", "iptables-nft -I FORWARD -j DROP"} {
		m.Resync()
		Expect(hasChanged()).To(BeFalse(), "after Allod's own writes")
		m.Sh("iptables-nft -t nat -A OUTPUT -p tcp; iptables-nft -A INPUT -p tcp; nft add table ip kube-proxy")
		Expect(hasChanged()).To(BeFalse(), "after foreign writes")
		m.Sh(change)
		Expect(hasChanged()).To(BeTrue(), change)
		Expect(hasChanged()).To(BeFalse(), "without another write")
	}
})
