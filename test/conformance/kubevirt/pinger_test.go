// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubevirt

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"golang.org/x/net/icmp"
	"golang.org/x/net/ipv4"

	"github.com/allod/allod/test/fixture"
)

const pingInterval = 10 * time.Millisecond

var pingers atomic.Int32

// pinger pings the guest steadily. A launcher's kernel can answer in the guest's place, so only an answer with the
// guest's TTL counts.
type pinger struct {
	mu       sync.Mutex
	answered []time.Time // by the number of the ping; zero without an answer
	others   int         // answers with another TTL
	stop     func()
}

func startPinger(from *fixture.Netns, to netip.Addr) *pinger {
	GinkgoHelper()
	var conn *icmp.PacketConn
	Expect(from.Do(func() (err error) {
		conn, err = icmp.ListenPacket("ip4:icmp", "0.0.0.0")
		return err
	})).To(Succeed())
	Expect(conn.IPv4PacketConn().SetControlMessage(ipv4.FlagTTL, true)).To(Succeed())
	ctx, cancel := context.WithCancel(context.Background())
	id := int(pingers.Add(1)) // A late answer must not count for the next pinger.
	var running sync.WaitGroup
	p := &pinger{stop: func() {
		cancel()
		_ = conn.Close() // a second call finds it closed
		running.Wait()
	}}
	DeferCleanup(p.stop)
	running.Go(func() {
		for tick := time.Tick(pingInterval); ctx.Err() == nil; <-tick {
			p.mu.Lock()
			p.answered = append(p.answered, time.Time{})
			request := icmp.Message{Type: ipv4.ICMPTypeEcho, Body: &icmp.Echo{ID: id, Seq: len(p.answered) - 1}}
			p.mu.Unlock()
			packet, _ := request.Marshal(nil)
			_, _ = conn.WriteTo(packet, &net.IPAddr{IP: to.AsSlice()}) // a refused ping counts as lost
		}
	})
	running.Go(func() {
		for packet := make([]byte, 1500); ctx.Err() == nil; {
			n, control, _, err := conn.IPv4PacketConn().ReadFrom(packet)
			reply, errParse := icmp.ParseMessage(ipv4.ICMPTypeEcho.Protocol(), packet[:max(n, 0)])
			if err != nil || errParse != nil || reply.Type != ipv4.ICMPTypeEchoReply || reply.Body.(*icmp.Echo).ID != id {
				continue
			}
			p.mu.Lock()
			if control.TTL > 100 {
				p.answered[reply.Body.(*icmp.Echo).Seq] = time.Now()
			} else {
				p.others++
			}
			p.mu.Unlock()
		}
	})
	return p
}

func (p *pinger) listAnswers() []time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.answered)
}

// awaitAnswers returns when the guest has answered n of the pings that are sent from now on.
func (p *pinger) awaitAnswers(ctx context.Context, n int, when string) {
	GinkgoHelper()
	sent := len(p.listAnswers())
	count := func() int { return len(slices.DeleteFunc(p.listAnswers()[sent:], time.Time.IsZero)) }
	Eventually(ctx, count).Should(BeNumerically(">=", n), "answers of the guest %s", when)
}

func (p *pinger) countOtherAnswers() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.others
}

// listLost returns the pings without an answer, although a later one was answered.
func (p *pinger) listLost() (lost []int) {
	var open []int
	for number, answered := range p.listAnswers() {
		if answered.IsZero() {
			open = append(open, number)
		} else {
			lost, open = append(lost, open...), nil
		}
	}
	return lost
}

// findLongestGap returns the longest time between two answers.
func (p *pinger) findLongestGap() (gap time.Duration) {
	times := slices.DeleteFunc(p.listAnswers(), time.Time.IsZero)
	slices.SortFunc(times, time.Time.Compare)
	for i := 1; i < len(times); i++ {
		gap = max(gap, times[i].Sub(times[i-1]))
	}
	return gap
}
