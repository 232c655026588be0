// SPDX-License-Identifier: Apache-2.0

//go:build integration

package devices

import (
	"fmt"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/internal/fixtures/tunneltest"
	"github.com/allod/allod/test/fixture/machine"
)

// repairs returns the body of a table of scripts. names has the variables of the scripts. The entries
// share one machine, because each entry ends with the snapshot from the start.
func repairs(mode tunneltest.Mode, families int, names string) func(script string) {
	var m *machine.Machine
	var before []string
	BeforeAll(func() {
		m = machine.Lone("").In(mode)
		m.Cluster.Pools = m.Cluster.Pools[:families]
		m.Resync()
		before = m.Snapshot()
	})
	return func(script string) {
		counted := m.ExpectRepair(before, `remake() { ip link del $L; ip link add $L "$@"; }; `+names+"\n"+script)
		Expect(counted).To(Equal(!strings.Contains(script, "endpoint")), "counts as a repair; an endpoint does not, as WireGuard itself moves it")
	}
}

var _ = Describe("one resync repairs IPIP, and the next writes nothing:", Ordered, func() {
	DescribeTable("", repairs(tunneltest.IPIP, 1, `L=allod-ipip R="10.64.1.0/26 metric 2048 proto 108 src 10.64.0.61 mtu 1450"`),
		Entry("link deleted", `ip link del $L`),
		Entry("link down", `ip link set $L down`),
		Entry("link of another kind", `remake up type wireguard`),
		Entry("link MTU", `ip link set $L mtu 1400`),
		Entry("link with ARP", `ip link set $L arp on`),
		Entry("link local address", `ip link set $L type ipip local 192.0.2.99`),
		Entry("link remote address", `remake up type ipip local 192.0.2.11 remote 192.0.2.99 nopmtudisc`),
		Entry("link TTL", `ip link set $L type ipip ttl 1 pmtudisc`),
		Entry("link TOS", `ip link set $L type ipip tos 0x10`),
		Entry("link bound to an interface", `ip link set $L type ipip dev cable`),
		Entry("link that takes its ends from routes", `remake up type ipip external`),
		Entry("link for MPLS", `remake up type ipip local 192.0.2.11 nopmtudisc mode mplsip`),
		Entry("address replaced", `ip address del 10.64.0.61/32 dev $L; ip address add 10.64.0.9/24 dev $L`),
		Entry("route gateway", `ip route replace $R via 192.0.2.13 dev $L onlink`),
		Entry("route without a gateway", `ip route replace $R dev $L`),
		Entry("rp_filter", `echo 1 >/proc/sys/net/ipv4/conf/$L/rp_filter`),
	)
})

var _ = Describe("one resync repairs WireGuard, and the next writes nothing:", Ordered, func() {
	names := fmt.Sprintf(`L=allod-wireguard ONE=%s TWO=%s OTHER=%s
		IPS=10.64.1.0/26,fd00:64::100/122,192.0.2.12,2001:db8:1::12 OURS="metric 2048 proto 108"`, publicKey(1), publicKey(2), publicKey(9))
	DescribeTable("", repairs(tunneltest.Required, 2, names),
		Entry("link deleted", `ip link del $L`),
		Entry("link down", `ip link set $L down`),
		Entry("link of another kind", `remake up type ipip local 192.0.2.11`),
		Entry("link of a process that died before it set the key", `remake mtu 1440 type wireguard`),
		Entry("link MTU too small for IPv6", `ip link set $L mtu 1000`),
		Entry("private key", `echo $OTHER | wg set $L private-key /dev/stdin`),
		Entry("port", `wg set $L listen-port 7`),
		Entry("fwmark", `wg set $L fwmark 7`),

		Entry("peer removed", `wg set $L peer $ONE remove`),
		Entry("a foreign peer with a node's block (case T48)", `wg set $L peer $OTHER allowed-ips 10.64.1.0/26,10.9.0.0/16`),
		Entry("preshared key", `echo $OTHER | wg set $L peer $ONE preshared-key /dev/stdin`),
		Entry("endpoints", `wg set $L peer $ONE endpoint 192.0.2.12:7 peer $TWO endpoint [2001:db8:1::13]:51820`),
		Entry("keepalive", `wg set $L peer $ONE persistent-keepalive 7`),
		Entry("allowed IPs added", `wg set $L peer $ONE allowed-ips $IPS,10.64.2.0/27,0.0.0.0/0,::/0`),
		Entry("allowed IPs with IPv4 in IPv6", `wg set $L peer $ONE allowed-ips $IPS,::ffff:10.64.2.0/122`),
		Entry("allowed IPs removed", `wg set $L peer $ONE allowed-ips 192.0.2.12`),
		Entry("allowed IPs moved", `wg set $L peer $ONE allowed-ips $IPS,10.64.2.0/26,fd00:64::200/122`),

		Entry("addresses replaced", `ip address flush dev $L; ip address add fd00:9::1/64 dev $L`),
		Entry("routes in clear text", `ip route replace 10.64.1.0/26 $OURS via 192.0.2.12; ip route replace fd00:64::100/122 $OURS dev eth0`),
		Entry("blackholes of the pools deleted", `ip route del blackhole 10.64.0.0/10; ip route del blackhole fd00:64::/100`),
		Entry("rp_filter", `echo 1 >/proc/sys/net/ipv4/conf/$L/rp_filter`),
	)
})
