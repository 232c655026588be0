// SPDX-License-Identifier: Apache-2.0

package home

import (
	"time"

	"github.com/allod/allod/ipam/block"
)

// TakeOver reports whether the host may have a block as it is now. If so, it returns the block with the
// host as its home. It writes nothing.
type TakeOver func(block.Block) (next block.Block, ok bool)

// TryAcquire is the usual TakeOver. The host may have a block that names it already, or that has no
// home. With strictAffinity no other node may use the block.
func (h *Home) TryAcquire(b block.Block) (block.Block, bool) {
	if !b.Affinity.IsZero() {
		return b, b.Affinity == h.Key
	}
	if h.View.Config.StrictAffinity && !h.isUsedOnlyByHost(b) {
		return b, false
	}
	b = b.WithAffinity(h.Key, h.Store.Clock.Now())
	return b, h.canReserve(b)
}

// isUsedOnlyByHost reports whether no other node has the affinity of b or an address in it.
func (h *Home) isUsedOnlyByHost(b block.Block) bool {
	for _, n := range b.Nodes() {
		if n != h.Name() {
			return false
		}
	}
	return true
}

// MinTenure is how long a host keeps a block that it has acquired, even an empty one, before another host
// may take it over.
const MinTenure = time.Minute

// TryReclaim is a TakeOver like TryAcquire. It also takes an empty block from a node that has had it
// for MinTenure. It never takes the block of a virtual home.
func (h *Home) TryReclaim(b block.Block) (block.Block, bool) {
	now := h.Store.Clock.Now()
	collected, _ := b.Collect(now, h.View.Config.IPCooldown)
	switch {
	case b.Affinity == h.Key:
		return b, false
	case b.Affinity.IsZero():
		return h.TryAcquire(b)
	case b.Affinity.Type != block.HostAffinity, !collected.Empty(), isRecentlyAcquired(b, now):
		return b, false
	}
	b = b.WithAffinity(h.Key, now)
	return b, h.canReserve(b)
}

// isRecentlyAcquired reports whether b got its home less than MinTenure ago. A time that is more than
// MinTenure in the future comes from a wrong clock, and does not protect the block (case C10).
func isRecentlyAcquired(b block.Block, now time.Time) bool {
	return b.ClaimedAt.After(now.Add(-MinTenure)) && b.ClaimedAt.Before(now.Add(MinTenure))
}
