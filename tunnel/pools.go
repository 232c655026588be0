// SPDX-License-Identifier: Apache-2.0

package tunnel

import (
	"net/netip"
	"slices"

	"github.com/allod/allod/ipam/pool"
)

func isOn(m pool.TunnelMode) bool       { return m == pool.Always || m == pool.CrossSubnet }
func hasNATOutgoing(p pool.Pool) bool   { return p.Spec.NATOutgoing }
func isRoutedOrHasNAT(p pool.Pool) bool { return isRouted(p) || hasNATOutgoing(p) }

// isRouted reports whether p has a mode, so that Allod writes the routes to its blocks.
func isRouted(p pool.Pool) bool { return p.Spec.HasTunnel() }

// typeOf returns the tunnel that a routed pool asks for.
func typeOf(p *pool.Pool) Type {
	if isOn(p.Spec.IPIPMode) {
		return Type{IPIP, p.Family()}
	}
	return Type{VXLAN, p.Family()}
}

func isCrossSubnet(p *pool.Pool) bool {
	return p.Spec.VXLANMode == pool.CrossSubnet || p.Spec.IPIPMode == pool.CrossSubnet
}

// Pools are the pools of the pods' network. Disabled pools and pools that are being deleted belong
// to it, because their pods still run.
type Pools []pool.Pool

// podPools returns the pools of the pods' network. Pools that serve only Services are no part of it (case T37).
func (c ClusterFacts) podPools() Pools {
	return slices.DeleteFunc(c.livePools(), isOnlyForServices)
}

func isOnlyForServices(p pool.Pool) bool {
	return p.Spec.Allows(pool.UseLoadBalancer) && !p.Spec.Allows(pool.UseWorkload) && !p.Spec.Allows(pool.UseTunnel)
}

// withoutServiceRanges returns the addresses of the prefixes that are in no range for Services. A pool with such
// a range has no tunnel mode, so these ranges matter only for NAT.
func (ps Pools) withoutServiceRanges(prefixes []netip.Prefix) (rest []netip.Prefix) {
	var gaps []netip.Prefix
	for _, p := range ps {
		for _, r := range p.Spec.Ranges {
			if !slices.Contains(p.Spec.UsesOf(r), pool.UseLoadBalancer) {
				continue
			}
			for _, interval := range r.Intervals() {
				gaps = interval.AppendPrefixes(gaps)
			}
		}
	}
	for _, prefix := range prefixes {
		rest = append(rest, subtractPrefixes(prefix, gaps)...)
	}
	return rest
}

// livePools returns the pools that may have allocated addresses: those that are or were active, or have an
// affinity. The finalizer alone cannot tell, because "kubectl replace" removes it from a pool in use.
func (c ClusterFacts) livePools() (live []pool.Pool) {
	for i, p := range c.Pools {
		isOfPool := func(a Affinity) bool {
			return a.Key.CIDR.Overlaps(p.Spec.CIDR) && pool.OfBlock(c.Pools, a.Value.Pool, a.Key.CIDR) == i
		}
		wasActivated := p.Status.Finalizer && p.Status.Reason != "" && p.Status.Reason != pool.ReasonCIDROverlap
		isOrWasActive := p.Status.Allocatable || wasActivated
		if isOrWasActive || slices.ContainsFunc(c.Affinities, isOfPool) {
			live = append(live, p)
		}
	}
	return live
}

// poolOf returns the pool of a block or an address, or nil.
func (ps Pools) poolOf(cidr netip.Prefix) *pool.Pool {
	if i := pool.OfBlock(ps, "", cidr); i >= 0 {
		return &ps[i]
	}
	return nil
}

func (ps Pools) hasPoolFor(cidr netip.Prefix) bool { return ps.poolOf(cidr) != nil }

// isInRoutedPool reports whether a block or an address is in a routed pool.
func (ps Pools) isInRoutedPool(cidr netip.Prefix) bool {
	p := ps.poolOf(cidr)
	return p != nil && isRouted(*p)
}

// mergedRanges returns the addresses of the matching pools of a family, as few sorted prefixes.
func (ps Pools) mergedRanges(f pool.Family, match func(pool.Pool) bool) []netip.Prefix {
	var cidrs []netip.Prefix
	for _, p := range ps {
		if p.Family() == f && match(p) {
			cidrs = append(cidrs, p.Spec.CIDR)
		}
	}
	return mergePrefixes(cidrs)
}
