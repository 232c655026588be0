// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kernel

import (
	"io"
	"net"
	"net/netip"
	"os"
	"regexp"
	"strings"
	"sync"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/machine"
	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/fixture/traffic"
	"github.com/allod/allod/tunnel/kernel"
)

// translatingNode chooses NAT and zone by the port that the client dials. The server listens on port 80.
const translatingNode = `
echo 1 >/proc/sys/net/ipv4/ip_forward; echo 1 >/proc/sys/net/ipv6/conf/all/forwarding
nft -f - <<END
table inet proxy {
	chain zones { type filter hook prerouting priority raw; th dport 84 ct original zone set 4; th sport 85 ct zone set 5; th dport 85 ct zone set 5; }
	chain before { type nat hook prerouting priority dstnat; ct mark set 7
		meta l4proto { tcp, udp } th dport { 81, 83, 84 } dnat ip to 10.0.2.2:80
		meta l4proto { tcp, udp } th dport { 81, 83, 84 } dnat ip6 to [fd00:2::2]:80
	}
	chain after { type nat hook postrouting priority srcnat; meta l4proto { tcp, udp } ct original proto-dst { 82, 83 } masquerade random; }
}
END`

// requireLabel drops what kube-network-policies would judge as a new connection. nft calls its label 28.
const requireLabel = `nft 'table inet enforcer { counter dropped {}; chain after { type filter hook postrouting priority 95
	meta l4proto { tcp, udp } ct state established ct label 28 accept; meta l4proto { tcp, udp } counter name dropped drop; }; }'`

// ends are the two ends of a connection.
type ends struct{ client, server net.Conn }

// answeringUDP is the server's end of a UDP flow.
type answeringUDP struct {
	*net.UDPConn
	client net.Addr
}

func (a answeringUDP) Write(b []byte) (int, error) { return a.WriteTo(b, a.client) }

func openConnection(client, server *machine.Machine, network string, to netip.AddrPort, listenPort int) (e ends) {
	GinkgoHelper()
	if network == "tcp" {
		l := machine.Inside(server, func() (*net.TCPListener, error) {
			return net.ListenTCP(anyOf(network, to), &net.TCPAddr{Port: listenPort})
		})
		defer l.Close()
		e.client = traffic.Dial(client.Netns, network, to.String())
		e.server = suite.Must(l.Accept())
	} else {
		l := machine.Inside(server, func() (*net.UDPConn, error) { return net.ListenUDP(anyOf(network, to), &net.UDPAddr{Port: listenPort}) })
		e.client = traffic.Dial(client.Netns, network, to.String())
		suite.Must(e.client.Write([]byte("hello")))
		Expect(l.SetReadDeadline(time.Now().Add(fixture.Patience))).To(Succeed())
		_, from, err := l.ReadFrom(make([]byte, 8))
		Expect(err).NotTo(HaveOccurred())
		e.server = answeringUDP{l, from}
	}
	DeferCleanup(e.server.Close)
	e.exchange()
	return e
}

// anyOf names the family, which Go would otherwise derive from the first namespace that it has seen.
func anyOf(network string, to netip.AddrPort) string {
	return network + map[bool]string{true: "4", false: "6"}[to.Addr().Is4()]
}

// exchange sends data both ways. The server sends first, so the client cannot repair the entry.
func (e ends) exchange() {
	GinkgoHelper()
	for _, way := range [][2]net.Conn{{e.server, e.client}, {e.client, e.server}} {
		data := make([]byte, 1000)
		suite.Must(way[0].Write(data))
		Expect(way[1].SetReadDeadline(time.Now().Add(fixture.Patience))).To(Succeed())
		suite.Must(io.ReadFull(way[1], data))
	}
}

