// SPDX-License-Identifier: Apache-2.0

package home

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/allod/allod/internal/rules/subnets"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// TakeOver reports whether the host may have a block as it is now. If so, it returns the block with the
// host as its home. It writes nothing.
type TakeOver func(block.Block) (next block.Block, ok bool)

// TryAcquire is the usual TakeOver. The host may have a block that names it already, or that has no
// home. With strictAffinity or nodeSubnets no other node may use the block.
func (h *Home) TryAcquire(b block.Block) (block.Block, bool) {
	if !b.Affinity.IsZero() {
		return b, b.Affinity == h.Key
	}
	if p, _ := h.View.PoolOf("", b.CIDR); !h.MayBorrowIn(p) && !h.isUsedOnlyByHost(b) {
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

// IsKeptSubnet reports whether b, an empty block of p, is the subnet that its node keeps. It reads the other blocks of
// that node from the store, if the node has affinities for any.
func (h *Home) IsKeptSubnet(ctx context.Context, p pool.Pool, b block.Block) (bool, error) {
	if !subnets.AreKeptIn(p) || b.Affinity.Type != block.HostAffinity {
		return false, nil
	}
	all, err := h.ListAllAffinities(ctx)
	if err != nil {
		return false, err
	}
	var others []subnets.Block
	for _, a := range all {
		if a.Key.Owner != b.Affinity || a.Key.CIDR == b.CIDR || !p.HasBlock(a.Key.CIDR) {
			continue
		}
		switch e, err := h.Store.Blocks.Get(ctx, a.Key.CIDR); {
		case errors.Is(err, datastore.ErrNotFound):
		case err != nil:
			return false, fmt.Errorf("read block %s: %w", a.Key.CIDR, err)
		case isConfirmedFor(a, e):
			others = append(others, subnets.Of(e.Value))
		}
	}
	return subnets.IsKept(subnets.Of(b), others), nil
}

// isRecentlyAcquired reports whether b got its home less than MinTenure ago. A time that is more than
// MinTenure in the future comes from a wrong clock, and does not protect the block (case C10).
func isRecentlyAcquired(b block.Block, now time.Time) bool {
	return b.ClaimedAt.After(now.Add(-MinTenure)) && b.ClaimedAt.Before(now.Add(MinTenure))
}
