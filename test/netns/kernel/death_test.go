// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kernel

import (
	"context"
	"net"
	"slices"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/internal/fixtures/tunneltest"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/machine"
	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/tunnel"
)

// newPair returns the nodes 0 and 1 on hosts with Docker.
func newPair(ctx context.Context) *machine.Site {
	s := machine.NewSite(ctx, tunneltest.VXLAN, 2)
	for _, m := range s.Machines {
		m.Sh(docker)
		m.Resync()
	}
	return s
}

// expectPaths checks that the pod of node 0 reaches the other pod and the outside.
func expectPaths(ctx context.Context, s *machine.Site) {
	GinkgoHelper()
	ctx, cancel := context.WithTimeout(ctx, fixture.Patience)
	defer cancel()
	for _, to := range slices.Concat(s.Path().To, s.Underlay.Outside.IPs) {
		suite.Must(fixture.Ping(ctx, s.Path().From, to))
	}
}

// changeEverything changes each input of the plan that leaves node 1 reachable.
func changeEverything(m *machine.Machine) {
	*m.Cluster = tunneltest.Cluster(2) // node 2 leaves
	m.Cluster.Pools = append(m.Cluster.Pools, tunneltest.Pool("more", "10.200.0.0/16"))
	tunneltest.Join(m.Cluster, tunneltest.Node(3))
	m.Cluster.Affinities = append(m.Cluster.Affinities, tunneltest.Affinity("node-0", "10.64.2.0/26", 2), tunneltest.Affinity("node-3", "fd00:64::200/122", 2))
	m.Node.Held = []tunnel.Allocation{tunneltest.TunnelAddress(m.Node, "10.64.0.3", 2), tunneltest.TunnelAddress(m.Node, "fd00:64::3", 2)}
	m.Node.Options = tunnel.Options{MTU: 1400}
}

func usual(m *machine.Machine)   { *m.Cluster, m.Node = tunneltest.Cluster(3), tunneltest.Node(0) }
func noPools(m *machine.Machine) { m.Cluster.Pools = nil }

var _ = DescribeTableSubtree("on the way",
	func(from, to func(*machine.Machine), connected bool) {
		It("a process that dies at any call cuts no path, and the next one converges (cases T20, T65)", func(ctx context.Context) {
			s := newPair(ctx)
			m := s.Machines[0]
			m.AtEveryCall(from, to, func(call int) {
				m.Kernel.DieAt = call
				Expect(m.TryResync().Failed).NotTo(BeEmpty())
				if connected {
					expectPaths(ctx, s)
				}
				m.Restart()
			})
		})

		It("an error at any call cuts no path, and the call is repeated (case T14)", func(ctx context.Context) {
			s := newPair(ctx)
			m := s.Machines[0]
			m.AtEveryCall(from, to, func(call int) {
				m.Kernel.FailAt = call
				m.TryResync()
				if connected {
					expectPaths(ctx, s)
				}
			})
		})
	},
	Entry("from nothing to a network", noPools, usual, false),
	Entry("to other nodes, blocks, pools, tunnel addresses and settings", usual, changeEverything, true),
	Entry("from a network to nothing", usual, noPools, false),
)

var _ = It("a process that dies at any call of a change to direct routes and back cuts no path", func(ctx context.Context) {
	s := newPair(ctx)
	Expect(s.Underlay.CarryPods(ctx, true)).To(Succeed())
	m := s.Machines[0]
	before := m.Snapshot()
	s.ChangeDying(ctx, tunneltest.CrossSubnet, m)
	Expect(m.Sh("ip route get 10.64.1.9")).To(ContainSubstring("via 192.0.2.12 dev eth0"))
	s.ChangeDying(ctx, tunneltest.VXLAN, m)
	Expect(m.Snapshot()).To(BeComparableTo(before))
})

var _ = It("a masqueraded connection with the port of VXLAN gets its answers (case T36)", func(ctx context.Context) {
	s := newPair(ctx)
	m := s.Machines[0]
	m.Node.RandomPorts = false // so that the masquerade keeps the pod's port
	m.Resync()
	outside := s.Underlay.Outside.IP(fixture.IPv4)
	DeferCleanup(suite.Must(s.Underlay.Outside.Echo(outside)))
	var conn *net.UDPConn
	Expect(m.Pod.Do(func() (err error) {
		conn, err = net.DialUDP("udp", &net.UDPAddr{Port: 4789}, net.UDPAddrFromAddrPort(fixture.EchoAt(outside)))
		return err
	})).To(Succeed())
	defer conn.Close()
	expectPaths(ctx, s)
	Expect(conn.SetDeadline(time.Now().Add(fixture.Patience))).To(Succeed())
	packet := make([]byte, 100)
	suite.Must(conn.Write(packet))
	Expect(conn.Read(packet)).To(Equal(len(packet)))
})
