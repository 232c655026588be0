// SPDX-License-Identifier: Apache-2.0

package migration

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"go4.org/netipx"

	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// Pools cannot overlap, and a LAN often has a range of whereabouts beside one of MetalLB. So the migration from
// whereabouts and "apply --convert" add their ranges to the pool that the other has made. The use of a range tells
// whose it is.

// ConvertedPoolName names the pool that "apply --convert" makes for the addresses in a subnet.
func ConvertedPoolName(subnet netip.Prefix) string {
	words := strings.FieldsFunc(subnet.Addr().String(), func(r rune) bool { return r == '.' || r == ':' })
	return "lb-" + strings.Join(words, "-")
}

// IsConverted reports whether "apply --convert" has made p. It appends a number to a name that is taken.
func IsConverted(p pool.Pool) bool {
	for _, cidr := range append([]netip.Prefix{p.Spec.CIDR}, p.FormerCIDRs...) {
		for bits := range cidr.Bits() + 1 {
			name := ConvertedPoolName(netip.PrefixFrom(cidr.Addr(), bits).Masked())
			if p.Name == name || p.Name == fmt.Sprint(name, "-", bits) {
				return len(p.Written().Ranges) > 0
			}
		}
	}
	return false
}

// IsImported reports whether one of the two imports has made p, in a form that can have the ranges of both.
func IsImported(p pool.Pool) bool {
	return p.Spec.AddressSpace == "" && len(p.Written().Ranges) > 0 && (IsConverted(p) || SourceOf(p) == Whereabouts)
}

// CanShare reports whether p is imported, and the operator has not restricted it since.
func CanShare(p pool.Pool) bool { return IsImported(p) && !IsRestricted(p.Written()) }

// IsRestricted reports whether s has a restriction that would also apply to the ranges that an import adds.
func IsRestricted(s pool.Spec) bool {
	return s.NodeSelector != "" || s.NamespaceSelector != "" || s.NodeSubnets
}

// SplitRanges returns the ranges of s that are for Services, and the others. All name their uses.
func SplitRanges(s pool.Spec) (forServices, forPods []pool.AddressRange) {
	for _, r := range s.Ranges {
		r.AllowedUses = slices.Clone(s.UsesOf(r))
		if slices.Contains(r.AllowedUses, pool.UseLoadBalancer) {
			forServices = append(forServices, r)
		} else {
			forPods = append(forPods, r)
		}
	}
	return forServices, forPods
}

// JoinRanges returns s with these ranges, which are as [SplitRanges] returns them. The result does not depend on which
// import came first: the pool as such is for pods if it has a range for them, and for Services otherwise.
func JoinRanges(s pool.Spec, forServices, forPods []pool.AddressRange) pool.Spec {
	switch {
	case len(forPods) == 0:
		s.AllowedUses = []pool.Use{pool.UseLoadBalancer}
	case slices.Contains(s.AllowedUses, pool.UseLoadBalancer):
		s.AllowedUses = []pool.Use{pool.UseWorkload}
	}
	s.Ranges = slices.Concat(forPods, forServices)
	for i, r := range s.Ranges {
		if slices.Equal(r.AllowedUses, s.AllowedUses) {
			s.Ranges[i].AllowedUses = nil
		}
	}
	return s
}

// HasRangeNamed reports whether one of the ranges has exactly this name.
func HasRangeNamed(ranges []pool.AddressRange, name string) bool {
	return slices.ContainsFunc(ranges, func(r pool.AddressRange) bool { return r.Name == name })
}

// AddressesOf returns the addresses of the ranges.
func AddressesOf(ranges ...pool.AddressRange) *netipx.IPSet {
	var b netipx.IPSetBuilder
	for _, r := range ranges {
		for _, interval := range r.Intervals() {
			b.AddRange(interval)
		}
	}
	set, _ := b.IPSet() // only invalid intervals cause errors
	return set
}

// Enclose returns the smallest CIDR that contains all of cidrs. There must be some, and all of one family.
func Enclose(cidrs ...netip.Prefix) netip.Prefix {
	all := cidrs[0]
	for _, cidr := range cidrs {
		for all.Bits() > 0 && (all.Bits() > cidr.Bits() || !all.Contains(cidr.Addr())) {
			all = netip.PrefixFrom(all.Addr(), all.Bits()-1).Masked()
		}
	}
	return all
}

// ListRanges returns the ranges of s. For a pool without ranges it returns one with the whole CIDR.
func ListRanges(s pool.Spec) []pool.AddressRange {
	if s.Ranges == nil {
		return []pool.AddressRange{{Addresses: []pool.Interval{pool.IntervalOf(netipx.RangeOfPrefix(s.CIDR))}}}
	}
	return s.Ranges
}

// AddRanges returns the spec of p, a pool that no import may change, with the ranges of wanted. It also gets the CIDR and
// the gateway of wanted, as far as it lacks them. The pool's other ranges give their addresses up. A pool without ranges
// gets one for the rest of its present CIDR.
func AddRanges(p pool.Pool, wanted pool.Spec) pool.Spec {
	spec := p.Written()
	had := ListRanges(spec)
	spec.CIDR, spec.Gateway, spec.Ranges = Enclose(spec.CIDR, wanted.CIDR), cmp.Or(spec.Gateway, wanted.Gateway), nil
	for _, r := range had {
		var b netipx.IPSetBuilder
		b.AddSet(AddressesOf(r))
		b.RemoveSet(AddressesOf(wanted.Ranges...))
		rest, _ := b.IPSet() // both sets are valid
		r.Addresses = nil
		for _, interval := range rest.Ranges() {
			r.Addresses = append(r.Addresses, pool.IntervalOf(interval))
		}
		if r.Addresses != nil {
			spec.Ranges = append(spec.Ranges, r)
		}
	}
	for _, r := range wanted.Ranges {
		for own, i := r.Name, 2; HasRangeNamed(spec.Ranges, r.Name); i++ {
			if r.Name = fmt.Sprint(own, "-", i); i == 2 && slices.Contains(r.AllowedUses, pool.UseLoadBalancer) {
				r.Name = annotation.ServiceRangeName(own)
			}
		}
		spec.Ranges = append(spec.Ranges, r)
	}
	return spec
}

// FormatEdit returns the command that gives p a result of [AddRanges].
func FormatEdit(p pool.Pool, next pool.Spec) string {
	whole := v1alpha1.FromPool(p.WithSpec(next)).Spec
	fields := map[string]any{"ranges": whole.Ranges}
	if next.CIDR != p.Written().CIDR {
		fields["cidr"], fields["blockSize"] = whole.CIDR, next.BlockSize // the default depends on the CIDR
	}
	if next.Gateway != p.Written().Gateway {
		fields["gateway"] = whole.Gateway
	}
	patch, _ := json.Marshal(map[string]any{"spec": fields}) // it has only strings and numbers
	return fmt.Sprintf("kubectl patch ippools.%s %s --type merge -p %s", v1alpha1.Group, p.Name, plaintext.Quote(string(patch)))
}
