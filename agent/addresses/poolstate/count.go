// SPDX-License-Identifier: Apache-2.0

package poolstate

import (
	"net/netip"
	"slices"

	"github.com/allod/allod/gc"
	"github.com/allod/allod/internal/rules/fullness"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// The commands count from a snapshot of the records, and the collector from its last pass. Both apply
// [fullness.Remainder.Count], so that they call the same addresses free (INV-13).

// Space has the records of one address space, prepared for questions about each of its pools.
type Space struct {
	records      snapshot.Snapshot
	finder       snapshot.Finder
	usage        ipam.Utilization
	unassignable []pool.Unassignable // in the order of the pools
}

// NewSpace counts the records of s.
func NewSpace(s snapshot.Snapshot) Space {
	return Space{s, snapshot.NewFinder(s), s.Utilization(s.Reserved()), pool.IndexReservations(s.Reserved()).ListUnassignable(s.Pools)}
}

// CountAddresses returns the figures of the pools of one address space, with their ranges and blocks.
func CountAddresses(s snapshot.Snapshot, findNetworks func(poolName string) fullness.Networks) ipam.Utilization {
	space := NewSpace(s)
	all := space.usage
	for i := range s.Pools {
		u := &all.Pools[i]
		rest := space.findRemainder(i)
		u.Usage = rest.Count(findNetworks)
		for j, r := range u.Ranges {
			u.Ranges[j].Usage = rest.In(r.Range, r.Usage).Count(findNetworks)
		}
		for _, addr := range rest.ListUnusable(findNetworks) {
			if j := slices.IndexFunc(u.Blocks, func(b ipam.BlockUtilization) bool { return b.CIDR.Contains(addr) }); j >= 0 {
				u.Blocks[j].Usage = fullness.Reserve(u.Blocks[j].Usage, 1)
			}
		}
	}
	return all
}

// findRemainder returns what the records leave of the pool with this index.
func (s Space) findRemainder(i int) fullness.Remainder {
	p := s.records.Pools[i]
	// Pools can overlap. As in its figures, only the blocks of p count.
	isTaken := func(at snapshot.Place) bool {
		return at.Slot.State != block.Free && s.records.InPool(p, at.Block.Pool, at.Block.CIDR)
	}
	return fullness.Remainder{Pool: p, Usage: s.usage.Pools[i].Usage, IsAvailable: func(addr netip.Addr) bool {
		return !s.unassignable[i].Contains(addr) && !slices.ContainsFunc(s.finder.Find(addr), isTaken)
	}}
}

// CountUses returns the pools of a collector's pass with the figures for their status and the metrics.
func CountUses(pools []gc.PoolUse, findNetworks func(poolName string) fullness.Networks) []gc.PoolUse {
	pools = slices.Clone(pools)
	for i := range pools {
		p := &pools[i]
		rest := fullness.NewRemainder(p.Pool, p.Usage, p.Unassignable, p.Taken)
		p.Usage = rest.Count(findNetworks)
		p.Ranges = slices.Clone(p.Ranges)
		for j, r := range p.Ranges {
			p.Ranges[j].Usage = rest.In(r.Range, r.Usage).Count(findNetworks)
		}
	}
	return pools
}
