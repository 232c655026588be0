// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kernel

import (
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/internal/fixtures/tunneltest"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/machine"
	"github.com/allod/allod/test/fixture/traffic"
	"github.com/allod/allod/tunnel"
)

// forBothFamilies defines the command "both", which calls a variant of iptables and of ip6tables.
func forBothFamilies(variant string) string {
	return `both() { iptables-` + variant + ` -w "$@"; ip6tables-` + variant + ` -w "$@"; }` + "\n"
}

// proxyRules are the rules of kube-proxy in FORWARD.
const proxyRules = `
both -N KUBE-FORWARD
both -A KUBE-FORWARD -m comment --comment 'kubernetes forwarding rules' -m mark --mark 0x4000/0x4000 -j ACCEPT
both -I FORWARD -m comment --comment 'kubernetes forwarding rules' -j KUBE-FORWARD
`

// nativeChain returns a script that makes a forward chain with nft.
func nativeChain(content string) string {
	return "nft 'table inet filter { chain forward { type filter hook forward priority 0; " + content + " }; }'"
}

// foreignChain returns a script that makes a forward chain with an unusual name.
func foreignChain(family, content string) string {
	return "nft 'table " + family + " corp { chain fw { type filter hook forward priority 0; " + content + " }; }'\n"
}

// manyChains makes as many chains as kube-proxy has in a large cluster.
const manyChains = "nft add table ip proxy; for i in $(seq 21); do seq -f \"add chain ip proxy c$i-%g\" 100 | nft -f -; done\n"

// foreignBridge is a script that makes the bridge of libvirt.
const foreignBridge = "ip link add virbr0 up type bridge; ip address add 192.168.122.1/24 dev virbr0\n"

