// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"net/netip"
	"time"
)

func strangerScenarios() []scenario {
	a := pod("node-a", "u1", "c1")
	var report StrangerReport
	attach := func(n int) func(*world) {
		return func(w *world) {
			w.pool("v4", "10.0.0.0/30", size(30))
			report = StrangerReport{Attachment: a.Attachment(), Node: a.Node, MACs: map[netip.Addr]string{}}
			for _, addr := range w.mustAttach(a, n, 0) {
				report.MACs[addr] = "02:00:00:00:00:01"
			}
			delete(w.ledger, a.Attachment()) // the plugin has not answered yet
		}
	}
	record := func(w *world, c *Client) error { return c.RecordStrangers(w.t.Context(), report) }
	// expire frees the records, because the scenario must end with nothing allocated.
	expire := func(w *world) {
		for addr := range report.MACs {
			if got, err := w.c.AssignmentAttributes(w.t.Context(), addr); err != nil || !got.IsForeign() {
				w.t.Errorf("%s: %+v, %v", addr, got, err)
			}
		}
		w.pass(StrangerLifetime + time.Second)
		w.c.soleHost = true
		defer func() { w.c.soleHost = false }()
		w.mustAttach(a, 4, 0)
	}
	return []scenario{
		{method: "RecordStrangers", name: "two addresses", setup: attach(2), run: record, after: expire},
		{
			method: "RecordStrangers", name: "a proxy", setup: attach(3), run: record, want: ErrProxyARP,
			refused: func(w *world, c *Client) error { return w.detach(c, a) },
		},
	}
}
