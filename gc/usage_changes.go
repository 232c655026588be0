// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"math"
	"net/netip"

	"github.com/allod/allod/internal/rules/fullness"
)

// usageChanges decides whether the addresses must be counted again soon. A pass looks at every
// allocation, so it comes early only if a pool may have become full, or may have room again.
type usageChanges struct {
	pools    []poolRoom // as of the last pass
	isUrgent bool       // a pool may have become full, or may have room again
}

// poolRoom is the number of addresses that a pool had left at the last pass, less those allocated since.
type poolRoom struct {
	cidr netip.Prefix
	left int64
}

// noteBlock notes a change of a block. before and after are nil where the block does not exist.
func (u *usageChanges) noteBlock(cidr netip.Prefix, before, after *blockRecord) {
	var gained int64
	if after != nil {
		gained += int64(len(after.held))
	}
	if before != nil {
		gained -= int64(len(before.held))
	}
	for i := range u.pools {
		p := &u.pools[i]
		if gained == 0 || !p.cidr.Overlaps(cidr) {
			continue
		}
		// A released address may have to cool down, so it does not count as room.
		p.left -= max(gained, 0)
		if p.left <= fullness.MostUnusable { // The last addresses may be those that no pod gets.
			u.isUrgent = true
		}
	}
}

// noteSnapshot starts again from the counts of a pass.
func (u *usageChanges) noteSnapshot(s Snapshot) {
	*u = usageChanges{}
	for _, p := range s.Pools {
		if p.IsInactive {
			continue
		}
		room := poolRoom{cidr: p.Pool.Spec.CIDR, left: math.MaxInt64}
		if p.Usage.Available.IsInt64() {
			room.left = p.Usage.Available.Int64()
		}
		u.pools = append(u.pools, room)
		// The end of a cooldown gives a full pool room again, and changes no block.
		if room.left <= fullness.MostUnusable && p.Usage.Cooling.Sign() > 0 {
			u.isUrgent = true
		}
	}
}
