// SPDX-License-Identifier: Apache-2.0

// Package fullness says whether a pool or a range is full (INV-13). That is not the same as having no available
// address, because not every pod can use the first and the last address of the pool, or that of a router.
package fullness

import (
	"math/big"
	"net/netip"
	"slices"

	"go4.org/netipx"

	"github.com/allod/allod/ipam/pool"
)

// Networks is what the nodes know about the networks that use a pool.
type Networks struct {
	// IsSegment says that pods have addresses of the pool on a layer-2 segment. They do not get its network address.
	IsSegment bool
	// Routers are the gateways of the networks' routes, which no pod gets unless it asks for them.
	Routers []netip.Addr
}

// MostUnusable is the most available addresses that a pool can have and count as full: its two ends, and two routers.
const MostUnusable = 4

// HasFewLeft reports whether it depends on the available addresses themselves if u are the figures of a full pool or range.
func HasFewLeft(u pool.Usage) bool {
	return u.Available.Sign() > 0 && u.Available.Cmp(big.NewInt(MostUnusable)) <= 0
}

// Remainder is what the records leave of a pool, or of one of its ranges.
type Remainder struct {
	Pool  pool.Pool
	Usage pool.Usage
	// IsAvailable reports whether an address is among Usage.Available. It is called only if few are.
	IsAvailable func(netip.Addr) bool
}

// NewRemainder returns the remainder of a pool of which these addresses are unassignable, and these allocated or cooling.
func NewRemainder(p pool.Pool, u pool.Usage, unassignable pool.Unassignable, taken []netip.Addr) Remainder {
	return Remainder{p, u, func(addr netip.Addr) bool { return !unassignable.Contains(addr) && !slices.Contains(taken, addr) }}
}

// In returns the remainder of a range of the pool, whose figures are u.
func (r Remainder) In(part pool.AddressRange, u pool.Usage) Remainder {
	return Remainder{r.Pool, u, func(addr netip.Addr) bool { return part.Contains(addr) && r.IsAvailable(addr) }}
}

// IsUnusable reports whether addresses are available, but no pod on these networks gets one of them.
func (r Remainder) IsUnusable(on Networks) bool {
	if !HasFewLeft(r.Usage) {
		return false
	}
	cidr := r.Pool.Spec.CIDR
	ends := []netip.Addr{netipx.PrefixLastIP(cidr)}
	if on.IsSegment {
		ends = append(ends, cidr.Addr())
	}
	ends = slices.DeleteFunc(ends, func(end netip.Addr) bool { return pool.Role(cidr, end) == "" })
	unusable := map[netip.Addr]bool{}
	for _, addr := range slices.Concat(ends, on.Routers) {
		isForServices := r.Pool.Spec.AllowsAt(addr, pool.UseLoadBalancer) // Services can use any address.
		if cidr.Contains(addr) && !isForServices && r.IsAvailable(addr) {
			unusable[addr] = true
		}
	}
	return int64(len(unusable)) == r.Usage.Available.Int64()
}

// Count returns the figures that the commands, the pool's status and the metrics show. If no pod can get an address, the
// rest counts as reserved, so that a pool is full exactly if no address is available. findNetworks is called only if
// few addresses are left.
func (r Remainder) Count(findNetworks func(poolName string) Networks) pool.Usage {
	if HasFewLeft(r.Usage) && r.IsUnusable(findNetworks(r.Pool.Name)) {
		return ReserveRest(r.Usage)
	}
	return r.Usage
}

// ReserveRest returns the figures of a full pool or range. The addresses that no pod gets count as reserved.
func ReserveRest(u pool.Usage) pool.Usage {
	u.Reserved, u.Available = new(big.Int).Add(u.Reserved, u.Available), new(big.Int)
	return u
}
