// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"errors"
	"net/netip"

	"github.com/allod/allod/ipam/internal/search"
	"github.com/allod/allod/ipam/pool"
)

// Guard keeps new addresses out of ranges in which the store may have lost records. It does not
// apply to addresses that are in use already.
//
// With any Guard, also the zero one, a block that is missing or has no home gives no new address while a
// confirmed affinity shows that it has had one. A host with IsCompared may acquire its own blocks again.
type Guard struct {
	// IsCompared, unless nil, reports whether the store records all addresses of a pool that are
	// in use on the host. It must not block.
	IsCompared func(pool.Pool) bool
	// AwaitCompared is required with IsCompared. It waits until one of the pools is compared, and
	// returns the reason if that takes too long.
	AwaitCompared func(context.Context, []pool.Pool) error
	// WasUsed, unless nil, reports whether there is another sign that some other host uses a block.
	// Then the block is not created either.
	WasUsed func(netip.Prefix) bool
	// Withheld, unless nil, returns addresses that are in use although the store may have them as
	// free. It is asked before each attempt to take from a block, and gets that block's CIDR and UID.
	Withheld func(ctx context.Context, cidr netip.Prefix, uid string) ([]netip.Addr, error)
	// IsDisputed, unless nil, reports whether another pod may have an address that a new sandbox is about to take over
	// from an earlier sandbox or pod. isNeeded says that the request cannot do with another address.
	IsDisputed func(ctx context.Context, h Allocation, isNeeded bool) (bool, error)
}

var errDisputed = errors.New("another pod reports it too, and its record was rebuilt or restored: run kubectl allod check")

// forSearch returns the part of g that is about new addresses. g may be nil.
func (g *Guard) forSearch() *search.Guard {
	if g == nil {
		return nil
	}
	return &search.Guard{IsCompared: g.IsCompared, AwaitCompared: g.AwaitCompared, WasUsed: g.WasUsed, Withheld: g.Withheld}
}
