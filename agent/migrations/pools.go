// SPDX-License-Identifier: Apache-2.0

package migrations

import (
	"net/netip"
	"slices"
	"strings"

	"go4.org/netipx"

	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/pool"
)

// ShortName turns the name of a network into the name of a range or an address space. It leaves room for a suffix
// of nine characters.
func ShortName(network string) string {
	const longest = 54
	name := strings.Map(func(r rune) rune {
		if (r >= 'a' && r <= 'z') || (r >= '0' && r <= '9') {
			return r
		}
		return '-'
	}, strings.ToLower(network))
	name = strings.Trim(name[:min(len(name), longest)], "-")
	if name == "" {
		return "network"
	}
	return name
}

// NewRange returns the range of a pool that has these addresses.
func NewRange(name string, addrs *netipx.IPSet) pool.AddressRange {
	r := pool.AddressRange{Name: name}
	for _, interval := range addrs.Ranges() {
		r.Addresses = append(r.Addresses, pool.IntervalOf(interval))
	}
	return r
}

// FindSurplus returns the addresses that a pool without ranges would hand out, and that are not in used. The
// gateway may be the zero Addr.
func FindSurplus(cidr netip.Prefix, gateway netip.Addr, used *netipx.IPSet) []netip.Prefix {
	var b netipx.IPSetBuilder
	b.AddPrefix(cidr)
	b.RemoveSet(used)
	b.Remove(gateway)
	for _, end := range []netip.Addr{cidr.Addr(), netipx.PrefixLastIP(cidr)} {
		if pool.Role(cidr, end) != "" {
			b.Remove(end)
		}
	}
	set, _ := b.IPSet() // a missing gateway removes nothing
	return set.Prefixes()
}

// ListReferences returns the entries of ipv4Pools or ipv6Pools with which a network gets the addresses used
// from p. These are the ranges that have some of the addresses, or else the pool as such.
func ListReferences(p pool.Pool, used *netipx.IPSet) (references []string) {
	for _, r := range p.Spec.Ranges {
		reference := p.Name
		if r.Name != "" {
			reference += "/" + r.Name
		}
		if slices.ContainsFunc(r.Intervals(), used.OverlapsRange) && !slices.Contains(references, reference) {
			references = append(references, reference)
		}
	}
	if references == nil {
		return []string{p.Name}
	}
	return references
}

// IsInUse reports whether an address of p is allocated. No advice may then be to delete the pool.
func IsInUse(s snapshot.Snapshot, p pool.Pool) bool {
	return slices.ContainsFunc(s.In(p.Spec.AddressSpace).Blocks, func(b snapshot.Block) bool {
		return p.Spec.CIDR.Overlaps(b.CIDR) && b.Counts().Allocated > 0
	})
}
