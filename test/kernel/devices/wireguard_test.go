// SPDX-License-Identifier: Apache-2.0

//go:build integration

package devices

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/internal/fixtures/tunneltest"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/machine"
	"github.com/allod/allod/test/fixture/traffic"
	"github.com/allod/allod/tunnel"
)

// wgShow returns one fact of the peers of m, by public key.
func wgShow(m *machine.Machine, fact string) map[string]string {
	GinkgoHelper()
	peers := map[string]string{}
	for line := range strings.Lines(m.Sh("wg show allod-wireguard $1", fact)) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), "\t")
		peers[key] = value
	}
	return peers
}

var _ = Describe("WireGuard on three nodes", Ordered, func() {
	var s *machine.Site
	var m, peer *machine.Machine
	flow := fixture.Flow{Interval: 25 * time.Millisecond}
	BeforeAll(func(ctx context.Context) {
		s = machine.NewSite(ctx, tunneltest.Required, 3)
		m, peer = s.Machines[0], s.Machines[1]
	})

	It("a new process adopts key, peers and prefixes without a write (case T51)", func(ctx context.Context) {
		s.Path().Works(ctx)
		m.Restart()
		Expect(m.Resync().Written).To(BeEmpty())
		Expect(m.Node.Host.WireGuard.Key).To(Equal(m.Node.Key))
		s.ExpectPath(ctx)
	})

	It("a link that was down greets its peers, which would go on with the lost sessions", func(ctx context.Context) {
		m.Sh("ip link set allod-wireguard down")
		m.Resync()
		Expect(wgShow(m, "persistent-keepalive")).To(HaveEach("25"))
		traffic.Between(peer.Pod.Netns, m.Pod.IPs).Works(ctx)
		m.Resync()
	})

	It("a port that is closed after the handshake is a condition until the peer answers again", func(ctx context.Context) {
		var history tunnel.History
		now := time.Unix(0, 0)
		problemsAMinuteLater := func() []tunnel.Problem {
			d := m.Plan()
			now = now.Add(time.Minute)
			history.Record(d, nil, now)
			return d.Endpoint.Problems
		}
		peer.Sh(`nft 'add table ip closed; add chain ip closed in { type filter hook input priority 0; }; add rule ip closed in udp dport 51820 drop'`)
		Eventually(ctx, func() []tunnel.Problem {
			m.Sh(`bash -c 'printf %1000s > /dev/udp/10.64.1.9/9'`)
			return problemsAMinuteLater()
		}).Should(ConsistOf(machine.Problem(tunnel.PeerSilent, "node-1")))

		peer.Sh("nft delete table ip closed")
		s.Path().Works(ctx)
		Expect(problemsAMinuteLater()).To(BeEmpty())
	})

	It("a block comes, moves between peers and goes, and their other blocks lose no packet (case T69)", func(ctx context.Context) {
		const block = "10.64.7.0/26"
		streams := traffic.StartOf(ctx, flow, s.Path(), traffic.Between(m.Pod.Netns, s.Machines[2].Pod.IPs[:1]))
		lasting, before := slices.Clip(s.Affinities), wgShow(m, "allowed-ips")
		for _, step := range []struct{ owner, writes int }{{1, 2}, {2, 1}, {1, 1}} { // only a new block needs a route
			s.Affinities = append(lasting, tunneltest.Affinity(s.Machines[step.owner].Node.Name, block, 1))
			Expect(m.Resync().Written).To(HaveLen(step.writes))
			Expect(wgShow(m, "allowed-ips")).To(HaveKeyWithValue(publicKey(step.owner), ContainSubstring(block)))
		}
		s.Affinities = lasting
		Expect(m.Resync().Written).To(HaveLen(2))
		Expect(wgShow(m, "allowed-ips")).To(Equal(before))
		streams.LostNothing(ctx)
	})

	It("a roamed endpoint stays while packets arrive from it (case T52)", func(ctx context.Context) {
		peer.Sh("wg set allod-wireguard listen-port 7") // as a NAT would change it
		for range 2 {
			traffic.Between(peer.Pod.Netns, m.Pod.IPs).Works(ctx)
			Expect(m.Resync().Written).To(BeEmpty())
		}
		Expect(wgShow(m, "endpoints")).To(HaveKeyWithValue(publicKey(1), "192.0.2.12:7"))

		By("the peer returns to its port, and is silent")
		peer.Resync()
		m.Resync() // may count a last keepalive
		m.Resync()
		Expect(wgShow(m, "endpoints")).To(HaveKeyWithValue(publicKey(1), "192.0.2.12:51820"))
	})

	It("an endpoint in a pool is set back, although packets have arrived (case T53)", func(ctx context.Context) {
		s.Path().Works(ctx)
		m.Sh("wg set allod-wireguard peer $1 endpoint 10.64.1.9:51820", publicKey(1))
		m.Resync()
		Expect(wgShow(m, "endpoints")).To(HaveKeyWithValue(publicKey(1), "192.0.2.12:51820"))
	})

	It("a keepalive can be set, and is off otherwise (case T67)", func() {
		m.Node.Keepalive = 7 * time.Second
		m.Update()
		Expect(wgShow(m, "persistent-keepalive")).To(HaveEach("7"))
		m.Node.Keepalive = 0
		m.Update()
		Expect(wgShow(m, "persistent-keepalive")).To(HaveEach("off"))
	})

	It("a node leaves, and a peer behind the same address keeps its session (case T49)", func(ctx context.Context) {
		m.Sh("wg set allod-wireguard peer $1 endpoint 192.0.2.12:51820", publicKey(2))
		s.Machines, s.Endpoints = s.Machines[:2], s.Endpoints[:2]
		m.Restart() // the new process knows only the kernel's endpoints
		Expect(fmt.Sprint(m.Resync().Written)).NotTo(ContainSubstring(publicKey(1)))
		Expect(wgShow(m, "latest-handshakes")).To(And(HaveLen(1), HaveKeyWithValue(publicKey(1), Not(Equal("0")))))
		s.ExpectPath(ctx)
	})

	It("a new key replaces the old peer (case T48)", func(ctx context.Context) {
		peer.Node.Key = tunneltest.Key("another")
		s.Settle(ctx)
		Expect(wgShow(m, "endpoints")).To(Equal(map[string]string{peer.Node.Key.Public().String(): "192.0.2.12:51820"}))
		s.Path().Works(ctx)
	})

	It("all nodes move to another port", func(ctx context.Context) {
		s.Config.WireGuardPort = 51000
		s.Settle(ctx)
		s.Path().Works(ctx)
		Expect(wgShow(m, "endpoints")).To(ConsistOf("192.0.2.12:51000"))
	})
})
