// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"net/netip"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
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
	recordAndRelease := func(w *world, c *Client) error {
		if err := record(w, c); err != nil {
			return err
		}
		_, err := c.releaseWhere(w.t.Context(), datastore.Query{}, releaseFilter{released: block.Slot.IsForeign})
		return err
	}
	return []scenario{
		{method: "RecordStrangers", name: "two addresses", setup: attach(2), run: recordAndRelease},
		{
			method: "RecordStrangers", name: "a proxy", setup: attach(3), run: record, want: ErrProxyARP,
			refused: func(w *world, c *Client) error { return w.detach(c, a) },
		},
	}
}
