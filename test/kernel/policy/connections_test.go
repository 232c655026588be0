// SPDX-License-Identifier: Apache-2.0

//go:build integration

package policy

import (
	"context"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/traffic"
	"github.com/allod/allod/test/kube/lab"
)

// openFeed opens a TCP connection on which only the server sends, as on a watch. It counts the client's reads.
func openFeed(ctx context.Context, from *lab.Pod, server *fixture.Netns, a netip.Addr) (reads *atomic.Int64) {
	GinkgoHelper()
	var listener net.Listener
	Expect(server.Do(func() (err error) {
		listener, err = new(net.ListenConfig).Listen(ctx, "tcp", netip.AddrPortFrom(a, 0).String())
		return err
	})).To(Succeed())
	defer listener.Close()
	client := traffic.Dial(from.Netns, "tcp", listener.Addr().String())
	sender := must(listener.Accept())
	DeferCleanup(sender.Close)
	go func() {
		for range time.Tick(100 * time.Millisecond) {
			if _, err := sender.Write([]byte{0}); err != nil {
				return
			}
		}
	}()
	reads = new(atomic.Int64)
	go func() {
		for buffer := make([]byte, 1024); ; reads.Add(1) {
			if _, err := client.Read(buffer); err != nil {
				return
			}
		}
	}()
	Eventually(ctx, reads.Load).Should(BeNumerically(">", 0))
	return reads
}

// awaitCut waits until the denied feeds are silent for as long as the allowed one needs for fifty reads.
func awaitCut(ctx context.Context, allowed *atomic.Int64, denied ...*atomic.Int64) {
	GinkgoHelper()
	countDenied := func() (reads int64) {
		for _, feed := range denied {
			reads += feed.Load()
		}
		return reads
	}
	Eventually(ctx, func() int64 {
		before := countDenied()
		Eventually(ctx, allowed.Load).Should(BeNumerically(">", allowed.Load()+50), "the allowed connection")
		return countDenied() - before
	}).Should(BeZero(), "reads on the denied connections")
}

func (c *cluster) itKeepsOldConnections() {
	// The policies deny the reverse connection, so its packets pass only as replies.
	It("keep an allowed connection that was open before enforcement began", func(ctx SpecContext) {
		c.createUsualPolicies(ctx)
		verdicts{allowed: []traffic.Path{to(c.strangerA, c.friendA.IPs)}, denied: []traffic.Path{to(c.friendA, c.strangerA.IPs)}}.await(ctx)
		Eventually(ctx, c.oldFeed.Load).Should(BeNumerically(">", c.oldFeed.Load()+10))
	})
}

func (c *cluster) itCutsOpenConnections() {
	It("cut denied connections on which the server keeps sending, and keep an allowed one", func(ctx SpecContext) {
		c.usualVerdicts().awaitAllOpen(ctx)
		allowed := openFeed(ctx, c.friendA, c.server.Netns, c.server.IP(fixture.IPv4))
		toPod := openFeed(ctx, c.strangerA, c.server.Netns, c.server.IP(fixture.IPv6))
		toNode := openFeed(ctx, c.friendA, c.a.Netns, c.a.IPs[0])
		c.createUsualPolicies(ctx)
		awaitCut(ctx, allowed, toPod, toNode)
	})

	// kube-network-policies does not judge these packets.
	It("drop neighbour discovery that is routed to a pod", func(ctx SpecContext) {
		const echoRequest, neighbourAdvertisement = 128, 136
		c.createUsualPolicies(ctx)
		c.localVerdicts().await(ctx)
		var inbox net.PacketConn
		Expect(c.server.Netns.Do(func() (err error) {
			inbox, err = new(net.ListenConfig).ListenPacket(ctx, "ip6:58", "::")
			return err
		})).To(Succeed())
		defer inbox.Close()
		server := c.server.IP(fixture.IPv6).String()
		must(traffic.Dial(c.strangerA.Netns, "ip6:58", server).Write(append([]byte{neighbourAdvertisement}, make([]byte, 31)...)))

		marker, buffer := traffic.Dial(c.friendA.Netns, "ip6:58", server), make([]byte, 1500)
		var senders []string
		Eventually(ctx, func() []string {
			must(marker.Write(append([]byte{echoRequest}, make([]byte, 31)...)))
			Expect(inbox.SetReadDeadline(time.Now().Add(time.Second))).To(Succeed())
			if _, sender, err := inbox.ReadFrom(buffer); err == nil {
				senders = append(senders, sender.String())
			}
			return senders
		}).Should(ContainElement(c.friendA.IP(fixture.IPv6).String()))
		Expect(senders).NotTo(ContainElement(c.strangerA.IP(fixture.IPv6).String()))
	})
}
