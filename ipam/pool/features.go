// SPDX-License-Identifier: Apache-2.0

package pool

import (
	"crypto/sha256"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"go4.org/netipx"
)

// Feature is something in the spec of a pool that an older version would ignore, and so misread the pool.
type Feature string

// The features of this version.
const (
	FeatureRanges        Feature = "Ranges"
	FeatureAddressSpaces Feature = "AddressSpaces"
	FeatureNodeSubnets   Feature = "NodeSubnets"
	// No spec needs featureRangesOnly. But stored pools list it, and the collector of 04ad5e65 waits until all agents report it.
	featureRangesOnly Feature = "RangesOnly"
)

// KnownFeatures returns the features that this version supports.
func KnownFeatures() []Feature {
	return []Feature{FeatureAddressSpaces, FeatureNodeSubnets, FeatureRanges, featureRangesOnly}
}

// Features returns the features that s uses, sorted.
func (s Spec) Features() []Feature {
	var used []Feature
	if s.AddressSpace != "" {
		used = append(used, FeatureAddressSpaces)
	}
	if s.NodeSubnets {
		used = append(used, FeatureNodeSubnets)
	}
	if len(s.Ranges) > 0 {
		used = append(used, FeatureRanges)
	}
	return used
}

// CheckFeatures returns an error if a newer version has marked p with a feature that this one does not
// know. Such a pool is neither used nor changed.
func (p Pool) CheckFeatures() error {
	for _, f := range p.Features {
		if !slices.Contains(KnownFeatures(), f) {
			return fmt.Errorf("it needs the feature %q, which this version of Allod does not have; upgrade Allod", string(f))
		}
	}
	return nil
}

const (
	guardPrefix = "allod-ranges-"
	// maxGuardCIDRs is the size of the largest reservation that the API server accepts.
	maxGuardCIDRs = 4096
)

// GuardName returns the name of the reservation that [Pool.Guard] returns for the pool with this name.
func GuardName(poolName string) string {
	const longest = 253
	if len(guardPrefix)+len(poolName) > longest {
		return fmt.Sprintf("%s%x", guardPrefix, sha256.Sum256([]byte(poolName)))
	}
	return guardPrefix + poolName
}

// needsGuard reports whether one of the features closes addresses that an older version would assign.
func needsGuard(features ...[]Feature) bool {
	return slices.ContainsFunc(slices.Concat(features...), func(f Feature) bool { return f != FeatureNodeSubnets })
}

// IsGuard reports whether r has the name of a [Pool.Guard].
func (r Reservation) IsGuard() bool { return strings.HasPrefix(r.Name, guardPrefix) }

// AppliesTo reports whether r withholds its addresses in p. A guard is for older versions. This version heeds it only
// if its pool has lost its ranges or its address space, as after a rollback of the CRDs.
func (r Reservation) AppliesTo(p Pool) bool {
	if r.IsGuard() {
		return r.Name == GuardName(p.Name) && !needsGuard(p.Spec.Features(), p.Written().Features())
	}
	return r.AddressSpace == p.Spec.AddressSpace
}

// Guard returns the reservation that keeps older versions inside the ranges of p. They ignore the ranges,
// so it has every address that not all requests for the pool may get. The ranges of an edit that waits
// for the agents count too. The reservation has no CIDRs if none is needed.
//
// Older versions would take a pool in an address space for one of the default space, so its guard has the
// whole CIDR. Every guard is in the default space, so that a rollback of the CRDs cannot change it.
func (p Pool) Guard() Reservation {
	guard := Reservation{Name: GuardName(p.Name)}
	if p.Spec.AddressSpace != "" {
		guard.CIDRs = []netip.Prefix{p.Spec.CIDR}
		return guard
	}
	closed := p.Spec.spansNotForAll()
	if p.isEditSeenByOlderVersions() {
		closed = append(closed, p.Edit.Spec.spansClosedWhileWaiting()...)
	}
	for _, s := range mergeSpans(closed) {
		guard.CIDRs = netipx.IPRangeFrom(s.lo.addr(p.Family()), s.hi.addr(p.Family())).AppendPrefixes(guard.CIDRs)
	}
	if len(guard.CIDRs) > maxGuardCIDRs {
		guard.CIDRs = []netip.Prefix{p.Spec.CIDR}
	}
	return guard
}