var _ = Describe("a final rule in FORWARD (case T62)", func() {
	expectCommandsWork := func(ctx SpecContext, setup string) {
		s := newNATSite(ctx)
		s.node.Sh(setup)
		s.node.Resync()
		Expect(traffic.UDPFlow(s.node.Pod.Netns, s.Machines[1].Pod.IP(fixture.IPv4))()).To(BeFalse())
		problems := s.node.Plan().Endpoint.Problems
		Expect(problems).To(ConsistOf(HaveField("Reason", tunnel.ForwardingBlocked)))
		_, commands, _ := strings.Cut(problems[0].Message, ": ")
		s.node.Sh(commands)
		s.node.Resync()
		Expect(s.node.Plan().Endpoint.Problems).To(BeEmpty())
		s.toOutside().Works(ctx)
		traffic.Between(s.Machines[1].Pod.Netns, s.node.Pod.IPs).Works(ctx)
	}
	reasonsAfter := func(setup string) (reasons []tunnel.Reason) {
		for _, p := range machine.Lone(setup).Plan().Endpoint.Problems {
			reasons = append(reasons, p.Reason)
		}
		return reasons
	}

	for _, variant := range []string{"nft", "legacy"} {
		DescribeTable("of iptables-"+variant+" gets commands that let pods through:",
			func(ctx SpecContext, setup string) { expectCommandsWork(ctx, forBothFamilies(variant)+setup) },
			Entry("REJECT behind kube-proxy", "both -A FORWARD -m state --state RELATED,ESTABLISHED -j ACCEPT; both -A FORWARD -j REJECT"+proxyRules),
			Entry("DROP before the policy", "both -P FORWARD DROP; both -A FORWARD -m comment --comment last -j DROP; both -A FORWARD -j ACCEPT"),
			Entry("REJECT of new connections", "both -A FORWARD -m conntrack --ctstate NEW,INVALID -j REJECT"),
			Entry("DROP of all but known connections", "both -A FORWARD -m conntrack ! --ctstate RELATED,ESTABLISHED -j DROP"),
			Entry("REJECT with a comment about Kubernetes", "both -A FORWARD -m comment --comment 'kubernetes nodes do not route' -j REJECT"),
			Entry("a goto that ends at the policy", "both -P FORWARD DROP; both -N LAST; both -A FORWARD -g LAST"),
			Entry("DROP in the table mangle", "both -t mangle -A FORWARD -j DROP"),
			Entry("the policy of the table mangle", "both -t mangle -P FORWARD DROP"),
			Entry("DROP in another chain", "both -N LAST; both -A LAST -m limit --limit 1/s; both -A LAST -j DROP; both -A FORWARD -j LAST"),
		)

		DescribeTable("of iptables-"+variant+" is judged by the rules before it:",
			func(rules string, want ...tunnel.Reason) {
				Expect(reasonsAfter(strings.ReplaceAll("V -N OWN; "+rules, "V ", "iptables-"+variant+" -w "))).To(ConsistOf(want))
			},
			Entry("it has conditions", "V -A FORWARD -p tcp -j DROP; V -A FORWARD -i eth1 -j DROP; V -A FORWARD ! -s 10.0.0.0/8 -d 192.0.2.0/24 -j REJECT"),
			Entry("all is accepted", "V -A OWN -j ACCEPT; V -A FORWARD -j OWN; V -A FORWARD -j DROP"),
			Entry("new connections are accepted", "V -A FORWARD -m state --state NEW,RELATED,ESTABLISHED -j ACCEPT; V -A FORWARD -j DROP"),
			Entry("it is for invalid packets", "V -A FORWARD -m conntrack --ctstate INVALID -j DROP"),
			Entry("only known connections of the pool are accepted", "V -A FORWARD -d 10.0.0.0/8 -m state --state ESTABLISHED -j ACCEPT; V -A FORWARD -j DROP", tunnel.ForwardingBlocked),
			Entry("a goto leaves before it", "V -A OWN -p tcp -j DROP; V -A FORWARD -g OWN; V -A FORWARD -j DROP"),
			Entry("all is accepted before the policy", "V -P FORWARD DROP; V -A FORWARD -j ACCEPT"),
			Entry("the pool is accepted before the policy", "V -P FORWARD DROP; V -A FORWARD -s 10.0.0.0/8 -j ACCEPT; V -A FORWARD -d 10.64.0.0/10 -j ACCEPT"),
			Entry("a chain returns before it", "V -A OWN -j RETURN; V -A OWN -j DROP; V -A FORWARD -j OWN"),
			Entry("wider ranges are accepted", "V -A OWN -s 10.0.0.0/8 -j ACCEPT; V -A FORWARD -j OWN; V -A FORWARD -d 10.0.0.0/9 -j ACCEPT; V -A FORWARD -j DROP"),
			Entry("another range is accepted", "V -A FORWARD -s 172.16.0.0/12 -j ACCEPT; V -A FORWARD -j DROP", tunnel.ForwardingBlocked),
			Entry("a part of the pool is accepted", "V -A FORWARD -s 10.64.0.0/16 -j ACCEPT; V -A FORWARD -d 10.64.0.0/16 -j ACCEPT; V -A FORWARD -j DROP", tunnel.HostFirewall),
			Entry("interfaces are accepted", "V -A FORWARD -i veth+ -j ACCEPT; V -A FORWARD -j DROP", tunnel.HostFirewall),
			Entry("Docker's bridges are accepted", "V -A FORWARD -i docker0 ! -o docker0 -j ACCEPT; V -A FORWARD -o br-+ -j ACCEPT; V -A FORWARD -j DROP", tunnel.ForwardingBlocked),
			Entry("all but Docker's bridge is accepted", "V -A FORWARD ! -i docker0 -j ACCEPT; V -A FORWARD -j DROP", tunnel.HostFirewall),
			Entry("it is for Docker's bridge", "V -A FORWARD -o docker0 -j DROP"),
			Entry("all but one range is accepted", "V -A FORWARD ! -s 172.16.0.0/12 -j ACCEPT; V -A FORWARD -j DROP", tunnel.HostFirewall),
		)
	}

	DescribeTable("of nft gets commands that let pods through:", expectCommandsWork,
		Entry("reject", nativeChain("ct state { established, related } accept; counter reject;")),
		Entry("a map of verdicts", nativeChain("ct state vmap { established : accept, new : drop };")),
		Entry("a map that jumps", "nft 'table inet filter { chain last { drop; }; }'; "+nativeChain("ct state vmap { established : accept, new : jump last };")),
		Entry("drop of new connections", nativeChain("ct state new drop;")),
		Entry("drop of all but known connections", nativeChain("ct state != { established, related } drop;")),
		Entry("the policy", nativeChain("policy drop; ct state vmap { established : accept, invalid : drop };")),
	)

	DescribeTable("of nft is no problem after", func(rules string) { Expect(reasonsAfter(nativeChain(rules))).To(BeEmpty()) },
		Entry("a list of states", "policy drop; ct state new,established,related accept;"),
		Entry("a map of verdicts", "policy drop; ct state vmap { established : accept, new : accept };"),
		Entry("a set of states", "ct state { new, established } accept; reject;"),
		Entry("all but invalid packets", "policy drop; ct state != invalid accept;"),
	)

	DescribeTable("of an nft chain with any name gets commands that let pods through:", expectCommandsWork,
		Entry("the policy", foreignChain("inet", "policy drop;")),
		Entry("the policy behind Docker's bridge", foreignChain("inet", "policy drop; ct state established,related accept; iifname docker0 accept;")),
		Entry("a rule in each family", foreignChain("ip", "ct state established accept; drop;")+foreignChain("ip6", "drop;")),
	)

	DescribeTable("of an nft chain with any name is reported only if it is certain:",
		func(setup string, want ...tunnel.Reason) { Expect(reasonsAfter(setup)).To(ConsistOf(want)) },
		Entry("another range is accepted", foreignChain("inet", "policy drop; ip saddr 172.16.0.0/12 accept;"), tunnel.ForwardingBlocked),
		Entry("the policy accepts", foreignChain("inet", "tcp dport 25 drop;")),
		Entry("an interface is accepted", foreignChain("inet", "policy drop; iifname eth7 accept;")),
		Entry("a foreign bridge is accepted", foreignBridge+foreignChain("inet", `policy drop; iifname "virbr*" accept; oifname lo accept;`), tunnel.ForwardingBlocked),
		Entry("the bridge has a route into the pool", foreignBridge+"ip route add 10.64.9.0/24 dev virbr0\n"+foreignChain("ip", `policy drop; iifname "virbr*" accept;`)),
		Entry("the bridge has a default route", foreignBridge+"ip route add default via 192.168.122.2 metric 999\n"+foreignChain("ip", "policy drop; oifname virbr0 accept;")),
		Entry("all but a foreign bridge is accepted", foreignChain("inet", "policy drop; iifname != docker0 accept;")),
		Entry("a wildcard can match a veth", foreignChain("inet", `policy drop; iifname "v*" accept;`)),
		Entry("a part of the pool is accepted", foreignChain("ip", "policy drop; ip saddr 10.64.0.0/24 accept;")),
		Entry("an unknown expression accepts", foreignChain("inet", "policy drop; meta nfproto ipv4 rt mtu 1450 accept; meta nfproto ipv6 accept;")),
		Entry("an unknown expression drops", foreignChain("inet", "ct state new rt mtu != 1450 drop;")),
		Entry("the table is dormant", foreignChain("inet", "policy drop;")+"nft 'add table inet corp { flags dormant; }'"),
		Entry("the hook is another", "nft 'table inet corp { chain forward { type filter hook input priority 0; policy drop; }; }'"),
		Entry("inet is searched beside many chains", manyChains+foreignChain("inet", "policy drop;"), tunnel.ForwardingBlocked),
		Entry("many chains are not listed", manyChains+foreignChain("ip", "policy drop;")),
		Entry("the usual name is found among many chains", manyChains+strings.Replace(nativeChain("policy drop;"), "inet", "ip", 1), tunnel.ForwardingBlocked),
	)

	It("stays behind Allod's own rules when a pool is added", func() {
		m := machine.Lone(docker)
		m.Resync()
		m.Sh("iptables-nft -A FORWARD -j REJECT")
		m.Cluster.Pools = append(m.Cluster.Pools, tunneltest.Pool("more", "10.200.0.0/16"))
		m.Resync()
		Expect(m.Plan().Endpoint.Problems).To(BeEmpty())
	})
})
