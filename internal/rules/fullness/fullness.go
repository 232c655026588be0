// SPDX-License-Identifier: Apache-2.0

// Package fullness says how many addresses of a pool or a range are free (INV-13). Not all that the records leave are,
// because not every pod can use the first and the last address of the pool, or that of a router.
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
	// IsSegment says that pods have addresses of the pool on a layer-2 segment.
	IsSegment bool
	// Routers are the gateways of the networks' routes, which no pod gets unless it asks for them.
	Routers []netip.Addr
}

// MostUnusable is the most available addresses that a pool can have and count as full: its two ends, and two routers.
const MostUnusable = 4

// DependsOnRouters reports whether the routers of the networks are looked up to count u, the figures of p or of a part of it.
// The lookup is expensive in a large cluster, so a pool of the pod network gets it only when it is nearly full.
func DependsOnRouters(p pool.Pool, u pool.Usage) bool {
	return u.Available.Sign() > 0 && (p.Spec.CanBeLAN() || u.Available.Cmp(big.NewInt(MostUnusable)) <= 0)
}

// ListEnds returns the network and the broadcast address of p, if it has them.
func ListEnds(p pool.Pool) []netip.Addr {
	cidr := p.Spec.CIDR
	return slices.DeleteFunc([]netip.Addr{cidr.Addr(), netipx.PrefixLastIP(cidr)}, func(end netip.Addr) bool { return pool.Role(cidr, end) == "" })
}

// Remainder is what the records leave of a pool, or of one of its ranges.
type Remainder struct {
	Pool  pool.Pool
	Usage pool.Usage
	// IsAvailable reports whether an address is among Usage.Available. It is asked only about the ends and the routers.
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

// ListUnusable returns the available addresses that do not count as free. The network address is one of them, although a pod
// under ptp can get it, because no record says whether the next pod will be on a LAN.
func (r Remainder) ListUnusable(findNetworks func(poolName string) Networks) []netip.Addr {
	if r.Usage.Available.Sign() == 0 { // A pool that is not active has none, whatever its records leave.
		return nil
	}
	addrs := ListEnds(r.Pool)
	if DependsOnRouters(r.Pool, r.Usage) {
		addrs = append(addrs, findNetworks(r.Pool.Name).Routers...)
	}
	slices.SortFunc(addrs, netip.Addr.Compare)
	return slices.DeleteFunc(slices.Compact(addrs), func(addr netip.Addr) bool { return !r.isAvailableOnlyToPods(addr) })
}

// isAvailableOnlyToPods is false if a Service can get addr. It gets any address but the ends of a subnet with a gateway.
func (r Remainder) isAvailableOnlyToPods(addr netip.Addr) bool {
	isEndOfSegment := r.Pool.HasGateway() && pool.Role(r.Pool.Spec.CIDR, addr) != ""
	isForServices := r.Pool.Spec.AllowsAt(addr, pool.UseLoadBalancer) && !isEndOfSegment
	return r.Pool.Spec.CIDR.Contains(addr) && !isForServices && r.IsAvailable(addr)
}

// HasOnlyBroadcastLeft reports whether the one available address is the broadcast address, which no pod gets unasked.
func (r Remainder) HasOnlyBroadcastLeft() bool {
	last := netipx.PrefixLastIP(r.Pool.Spec.CIDR)
	return r.Usage.Available.Cmp(big.NewInt(1)) == 0 && pool.Role(r.Pool.Spec.CIDR, last) != "" && r.isAvailableOnlyToPods(last)
}

// Count returns the figures that the commands, the pool's status and the metrics show. The unusable addresses count as reserved.
func (r Remainder) Count(findNetworks func(poolName string) Networks) pool.Usage {
	return Reserve(r.Usage, len(r.ListUnusable(findNetworks)))
}

// Reserve returns u with n of its available addresses counted as reserved.
func Reserve(u pool.Usage, n int) pool.Usage {
	moved := big.NewInt(int64(n))
	u.Reserved, u.Available = new(big.Int).Add(u.Reserved, moved), new(big.Int).Sub(u.Available, moved)
	return u
}

// ReserveRest returns the figures of a full pool or range. The addresses that no pod gets count as reserved.
func ReserveRest(u pool.Usage) pool.Usage {
	u.Reserved, u.Available = new(big.Int).Add(u.Reserved, u.Available), new(big.Int)
	return u
}
