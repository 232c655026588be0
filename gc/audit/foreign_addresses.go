// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// reportForeignAddresses reports, for each pool, the addresses that probes have found in use and that are not
// reserved yet.
func (a *audit) reportForeignAddresses() {
	const maxNamed = 5
	all := a.Where(block.Slot.IsForeign)
	for _, p := range a.Pools {
		var names []string
		var cidrs []netip.Prefix
		for _, at := range all {
			if at.Pool.Name == p.Name && !a.unassignable[p.Name].Contains(at.Addr) {
				names = append(names, fmt.Sprintf("%s (MAC %s)", at.Addr, at.Slot.Active.MAC))
				cidrs = append(cidrs, netip.PrefixFrom(at.Addr, at.Addr.BitLen()))
			}
		}
		if len(names) > maxNamed {
			names = append(names[:maxNamed], "…")
		}
		if len(cidrs) > 0 {
			found := a.add(ForeignAddresses, problem.AboutPool(p.Name), "other machines use %d of its IPs: %s", len(cidrs), strings.Join(names, ", "))
			found.Manifest = a.formatReservation(p, cidrs)
		}
	}
}

// formatReservation returns a YAML document with an IPReservation for cidrs of p. It repeats the entries of an earlier
// one with its name, which it replaces when it is applied.
func (a *audit) formatReservation(p pool.Pool, cidrs []netip.Prefix) string {
	name := "foreign-" + p.Name
	for _, r := range a.Reservations {
		if r.Name == name {
			cidrs = append(cidrs, r.CIDRs...)
		}
	}
	slices.SortFunc(cidrs, netip.Prefix.Compare)
	var text strings.Builder
	fmt.Fprintf(&text, "---\napiVersion: %s\nkind: IPReservation\nmetadata:\n  name: %q\nspec:\n", v1alpha1.APIVersion, name)
	if p.Spec.AddressSpace != "" {
		fmt.Fprintf(&text, "  addressSpace: %q\n", p.Spec.AddressSpace)
	}
	text.WriteString("  reservedCIDRs:\n")
	for _, cidr := range cidrs {
		fmt.Fprintf(&text, "  - %q\n", cidr)
	}
	return text.String()
}