// spansNotForAll returns the addresses that some request for the pool as such may not get.
func (s Spec) spansNotForAll() []span {
	if len(s.Ranges) == 0 {
		return nil
	}
	isRestricted := func(r AddressRange) bool {
		lacksUse := func(use Use) bool { return !slices.Contains(s.UsesOf(r), use) }
		return r.AssignmentMode != Automatic || r.hasSelector() || slices.ContainsFunc(s.AllowedUses, lacksUse)
	}
	return spansOutside(s.CIDR, slices.DeleteFunc(slices.Clone(s.Ranges), isRestricted))
}

// spansClosedWhileWaiting returns the addresses that no version assigns while the edit s waits. The pool must go on
// serving, so if none of the new ranges is for all requests, those for pods stay open. In a pool for Services, those
// for Services do.
func (s Spec) spansClosedWhileWaiting() []span {
	closed := s.spansNotForAll()
	if !slices.Equal(closed, []span{spanOf(s.CIDR)}) {
		return closed
	}
	use := UseWorkload
	if slices.Contains(s.AllowedUses, UseLoadBalancer) {
		use = UseLoadBalancer
	}
	return spansOutside(s.CIDR, slices.DeleteFunc(slices.Clone(s.Ranges), func(r AddressRange) bool { return !slices.Contains(s.UsesOf(r), use) }))
}

// withheldUntilRanges returns what this version withholds in place of the guard while the first ranges of p wait.
// The guard may be their final one already, which can close the whole pool.
func (p Pool) withheldUntilRanges() []span {
	if len(p.Spec.Ranges) > 0 || p.Edit == nil || p.Spec.AddressSpace != "" {
		return nil
	}
	next := p.Edit.Spec
	next.CIDR = p.Spec.CIDR
	return next.spansClosedWhileWaiting()
}

// PlanGuard returns the guard of p, and whether it differs from the one among the stored reservations. was
// is p before the decision of admission. A guard without CIDRs is to be deleted. That happens only if
// admission has written it for this pool, so the guard of ranges that a rollback has removed stays.
//
// The guard of a pool in an address space leaves out the pools in ofDefaultSpace, which older versions must serve.
func PlanGuard(was, p Pool, stored []Reservation, ofDefaultSpace []Pool) (guard Reservation, differs bool) {
	guard = p.Guard()
	if p.Spec.AddressSpace != "" {
		guard.CIDRs = subtractPools(p.Spec.CIDR, ofDefaultSpace)
	}
	if !p.Status.Finalizer { // the pool has never been active, or is about to disappear
		guard.CIDRs = nil
	}
	i := slices.IndexFunc(stored, func(r Reservation) bool { return r.Name == guard.Name })
	switch {
	case p.CheckFeatures() != nil:
		return guard, false
	case i < 0:
		return guard, len(guard.CIDRs) > 0
	case len(guard.CIDRs) == 0:
		return guard, needsGuard(was.Features, p.Spec.Features())
	}
	return guard, !slices.Equal(stored[i].CIDRs, guard.CIDRs)
}

// subtractPools returns the parts of cidr that none of the pools has or asks for.
func subtractPools(cidr netip.Prefix, pools []Pool) []netip.Prefix {
	var rest netipx.IPSetBuilder
	rest.AddPrefix(cidr)
	for _, p := range pools {
		rest.RemovePrefix(p.Footprint())
	}
	set, _ := rest.IPSet() // an invalid CIDR removes nothing
	return set.Prefixes()
}
