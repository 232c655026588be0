// SPDX-License-Identifier: Apache-2.0

// Package fullness says whether a pool or a range is full (INV-13). That is not the same as having no available
// address, because not every pod can use the first and the last address of the pool.
package fullness

import (
	"math/big"
	"net/netip"

	"go4.org/netipx"

	"github.com/allod/allod/ipam/pool"
)

// Level is how full a pool or a range is. A fuller one has a higher level.
type Level uint8

// The levels.
const (
	HasRoom Level = iota
	// OnlyEnds means that only the network address is left, and perhaps the broadcast address. Pods on a layer-2
	// segment get neither.
	OnlyEnds
	// OnlyBroadcast means that only the broadcast address is left, which no pod gets unless it asks for it.
	OnlyBroadcast
	// Nothing means that no address is available.
	Nothing
)

// MostEnds is the most available addresses that a pool can have without having room.
const MostEnds = 2

// Count returns the figures that the commands, the pool's status and the metrics show for a pool or range at this level.
// u has the figures of its records. If no pod can get an address, the ends of the pool count as reserved, so that a
// pool is full exactly if no address is available. isOnSegment is called only if its answer matters.
func (l Level) Count(u pool.Usage, poolName string, isOnSegment func(poolName string) bool) pool.Usage {
	if l == OnlyBroadcast || (l == OnlyEnds && isOnSegment(poolName)) {
		return ReserveRest(u)
	}
	return u
}

// ReserveRest returns the figures of a full pool or range. The addresses that no pod gets count as reserved.
func ReserveRest(u pool.Usage) pool.Usage {
	u.Reserved, u.Available = new(big.Int).Add(u.Reserved, u.Available), new(big.Int)
	return u
}

// Of returns the level of the pool p, whose figures are u. isAvailable reports whether an address is among u.Available;
// it is asked only if few are.
func Of(p pool.Pool, u pool.Usage, isAvailable func(netip.Addr) bool) Level {
	if u.Available.Cmp(big.NewInt(MostEnds)) > 0 {
		return HasRoom
	}
	isLeft := func(end netip.Addr) bool { // Services can use both ends
		return pool.Role(p.Spec.CIDR, end) != "" && !p.Spec.AllowsAt(end, pool.UseLoadBalancer) && isAvailable(end)
	}
	others, level := u.Available.Int64(), Nothing
	if isLeft(netipx.PrefixLastIP(p.Spec.CIDR)) {
		others, level = others-1, OnlyBroadcast
	}
	if isLeft(p.Spec.CIDR.Addr()) {
		others, level = others-1, OnlyEnds
	}
	if others > 0 {
		return HasRoom
	}
	return level
}

// OfRange is Of for the range r of p.
func OfRange(p pool.Pool, r pool.AddressRange, u pool.Usage, isAvailable func(netip.Addr) bool) Level {
	return Of(p, u, func(addr netip.Addr) bool { return r.Contains(addr) && isAvailable(addr) })
}
