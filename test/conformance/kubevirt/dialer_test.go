// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubevirt

import (
	"context"
	"fmt"
	"net/netip"
	"sync"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
)

// dialInterval is short against an outage, and long enough for an emulated guest, which starts a process for each connection.
const dialInterval = 200 * time.Millisecond

// dialer opens new connections to an echo, from several places.
type dialer struct {
	mu       sync.Mutex
	attempts int
	failures []error
	stop     func()
}

// startDialer begins once every client has reached the IP.
func startDialer(ctx context.Context, ip netip.Addr, clients ...*fixture.Netns) *dialer {
	GinkgoHelper()
	to := netip.AddrPortFrom(ip, echoPort)
	for _, client := range clients {
		Expect(connect(ctx, client, to).Close()).To(Succeed())
	}
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	d := &dialer{stop: func() { cancel(); running.Wait() }}
	DeferCleanup(d.stop)
	for _, client := range clients {
		running.Go(func() {
			for tick := time.Tick(dialInterval); ctx.Err() == nil; <-tick {
				d.dial(client, to)
			}
		})
	}
	return d
}

func (d *dialer) dial(client *fixture.Netns, to netip.AddrPort) {
	conn, err := dial(client, to, fixture.Patience)
	if err == nil {
		err = conn.Close()
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.attempts++
	if err != nil {
		d.failures = append(d.failures, fmt.Errorf("%s, from %s: %w", time.Now().Format(time.TimeOnly), client.Name, err))
	}
}

func (d *dialer) countAttempts() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.attempts
}

// expectNoFailure ends the dialer after some more connections, because an outage can begin when a migration has ended.
func (d *dialer) expectNoFailure(ctx context.Context) {
	GinkgoHelper()
	Eventually(ctx, d.countAttempts).Should(BeNumerically(">", d.countAttempts()+50))
	d.stop()
	AddReportEntry("figures", fmt.Sprintf("%d of %d new connections failed", len(d.failures), d.attempts))
	Expect(d.failures).To(BeEmpty())
}
