// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kernel

import (
	"context"
	"fmt"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/internal/fixtures/tunneltest"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/machine"
	"github.com/allod/allod/tunnel"
	"github.com/allod/allod/tunnel/kernel"
)

// driftNames are the variables of the scripts below: the link, and the objects for node 1.
const driftNames = `
L=allod-vxlan MAC=%s
GW6=$(ip -6 route show fd00:64::100/122 | cut -d' ' -f3)
R4="10.64.1.0/26 metric 2048 proto 108" VIA4="via 192.0.2.12 dev $L onlink"
R6="fd00:64::100/122 metric 2048 proto 108" VIA6="via $GW6 dev $L"
remake() { ip link del $L; ip link add $L up type "$@"; }
edit() { rules=$(nft list table $1 allod | sed "$2"); nft delete table $1 allod; echo "$rules" | nft -f -; }
`

var _ = DescribeTable("one resync repairs, and the next writes nothing:",
	func(script string) {
		m := machine.Lone(docker)
		m.Resync()
		Expect(m.ExpectRepair(m.Snapshot(), fmt.Sprintf(driftNames, m.Cluster.Endpoints[1].MAC)+script)).To(BeTrue(), "counts as a repair")
	},
	Entry("link deleted (case T1)", `ip link del $L`),
	Entry("link down (case T6)", `ip link set $L down`),
	Entry("link down and up (case T5)", `ip link set $L down; ip link set $L up`),
	Entry("link renamed", `ip link set $L down; ip link set $L name other`),
	Entry("link MAC (case T7)", `ip link set $L address 02:00:00:00:00:07`),
	Entry("link MTU", `ip link set $L mtu 1400`),
	Entry("link MTU too small for IPv6", `ip link set $L mtu 1000`),
	Entry("link without ARP", `ip link set $L arp off`),
	Entry("link in a bridge", `ip link add br0 type bridge; ip link set $L master br0`),
	Entry("link local address", `ip link set $L type vxlan local 192.0.2.99`),
	Entry("link learning", `ip link set $L type vxlan learning`),
	Entry("link TTL", `ip link set $L type vxlan ttl 1`),
	Entry("link TOS", `ip link set $L type vxlan tos 0x10`),
	Entry("link default remote", `ip link set $L type vxlan remote 192.0.2.99`),
	Entry("link bound to an interface", `ip link set $L type vxlan dev eth0`),
	Entry("link checksum offload", `ethtool -K $L tx off`),
	Entry("link VNI", `remake vxlan id 7 dstport 4789 local 192.0.2.11`),
	Entry("link port", `remake vxlan id 4097 dstport 8472 local 192.0.2.11`),
	Entry("link of another kind", `remake bridge`),
	Entry("link of the other family (case T71)", `ip link add $L-v6 type vxlan id 4097 dstport 4789 local 2001:db8:1::11; ip address add 10.64.0.2/32 dev $L-v6`),

	Entry("IPv4 address deleted", `ip address del 10.64.0.2/32 dev $L`),
	Entry("IPv6 address deleted", `ip address del fd00:64::2/128 dev $L`),
	Entry("more addresses (cases T12, T13)", `ip address add 10.64.0.9/32 dev $L; ip address add 169.254.1.1/16 dev $L; ip address add fd00:9::1/64 dev $L`),
	Entry("address twice", `ip address add 10.64.0.2/24 dev $L`),
	Entry("address length", `ip address flush dev $L scope global; ip address add 10.64.0.2/24 dev $L; ip address add fd00:64::2/64 dev $L`),
	Entry("address scope", `ip -4 address flush dev $L; ip address add 10.64.0.2/32 dev $L scope host`),
	Entry("address peer", `ip -4 address flush dev $L; ip address add 10.64.0.2 peer 10.9.9.0/24 dev $L`),
	Entry("address lifetime", `for a in 10.64.0.2/32 fd00:64::2/128; do ip address change $a dev $L valid_lft 900 preferred_lft 900; done`),

	Entry("FDB entry deleted", `bridge fdb del $MAC dev $L`),
	Entry("FDB destination (case T8)", `bridge fdb replace $MAC dev $L dst 192.0.2.99`),
	Entry("FDB port", `bridge fdb replace $MAC dev $L dst 192.0.2.12 port 1`),
	Entry("FDB VNI", `bridge fdb replace $MAC dev $L dst 192.0.2.12 vni 1`),
	Entry("FDB interface", `bridge fdb replace $MAC dev $L dst 192.0.2.12 via cable`),
	Entry("FDB entry that ages", `bridge fdb replace $MAC dev $L dst 192.0.2.12 dynamic`),
	Entry("FDB twins (case T9)", `bridge fdb add 02:00:00:00:00:09 dev $L dst 192.0.2.12 port 9; for n in 12 13; do bridge fdb append 00:00:00:00:00:00 dev $L dst 192.0.2.$n; done`),

	Entry("neighbours deleted", `ip neighbour flush dev $L nud permanent`),
	Entry("neighbour MAC", `for a in 192.0.2.12 $GW6; do ip neighbour replace $a dev $L lladdr 02:00:00:00:00:07; done`),
	Entry("neighbour that ages", `for a in 192.0.2.12 $GW6; do ip neighbour replace $a dev $L lladdr $MAC nud stale; done`),
	Entry("more neighbours", `for a in 192.0.2.99 fe80::99; do ip neighbour add $a dev $L lladdr $MAC; done`),

	Entry("IPv4 routes deleted (cases T2, T61)", `ip route flush proto 108`),
	Entry("IPv6 routes deleted (case T70)", `ip -6 route flush proto 108`),
	Entry("route gateway", `ip route replace $R4 via 192.0.2.13 dev $L onlink src 10.64.0.2 mtu 1450; ip route replace $R6 via fe80::9 dev $L src fd00:64::2 mtu 1450`),
	Entry("route link", `ip route replace $R4 via 192.0.2.12 dev eth0 src 10.64.0.2 mtu 1450; ip route replace $R6 via $GW6 dev eth0 src fd00:64::2 mtu 1450`),
	Entry("route source", `ip route replace $R4 $VIA4 mtu 1450; ip route replace $R6 $VIA6 mtu 1450`),
	Entry("route MTU", `ip route replace $R4 $VIA4 src 10.64.0.2 mtu 1300; ip route replace $R6 $VIA6 src fd00:64::2 mtu lock 1450`),
	Entry("route hop limit", `ip route replace $R4 $VIA4 src 10.64.0.2 mtu 1450 hoplimit 1`),
	Entry("route scope", `ip route replace $R4 dev $L; ip route replace $R6 dev $L`),
	Entry("route type", `ip route replace blackhole $R4; ip route replace unreachable $R6`),
	Entry("route metric", `ip route del $R4; ip route add $R4 $VIA4 metric 5; ip route del $R6; ip route add $R6 $VIA6 metric 5`),
	Entry("route protocol", `ip route replace $R4 $VIA4 proto static; ip route replace $R6 $VIA6 proto static`),
	Entry("route TOS", `ip route add $R4 tos 0x10 $VIA4`),
	Entry("route with a second path", `ip route prepend $R4 via 192.0.2.13 dev $L onlink; ip route append $R6 via fe80::9 dev $L`),
	Entry("routes of a node that left (case T11)", `ip route add 10.64.9.0/26 proto 108 dev $L; ip route add fd00:64::900/122 proto 108 $VIA6; ip route add default proto 108 $VIA4`),
	Entry("blackhole type", `for b in 10.64.0.0/26 fd00:64::/122; do ip route replace prohibit $b proto 108 metric 4294967295; done`),
	Entry("blackhole protocol", `for b in 10.64.0.0/26 fd00:64::/122; do ip route replace blackhole $b metric 4294967295; done`),
	Entry("blackholes of former blocks (case T29)", `for b in 10.9.0.0/26 fd00:9::/122; do ip route add blackhole $b proto 108 metric 4294967295; done`),

	Entry("table deleted", `nft delete table ip allod`),
	Entry("table flushed", `nft flush table ip6 allod`),
	Entry("table dormant", `nft add table ip allod '{ flags dormant; }'`),
	Entry("chain deleted", `nft delete chain ip allod output`),
	Entry("another chain", `nft add chain ip allod more '{ type filter hook forward priority 0; policy drop; }'`),
	Entry("chain policy", `nft add chain ip allod output '{ policy drop; }'`),
	Entry("chain priority", `edit ip6 's/priority [^;]*/priority 90/'`),
	Entry("another rule", `nft insert rule ip allod postrouting accept`),
	Entry("rule edited", `edit ip 's/ fully-random//'`),
	Entry("FORWARD chain flushed", `iptables-nft -F FORWARD; ip6tables-nft -F FORWARD`),
	Entry("FORWARD rule edited", `iptables-nft -R FORWARD 1 -s 10.9.0.0/16 -m comment --comment 'allod: pod network' -j ACCEPT`),

	Entry("rp_filter (case T45)", `echo 1 >/proc/sys/net/ipv4/conf/$L/rp_filter`),
	Entry("IPv4 forwarding", `echo 0 >/proc/sys/net/ipv4/ip_forward`),
	Entry("forwarding of the link", `echo 0 >/proc/sys/net/ipv4/conf/$L/forwarding`),
	Entry("IPv6 forwarding", `echo 0 >/proc/sys/net/ipv6/conf/all/forwarding`),
	Entry("accept_ra", `echo 2 >/proc/sys/net/ipv6/conf/$L/accept_ra`),
	Entry("IPv6 disabled", `echo 1 >/proc/sys/net/ipv6/conf/$L/disable_ipv6`),
)

