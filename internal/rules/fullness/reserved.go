// SPDX-License-Identifier: Apache-2.0

package fullness

import (
	"net/netip"
	"slices"
	"strings"

	"go4.org/netipx"

	"github.com/allod/allod/ipam/pool"
)

// ReservedError is a cause of a full pool. Its reservations have only the CIDRs that the request could have used.
type ReservedError struct{ Reservations []pool.Reservation }

func (e *ReservedError) Error() string {
	const most = 3
	var causes, names []string
	for _, r := range e.Reservations {
		// Of the cluster's addresses, only the Service range is more than a single IP.
		i := slices.IndexFunc(r.CIDRs, func(cidr netip.Prefix) bool { return !cidr.IsSingleIP() })
		if i >= 0 && r.IsPartOf(pool.ClusterReservation) {
			causes = append(causes, r.CIDRs[i].String()+" is in the cluster's Service range, so no pod can have these IPs")
		} else {
			names = append(names, r.Name)
		}
	}
	if names = slices.Compact(slices.Sorted(slices.Values(names))); len(names) > most {
		names = append(names[:most], "and more")
	}
	if len(names) > 0 {
		causes = append(causes, "IPs are excluded by IPReservation "+strings.Join(names, ", "))
	}
	return strings.Join(slices.Compact(causes), "; ")
}

// FindReserved returns what the reservations keep from the pools of [pool.Select], or nil.
func FindReserved(selected []pool.Pool, reservations []pool.Reservation) *ReservedError {
	var found []pool.Reservation
	for _, p := range selected {
		var usable netipx.IPSetBuilder
		if len(p.Spec.Ranges) == 0 {
			usable.AddPrefix(p.Spec.CIDR)
		}
		for _, r := range p.Spec.Ranges {
			for _, interval := range r.Intervals() {
				usable.AddRange(interval)
			}
		}
		set, _ := usable.IPSet() // an invalid part adds nothing
		for _, r := range reservations {
			r.CIDRs, r.Hosts = slices.DeleteFunc(slices.Clone(r.Prefixes()), func(cidr netip.Prefix) bool { return !set.OverlapsPrefix(cidr) }), nil
			if len(r.CIDRs) > 0 && r.AppliesTo(p) {
				found = append(found, r)
			}
		}
	}
	if found == nil {
		return nil
	}
	return &ReservedError{found}
}