var _ = DescribeTableSubtree("LabelOpenConnections", func(network, clientIP, serverIP, serviceIP string) {
	var node, client, server *machine.Machine
	BeforeEach(func(ctx SpecContext) {
		node, client, server = machine.New(0), machine.New(1), machine.New(2)
		for subnet, m := range map[string]*machine.Machine{"1": client, "2": server} {
			Expect(node.SkipDAD(ctx)).To(Succeed())
			Expect(m.SkipDAD(ctx)).To(Succeed())
			Expect(fixture.Cable(node.Netns, "to"+subnet, m.Netns, "eth0")).To(Succeed())
			node.Sh(`ip address add 10.0.$1.1/24 dev to$1; ip address add fd00:$1::1/64 dev to$1 nodad`, subnet)
			m.Sh(`ip address add 10.0.$1.2/24 dev eth0; ip address add fd00:$1::2/64 dev eth0 nodad
				ip route add default via 10.0.$1.1; ip route add default via fd00:$1::1`, subnet)
		}
		node.Sh(translatingNode)
	})
	open := func(ip string, port, listenPort int) ends {
		return openConnection(client, server, network, netip.AddrPortFrom(netip.MustParseAddr(ip), uint16(port)), listenPort)
	}
	label := func(pod string) int {
		return machine.Inside(node, func() (int, error) { return kernel.LabelOpenConnections([]netip.Addr{netip.MustParseAddr(pod)}) })
	}
	// readEntry returns the tuples, the mark and the zone.
	readEntry := func() string {
		fields := regexp.MustCompile(`\b(src|dst|sport|dport|mark|zone[-a-z]*)=\S+`)
		return strings.Join(fields.FindAllString(node.Sh(`conntrack -L -p "$1" 2>/dev/null`, network), -1), " ")
	}

	DescribeTable("keeps a connection that is older than the labels", func(pod, ip string, port, listenPort int) {
		e := open(ip, port, listenPort)
		before := readEntry()
		Expect(before).To(ContainSubstring("mark=7"))
		node.Sh(requireLabel)
		Expect(label(pod)).To(Equal(1))
		Expect(readEntry()).To(Equal(before))
		e.exchange()
		Expect(label(pod)).To(BeZero())
	},
		Entry("direct", clientIP, serverIP, 80, 80),
		Entry("with destination NAT", serverIP, serviceIP, 81, 80),
		Entry("masqueraded", clientIP, serverIP, 82, 82),
		Entry("with both kinds of NAT", serverIP, serviceIP, 83, 80),
		Entry("with a zone for one direction", clientIP, serviceIP, 84, 80),
		Entry("in a zone", serverIP, serverIP, 85, 85),
	)

	// A packet of the server that finds no entry makes one in which the server is the client.
	It("keeps the direction of connections on which the server sends meanwhile", func() {
		node.Sh(`nft 'table inet enforcer { chain after { type filter hook postrouting priority 95; ct label 28 accept; }; }'`)
		for port := 1000; port < 1030; port++ {
			e := open(serverIP, port, port)
			var running sync.WaitGroup
			running.Go(func() {
				for err := error(nil); err == nil; {
					_, err = e.server.Write([]byte{0})
				}
			})
			suite.Must(e.client.Read(make([]byte, 1)))
			count := label(serverIP)
			Expect(e.server.SetWriteDeadline(time.Now())).To(Succeed())
			running.Wait()
			Expect(count).To(Equal(1))
		}
		Expect(node.Sh(`conntrack -L -p "$1" --orig-src "$2" 2>/dev/null`, network, serverIP)).To(BeEmpty())
	})

	It("leaves the connections of other addresses, which then freeze", func(ctx SpecContext) {
		e := open(serviceIP, 81, 80)
		node.Sh(requireLabel)
		Expect(label(serviceIP)).To(BeZero())
		suite.Must(e.server.Write([]byte("lost")))
		Eventually(ctx, node.Counter, fixture.Patience).WithArguments("inet enforcer dropped").ShouldNot(BeZero())
		Expect(e.client.SetReadDeadline(time.Now().Add(100 * time.Millisecond))).To(Succeed())
		Expect(e.client.Read(make([]byte, 4))).Error().To(MatchError(os.ErrDeadlineExceeded))
	})
},
	Entry("of TCP on IPv4", "tcp", "10.0.1.2", "10.0.2.2", "10.96.0.1"),
	Entry("of TCP on IPv6", "tcp", "fd00:1::2", "fd00:2::2", "fd00:96::1"),
	Entry("of UDP on IPv4", "udp", "10.0.1.2", "10.0.2.2", "10.96.0.1"),
	Entry("of UDP on IPv6", "udp", "fd00:1::2", "fd00:2::2", "fd00:96::1"),
)
