// SPDX-License-Identifier: Apache-2.0

// Package migration has the marks that a migration from another allocator leaves in a store: its record, the names of
// its pools, and locked ranges. Daemons and commands heed them. Package migrations carries them out.
package migration

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/pool"
)

// The names of the sources, as the command line has them.
const (
	Flannel     = "flannel"
	HostLocal   = "host-local"
	Whereabouts = "whereabouts"
)

// Direction says where a move is going.
type Direction string

// The directions. After the first step of Finish, no Rollback is possible.
const (
	Forward  Direction = "forward"
	Rollback Direction = "rollback"
	Finish   Direction = "finish"
)

// Command returns the command line that continues a move in this direction.
func (d Direction) Command(source string) problem.Command {
	if d == Forward {
		return problem.OwnCommand("migrate %s", source)
	}
	return problem.OwnCommand("migrate %s --%s", source, string(d))
}

// PoolName names the pool, and the reservation, that a move makes for a subnet of the default address space.
func PoolName(source string, cidr netip.Prefix) string { return PoolNameIn("", source, cidr) }

// PoolNameIn is [PoolName] for any address space.
func PoolNameIn(space, source string, cidr netip.Prefix) string {
	if space != "" {
		source += "-" + space
	}
	return source + "-" + strings.NewReplacer(":", "-", "/", "-").Replace(cidr.String())
}

// SourceOf returns the source of the move that has made p, or "" if p has another name than a move gives.
func SourceOf(p pool.Pool) string {
	for _, source := range []string{Flannel, HostLocal, Whereabouts} {
		if OriginalCIDR(p, source).IsValid() {
			return source
		}
	}
	return ""
}

// OriginalCIDR returns the CIDR with which a move from source has made p. The pool may have been widened or narrowed
// since. The result is the zero Prefix if no such move has made p.
func OriginalCIDR(p pool.Pool, source string) netip.Prefix {
	for _, cidr := range append([]netip.Prefix{p.Spec.CIDR}, p.FormerCIDRs...) {
		if p.Name == PoolNameIn(p.Spec.AddressSpace, source, cidr) {
			return cidr
		}
	}
	return netip.Prefix{}
}

// LockRange closes a range to containers, because a network of the host still takes its addresses from host-local.
// It then allows only tunnel addresses, which one host never asks for.
func LockRange(r *pool.AddressRange) { r.AllowedUses = []pool.Use{pool.UseTunnel} }

// IsLocked reports whether r is as [LockRange] leaves it.
func IsLocked(r pool.AddressRange) bool {
	return slices.Equal(r.AllowedUses, []pool.Use{pool.UseTunnel})
}
