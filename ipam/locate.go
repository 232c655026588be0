// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// Located is an allocated address with its pool.
type Located struct {
	Allocation
	Pool pool.Pool      // the zero Pool if the block has outlived its pool
	Home block.Affinity // the home of the block; zero if it has none
}

// Assignment returns l in the form in which Assign returns addresses.
func (l Located) Assignment() Assignment {
	return Assignment{Addr: l.Addr, Block: l.Block, BlockUID: l.BlockUID, Seq: l.Seq, Pool: l.Pool}
}

// Release returns the release of exactly this allocation (INV-8).
func (h Allocation) Release() Release {
	return Release{Block: h.Block, Release: block.Release{Addr: h.Addr, Seq: h.Seq, Handle: h.Handle, BlockUID: h.BlockUID}}
}

// Locate returns the allocated addresses among addrs, once each and in address order. It reads each
// of their blocks once, consistently.
func (c *Client) Locate(ctx context.Context, addrs ...netip.Addr) ([]Located, error) {
	if len(addrs) == 0 {
		return nil, nil
	}
	v, err := c.store.ReadCachedView(ctx)
	if err != nil {
		return nil, err
	}
	var out []Located
	var e blockEntry // the block read last; the addresses are sorted, so those of one block follow each other
	find := c.store.NewBlockFinder(v)
	for _, addr := range slices.Compact(slices.SortedFunc(slices.Values(addrs), netip.Addr.Compare)) {
		if !e.Key.Contains(addr) {
			if e, err = find.ReadBlock(ctx, addr); err != nil {
				return nil, fmt.Errorf("read the block of %s: %w", addr, err)
			}
		}
		if s, ok := e.Value.Slot(addr); ok && s.State == block.Allocated {
			p, _ := find.View.PoolOf("", e.Key)
			out = append(out, Located{Allocation{addr, Attributes{s, e.Key, e.UID}}, p, e.Value.Affinity})
		}
	}
	return out, nil
}
