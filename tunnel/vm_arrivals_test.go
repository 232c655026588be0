// SPDX-License-Identifier: Apache-2.0

package tunnel_test

import (
	"testing"
	"time"

	"github.com/allod/allod/internal/fixtures/tunneltest"
	"github.com/allod/allod/tunnel"
)

func TestArrivals(t *testing.T) {
	var arrivals tunnel.Arrivals
	now := time.Unix(0, 0)
	// announced makes passes until no more are asked for, and returns the times of the announcements.
	announced := func(addr, active, alternate string) (times []time.Duration) {
		n := tunneltest.Node(0)
		n.Held = append(n.Held, tunneltest.VMAddress(addr, 1, active, alternate))
		for began := now; now.Sub(began) < time.Minute; now = now.Add(time.Second / 4) {
			due, more := arrivals.Due(n, now)
			for range due {
				times = append(times, now.Sub(began))
			}
			if !more {
				return times
			}
		}
		t.Fatal("the passes do not end")
		return nil
	}
	never, thrice := []time.Duration{}, []time.Duration{0, time.Second, 2 * time.Second}
	wantSame(t, "at the agent's start", announced("10.64.0.7", "node-0", ""), thrice)
	wantSame(t, "a VM that boots", announced("10.64.0.8", "node-0", ""), never)
	wantSame(t, "a target that waits", announced("10.64.0.9", "node-1", "node-0"), never)
	wantSame(t, "after the swap", announced("10.64.0.9", "node-0", "node-1"), thrice)
	wantSame(t, "after the source's DEL", announced("10.64.0.9", "node-0", ""), never)
}
