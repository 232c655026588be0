// SPDX-License-Identifier: Apache-2.0

package commit

import (
	"errors"
	"net/netip"
	"sync"
	"testing"
	"time"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
)

// A batch begins with a copy of the block only if no caller can know a newer one. Otherwise a release could find
// nothing to do, and its address would leak (INV-3).
func TestStartingBlockOfABatch(t *testing.T) {
	hint, cached := &BlockEntry{UID: "a", Rev: "1"}, BlockEntry{UID: "a", Rev: "3"}
	for name, tt := range map[string]struct {
		second   *BlockEntry
		isCached bool
		want     datastore.Rev // "" if the block is read
	}{
		"the same copy":              {hint, false, "1"},
		"the same copy, and a cache": {hint, true, "3"},
		"another revision":           {&BlockEntry{UID: "a", Rev: "2"}, false, ""},
		"another object":             {&BlockEntry{UID: "b", Rev: "1"}, false, ""},
		"no copy, and a cache":       {nil, true, ""},
	} {
		c := NewGroup(nil, Backoff{}, GroupOptions{Known: func(netip.Prefix) (BlockEntry, bool) { return cached, tt.isCached }})
		var got datastore.Rev
		if e := c.startingBlock(netip.Prefix{}, []*queuedChange{{hint: hint}, {hint: tt.second}}); e != nil {
			got = e.Rev
		}
		if got != tt.want {
			t.Errorf("%s: the batch begins with revision %q, want %q", name, got, tt.want)
		}
	}
}

// A Group lives as long as its process, and must not keep a queue for every block that it has ever written.
func TestQueuesEndWithTheirLastChange(t *testing.T) {
	g := NewGroup(memstore.New(memstore.Options{}).Store().Blocks, NewBackoff(nil, nil), GroupOptions{Now: time.Now})
	var callers sync.WaitGroup
	for range 20 {
		callers.Go(func() {
			_, err := g.Submit(t.Context(), netip.MustParsePrefix("10.0.0.0/30"), nil, func(e BlockEntry) (block.Block, bool, error) { return e.Value, false, nil }, nil)
			if !errors.Is(err, datastore.ErrNotFound) {
				t.Errorf("a change of a missing block: %v", err)
			}
		})
	}
	callers.Wait()
	if len(g.queues) != 0 {
		t.Errorf("%d blocks still have a queue", len(g.queues))
	}
}