// directNames are the variables for the direct routes to node 1.
const directNames = `
R4="10.64.1.0/26 metric 2048 proto 108" VIA4="via 192.0.2.12 dev eth0"
R6="fd00:64::100/122 metric 2048 proto 108" VIA6="via 2001:db8:1::12 dev eth0"
both() { ip route replace $R4 $VIA4 "$@"; ip route replace $R6 $VIA6 "$@"; }
`

var _ = DescribeTable("one resync repairs direct routes, and the next writes nothing:",
	func(script string) {
		m := machine.Lone("").In(tunneltest.CrossSubnet)
		m.Resync()
		Expect(m.ExpectRepair(m.Snapshot(), directNames+script)).To(BeTrue(), "counts as a repair")
	},
	Entry("deleted", `ip route del $R4 $VIA4; ip route del $R6 $VIA6`),
	Entry("interface down and up (case T2)", `ip link set eth0 down; ip link set eth0 up; ip address replace 2001:db8:1::11/64 dev eth0 nodad`),
	Entry("interface made anew (case T1)", "ip link del eth0\n"+machine.PlugIn),
	Entry("gateway", `ip route replace $R4 via 192.0.2.13; ip route replace $R6 via 2001:db8:1::13`),
	Entry("no gateway", `ip route replace $R4 dev eth0; ip route replace $R6 dev eth0`),
	Entry("another interface", `ip route replace $R4 via 192.0.2.12 dev cable onlink`),
	Entry("through the tunnel", `ip route replace $R4 via 192.0.2.12 dev allod-vxlan onlink`),
	Entry("source", `ip route replace $R4 $VIA4 src 10.64.0.2; ip route replace $R6 $VIA6 src fd00:64::2`),
	Entry("MTU", `both mtu 1300`),
	Entry("protocol", `both proto static`),
	Entry("a second path", `ip route prepend $R4 via 192.0.2.13; ip route append $R6 via 2001:db8:1::13`),
	Entry("of a node that left (case T11)", `ip route add 10.64.9.0/26 proto 108 $VIA4; ip route add fd00:64::900/122 proto 108 $VIA6`),
)

