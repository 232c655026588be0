// SPDX-License-Identifier: Apache-2.0

package network

import (
	"net/netip"
	"reflect"
	"slices"

	"github.com/allod/allod/internal/storecache"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/tunnel"
)

type blockEntry = datastore.Entry[netip.Prefix, block.Block]

// allocationsIn returns the allocations of a node in one block.
func allocationsIn(e blockEntry, node string) (all []tunnel.Allocation) {
	for _, h := range ipam.AllocationsIn(e, node) {
		all = append(all, tunnel.Allocation{Addr: h.Addr, Block: h.Block, BlockUID: h.BlockUID, Slot: h.Slot})
	}
	return all
}

// findAllocation returns the node's allocation of an address, as last seen.
func findAllocation(cache *storecache.Store, node string, a netip.Addr) (tunnel.Allocation, bool) {
	for _, e := range cache.LastSeen() {
		if !e.Key.Contains(a) {
			continue
		}
		for _, held := range allocationsIn(e, node) {
			if held.Addr == a {
				return held, true
			}
		}
	}
	return tunnel.Allocation{}, false
}

// seenBlocks are the blocks of a node as the loop has last seen them.
type seenBlocks map[netip.Prefix]blockEntry

// update replaces the blocks, and reports whether the node has got, changed or lost an allocation that matters. It
// looks only into the blocks that have changed.
func (seen seenBlocks) update(blocks []blockEntry, node string, matters func(tunnel.Allocation) bool) (hasChanged bool) {
	listRelevant := func(e blockEntry) []tunnel.Allocation {
		return slices.DeleteFunc(allocationsIn(e, node), func(a tunnel.Allocation) bool { return !matters(a) })
	}
	isSame := func(a, b tunnel.Allocation) bool { return reflect.DeepEqual(a, b) }
	for _, e := range blocks {
		old, wasSeen := seen[e.Key]
		if wasSeen && old.UID == e.UID && old.Rev == e.Rev {
			continue
		}
		seen[e.Key] = e
		hasChanged = hasChanged || !wasSeen || !slices.EqualFunc(listRelevant(old), listRelevant(e), isSame)
	}
	if len(seen) == len(blocks) {
		return hasChanged
	}
	seen.replaceAndListHeld(blocks, node) // the node has lost a block
	return true
}

// replaceAndListHeld replaces the blocks, and returns the node's allocations in them.
func (seen seenBlocks) replaceAndListHeld(blocks []blockEntry, node string) (all []tunnel.Allocation) {
	clear(seen)
	for _, e := range blocks {
		seen[e.Key] = e
		all = append(all, allocationsIn(e, node)...)
	}
	return all
}

// haveAllocationsChanged reports whether a block has changed since the last look in a way that needs a pass. The
// ADD or DEL of an ordinary pod does not.
func (n *Network) haveAllocationsChanged() bool {
	matters := tunnel.Allocation.IsTunnelAddress
	if plan := n.last.Load().plan; plan != nil {
		matters = plan.DependsOn
	}
	return n.blocks.update(n.agent.Cache.LastSeen(), n.agent.Node, matters)
}
