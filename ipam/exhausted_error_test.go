// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"strings"
	"testing"
	"time"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// An Event may be cut off after 120 characters, so the cause must come before that.
func TestARefusalBeginsWithItsCause(t *testing.T) {
	take := func(w *world, n int) { w.mustAttach(pod("node-a", "first", "first"), n, 0) }
	limitToOneBlock := func(c *datastore.Config) { c.StrictAffinity, c.MaxBlocksPerHost = true, 1 }
	for _, tt := range []struct {
		name          string
		setup         func(*world, *AttachRequest)
		cause, remedy string
	}{
		{"a full pool", func(w *world, _ *AttachRequest) {
			w.reserve("one", "10.0.0.0/32")
			take(w, 7)
		}, "pool tiny is full: 7 of 7 IPs are in use (10.0.0.0/29, 1 excluded)", "show addresses --pool tiny"},
		{"a cooldown", func(w *world, _ *AttachRequest) {
			w.config(func(c *datastore.Config) { c.IPCooldown = time.Minute })
			take(w, 5)
			w.mustAttach(pod("node-a", "gone", "gone"), 3, 0)
			w.mustDetach(pod("node-a", "gone", "gone"))
		}, "5 of 8 IPs are in use and 3 cooling", "ipCooldownSeconds"},
		{"all is reserved", func(w *world, _ *AttachRequest) { w.reserve("all", "10.0.0.0/29") }, "pool tiny has no usable IP address", "IPReservation all"},
		{"the block limit", func(w *world, _ *AttachRequest) {
			w.config(limitToOneBlock)
			take(w, 4)
		}, "block limit, 1 of 1", "raise maxBlocksPerHost"},
		{"a full pool at the block limit", func(w *world, _ *AttachRequest) {
			take(w, 8)
			w.config(limitToOneBlock)
		}, "pool tiny is full: 8 of 8", "add a pool"},
		{"free addresses on another node", func(w *world, _ *AttachRequest) {
			w.config(func(c *datastore.Config) { c.StrictAffinity = true })
			take(w, 4)
			w.mustAttach(pod("node-b", "b", "b"), 1, 0)
		}, "blocks of other nodes (strictAffinity)", "set strictAffinity to false"},
		{"more than is left", func(w *world, r *AttachRequest) {
			take(w, 7)
			r.Num4 = 2
		}, "wanted 2, found 1", "add a pool"},
		{"a misspelt pool", func(_ *world, r *AttachRequest) { r.Pools4 = []string{"tiyn"} }, "pool tiyn: there is no such pool", "IPv4 pools: tiny"},
		{"no pool of the family", func(_ *world, r *AttachRequest) { r.Num6 = 1 }, "there is no IPv6 pool", "ALLOD_FAMILIES"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := newWorld(t)
			w.pool("tiny", "10.0.0.0/29", func(s *pool.Spec) { s.BlockSize = 30 })
			r := request(pod("node-a", "late", "late"), 1, 0)
			tt.setup(w, &r)
			_, err := w.attach(w.c, r)
			if err == nil {
				t.Fatal("the request succeeds")
			}
			text := err.Error()
			if !strings.Contains(text[:min(len(text), 120)], tt.cause) || !strings.Contains(text, tt.remedy) {
				t.Errorf("got %q; want %q at its beginning, and %q", text, tt.cause, tt.remedy)
			}
		})
	}
}