var _ = It("the watch of links goes on after it has lost events (case T63)", func(ctx context.Context) {
	m := machine.Lone("")
	m.Resync()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	events, ended := make(chan kernel.Event), make(chan error, 1)
	go func() {
		ended <- m.Do(func() error {
			return kernel.Watch(ctx, func(e kernel.Event) {
				select {
				case events <- e:
				case <-ctx.Done():
				}
			})
		})
	}()
	flap := func() chan kernel.Event {
		m.Sh("ip link set allod-vxlan down; ip link set allod-vxlan up")
		return events
	}
	Eventually(flap, fixture.Patience).Should(Receive(HaveField("Link", tunnel.VXLANLink)))
	m.Sh("seq 2000 9000 | sed 's/^/link set cable mtu /' | ip -batch -") // nobody receives meanwhile
	Eventually(events, fixture.Patience).Should(Receive(BeZero()))
	Eventually(events, fixture.Patience).Should(Receive(HaveField("Link", "cable")))
	stop()
	Expect(<-ended).To(Succeed())
})

var _ = It("the watch tells of routes that another protocol has replaced, and of no new ones", func(ctx context.Context) {
	m := machine.Lone("")
	m.Resync()
	events := make(chan kernel.Event, 1000)
	go func() { _ = m.Do(func() error { return kernel.Watch(ctx, func(e kernel.Event) { events <- e }) }) }()
	mtu := 2000
	changeCable := func() chan kernel.Event {
		mtu++
		m.Sh(fmt.Sprint("ip link set cable mtu ", mtu))
		return events
	}
	Eventually(changeCable, fixture.Patience).Should(Receive(HaveField("Link", "cable")))

	m.Sh(fmt.Sprintf(driftNames, m.Cluster.Endpoints[1].MAC) + `
ip route add 10.9.0.0/26 dev eth0; ip route replace 10.9.1.0/26 dev eth0; ip route replace $R4 $VIA4
ip route replace $R4 $VIA4 proto static; ip route replace $R6 $VIA6 proto static`)
	var replaced []string
	Eventually(func() []string {
		for len(events) > 0 {
			if e := <-events; e.Replaced.IsValid() {
				replaced = append(replaced, e.Replaced.String())
			}
		}
		return replaced
	}, fixture.Patience).Should(Equal([]string{"10.64.1.0/26", "fd00:64::100/122"}))
})
