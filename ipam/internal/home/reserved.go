// SPDX-License-Identifier: Apache-2.0

package home

import (
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// ReservedOf returns the ordinals that the home keeps for itself in each block of a family (Windows).
func (h *Home) ReservedOf(f pool.Family) block.HostReserved {
	if f == pool.V4 {
		return h.terms.Reserved4
	}
	return h.terms.Reserved6
}

// ReservedHandle is the handle of these ordinals.
const ReservedHandle block.HandleID = "windows-reserved-ipam-handle"

// Reserve returns b with these ordinals allocated, if it names the home. missing counts those that the home cannot get.
func (h *Home) Reserve(b block.Block) (next block.Block, missing int) {
	reserved := h.ReservedOf(pool.FamilyOf(b.CIDR.Addr()))
	if reserved.IsZero() || b.Affinity != h.Key {
		return b, 0
	}
	return b.Reserve(reserved, block.Request{Handle: ReservedHandle, Owner: block.Owner{Node: h.Name()}, Now: h.Store.Clock.Now()})
}

// canReserve reports whether the home can get all ordinals that it reserves in its block b.
func (h *Home) canReserve(b block.Block) bool {
	_, missing := h.Reserve(h.Collect(b))
	return missing == 0
}
