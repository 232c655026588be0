// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"math/big"
	"slices"

	"go4.org/netipx"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// hasOnlyBroadcastLeft reports whether the only available address of a pool is its broadcast address, which no pod
// gets unasked. It is false for a pool that serves Services, because they can use every address.
func (p *pass) hasOnlyBroadcastLeft(use PoolUse) bool {
	spec := use.Pool.Spec
	if use.Usage.Available.Cmp(big.NewInt(1)) != 0 || slices.Contains(spec.AllowedUses, pool.UseLoadBalancer) {
		return false
	}
	last := netipx.PrefixLastIP(spec.CIDR)
	isBroadcast := pool.Role(spec.CIDR, last) != ""
	if !isBroadcast || use.Unassignable.Contains(last) {
		return false
	}
	for _, r := range p.state.blocks.items {
		if slices.ContainsFunc(r.held, func(h packedSlot) bool { return block.AddrAt(r.cidr, int(h.ordinal)) == last }) {
			return false
		}
	}
	return true
}
