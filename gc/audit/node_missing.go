// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/block"
)

// reportMissingNodes reports nodes that do not exist any more and still have blocks or affinities.
func (a *audit) reportMissingNodes(f ObjectLookup) {
	type remains struct {
		blocks  map[netip.Prefix]bool
		claimed time.Time // when the node last acquired a block; it existed then
	}
	gone := map[string]*remains{}
	noteIfNodeGone := func(affinity block.Affinity, cidr netip.Prefix, claimed time.Time) {
		isNode := affinity == block.Host(affinity.Name)
		if !isNode || f.Node(affinity.Name) != owner.Absent {
			return
		}
		left := gone[affinity.Name]
		if left == nil {
			left = &remains{blocks: map[netip.Prefix]bool{}}
			gone[affinity.Name] = left
		}
		left.blocks[cidr] = true
		if claimed.After(left.claimed) {
			left.claimed = claimed
		}
	}
	for _, b := range a.Blocks {
		noteIfNodeGone(b.Affinity, b.CIDR, b.ClaimedAt)
	}
	for _, affinity := range a.Affinities {
		noteIfNodeGone(affinity.Key.Owner, affinity.Key.CIDR, affinity.PendingSince)
	}
	for _, name := range slices.Sorted(maps.Keys(gone)) {
		n, blocks := len(gone[name].blocks), "blocks"
		if n == 1 {
			blocks = "block"
		}
		found := a.add(NodeMissing, problem.AboutNode(name), "the node no longer exists, but still owns %d %s", n, blocks)
		a.softenIfRecent(found, gone[name].claimed)
	}
}
