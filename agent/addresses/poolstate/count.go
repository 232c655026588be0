// SPDX-License-Identifier: Apache-2.0

package poolstate

import (
	"net/netip"
	"slices"

	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/snapshot"
	"github.com/allod/allod/internal/rules/fullness"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// The commands count from a snapshot of the records, and the collector from its last pass. Both apply
// [fullness.Remainder.Count], so that they call the same addresses free (INV-13).

// CountAddresses returns the figures of the pools of one address space, with their ranges and blocks.
func CountAddresses(s snapshot.Snapshot, findNetworks func(poolName string) fullness.Networks) ipam.Utilization {
	reserved := s.Reserved()
	all := s.Utilization(reserved)
	for i, p := range s.Pools {
		// Pools can overlap, so it must be p that decides whether an address is reserved.
		isAvailable := func(addr netip.Addr) bool {
			isTaken := slices.ContainsFunc(s.Find(addr), func(at snapshot.Place) bool { return at.Slot.State != block.Free })
			return !isTaken && !pool.NewUnassignable(p, reserved).Contains(addr)
		}
		u := &all.Pools[i]
		rest := fullness.Remainder{Pool: p, Usage: u.Usage, IsAvailable: isAvailable}
		u.Usage = rest.Count(findNetworks)
		for j, r := range u.Ranges {
			u.Ranges[j].Usage = rest.In(r.Range, r.Usage).Count(findNetworks)
		}
		if u.Available.Sign() == 0 {
			for j, b := range u.Blocks {
				u.Blocks[j].Usage = fullness.ReserveRest(b.Usage)
			}
		}
	}
	return all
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
