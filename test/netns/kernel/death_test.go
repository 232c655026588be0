// SPDX-License-Identifier: Apache-2.0

package kernel

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"golang.org/x/sys/unix"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/tunnel"
	"github.com/allod/allod/tunnel/tunneltest"
)

// pair is the nodes 0 and 1 on an underlay, each with a pod that has ordinal 9 of the node's blocks.
type pair struct {
	near    *machine
	pod     *fixture.Netns // on near
	outside fixture.Station
}

func newPair(ctx context.Context) (p pair) {
	underlay := must(workspace.NewUnderlay(ctx, "underlay"))
	for i := range 2 {
		m, pod := newMachine(i), must(workspace.NewNetns(fmt.Sprint("pod", i)))
		must(underlay.Join(ctx, m.Netns))
		Expect(fixture.Cable(m.Netns, "veth", pod, "eth0")).To(Succeed())
		addrs := fmt.Sprintf("v4=10.64.%d.9 v6=fd00:64::%[1]d09\n", i)
		m.sh(addrs + docker + `ip address add 10.64.0.1/32 dev veth; ip address add fe80::1/64 dev veth nodad
			ip route add $v4 dev veth; ip route add $v6 dev veth`)
		must(pod.Run(ctx, addrs+`ip address add $v4 dev eth0; ip address add $v6 dev eth0 nodad
			ip route add default via 10.64.0.1 dev eth0 onlink; ip route add default via fe80::1 dev eth0`))
		m.resync()
		if i == 0 {
			p = pair{m, pod, underlay.Outside}
		}
	}
	return p
}

// expectPaths checks that the pod reaches the other pod and the outside.
func (p pair) expectPaths(ctx context.Context) {
	GinkgoHelper()
	ctx, cancel := context.WithTimeout(ctx, fixture.Patience)
	defer cancel()
	for _, to := range append([]netip.Addr{netip.MustParseAddr("10.64.1.9"), netip.MustParseAddr("fd00:64::109")}, p.outside.IPs...) {
		must(fixture.Ping(ctx, p.pod, to))
	}
}

// changeEverything changes each input of the plan that leaves node 1 reachable.
func changeEverything(m *machine) {
	m.cluster = tunneltest.Cluster(2) // node 2 leaves
	m.cluster.Pools = append(m.cluster.Pools, tunneltest.Pool("more", "10.200.0.0/16"))
	tunneltest.Join(&m.cluster, tunneltest.Node(3))
	m.cluster.Affinities = append(m.cluster.Affinities, tunneltest.Affinity("node-0", "10.64.2.0/26", 2), tunneltest.Affinity("node-3", "fd00:64::200/122", 2))
	m.node.Held = []tunnel.Allocation{tunneltest.TunnelAddress(m.node, "10.64.0.3", 2), tunneltest.TunnelAddress(m.node, "fd00:64::3", 2)}
	m.node.Options = tunnel.Options{MTU: 1400}
}

func usual(m *machine)   { m.cluster, m.node = tunneltest.Cluster(3), tunneltest.Node(0) }
func noPools(m *machine) { m.cluster.Pools = nil }

var errKilled = errors.New("killed")

var _ = DescribeTableSubtree("on the way",
	func(from, to func(*machine), connected bool) {
		// atEveryCall goes the way once for each of its calls, and compares the end with that of an
		// undisturbed way.
		atEveryCall := func(ctx context.Context, disturb func(p pair, k int)) {
			p := newPair(ctx)
			m := p.near
			begin := func() {
				from(m)
				m.resync()
				to(m)
				m.kernel.reads, m.kernel.writes = 0, 0
			}
			begin()
			m.resync()
			calls, want := m.kernel.reads+m.kernel.writes, m.snapshot()
			Expect(calls).To(BeNumerically(">", 15))
			for k := 1; k <= calls; k++ {
				By(fmt.Sprintf("call %d of %d", k, calls))
				begin()
				disturb(p, k)
				m.resync()
				Expect(m.snapshot()).To(BeComparableTo(want))
			}
		}

		It("a process that dies at any call cuts no path, and the next one converges (cases T20, T65)", func(ctx context.Context) {
			atEveryCall(ctx, func(p pair, k int) {
				p.near.kernel.fault = func(call int) error { return errorIf(call >= k, errKilled) }
				Expect(p.near.tryResync().Failed).NotTo(BeEmpty())
				if connected {
					p.expectPaths(ctx)
				}
				p.near.restart()
			})
		})

		It("an error at any call cuts no path, and the call is repeated (case T14)", func(ctx context.Context) {
			atEveryCall(ctx, func(p pair, k int) {
				p.near.kernel.fault = func(call int) error { return errorIf(call == k, unix.ENOBUFS) }
				p.near.tryResync()
				if connected {
					p.expectPaths(ctx)
				}
				p.near.kernel.fault = nil
			})
		})
	},
	Entry("from nothing to a network", noPools, usual, false),
	Entry("to other nodes, blocks, pools, tunnel addresses and settings", usual, changeEverything, true),
	Entry("from a network to nothing", usual, noPools, false),
)

func errorIf(yes bool, err error) error {
	if yes {
		return err
	}
	return nil
}

var _ = It("a masqueraded connection with the port of VXLAN gets its answers (case T36)", func(ctx context.Context) {
	p := newPair(ctx)
	p.near.node.RandomPorts = false // so that the masquerade keeps the pod's port
	p.near.resync()
	outside := p.outside.IP(fixture.IPv4)
	DeferCleanup(must(p.outside.Echo(outside)))
	var conn *net.UDPConn
	Expect(p.pod.Do(func() (err error) {
		conn, err = net.DialUDP("udp", &net.UDPAddr{Port: 4789}, net.UDPAddrFromAddrPort(fixture.EchoAt(outside)))
		return err
	})).To(Succeed())
	defer conn.Close()
	p.expectPaths(ctx)
	Expect(conn.SetDeadline(time.Now().Add(fixture.Patience))).To(Succeed())
	packet := make([]byte, 100)
	must(conn.Write(packet))
	Expect(conn.Read(packet)).To(Equal(len(packet)))
})
