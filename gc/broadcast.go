// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"math/big"
	"net/netip"
	"slices"

	"go4.org/netipx"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// hasOnlyBroadcastLeft reports whether the only available address in a part of a pool is the pool's broadcast
// address, which no pod gets unasked. It is false if that address is for Services, because they can use it.
func (p *pass) hasOnlyBroadcastLeft(use PoolUse, part pool.Usage, isInPart func(netip.Addr) bool) bool {
	spec := use.Pool.Spec
	last := netipx.PrefixLastIP(spec.CIDR)
	if part.Available.Cmp(big.NewInt(1)) != 0 || !isInPart(last) || spec.AllowsAt(last, pool.UseLoadBalancer) {
		return false
	}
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
