// SPDX-License-Identifier: Apache-2.0

package whereabouts

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"github.com/allod/allod/agent/migrations"
)

// The advice on the IPs that a guest or a claim needs, and that the migration does not record.
const (
	adviceOnGuests = "before you migrate, look up the IP inside each of these guests. If it is not the pod's, Allod may give it away. " +
		"If no other pod has it yet, list it with the guest's MAC address in spec.hosts of an IPReservation. " +
		"Or restart the VM when it can have downtime and a new IP"
	adviceOnClaims = "before you migrate, start the VM or pod of each of these claims and leave it running, " +
		"or list the claim's IP with the interface's MAC address in spec.hosts of an IPReservation"
)

// noteWithAdvice adds all warnings, because no other command lists them, and then their advice once.
func noteWithAdvice(plan *migrations.Plan, warnings []string, advice string) {
	if len(warnings) > 0 {
		plan.Notes = append(plan.Notes, warnings...)
		plan.Note("%s (docs/from-whereabouts.md)", advice)
	}
}

// describeMigratedGuests returns a warning for each VM that was live-migrated, and is on a network which whereabouts
// still serves (case X25). The new launcher got another IP, and whereabouts releases the first one, which the guest
// goes on using. The VMI's status shows the new IP too, so only the operator can find the first one.
func (c *comparison) describeMigratedGuests() (warnings []string) {
	for _, a := range slices.SortedFunc(maps.Keys(c.candidates), netip.Addr.Compare) {
		for _, k := range c.candidates[a] {
			p := c.w.pods[podNameOf(k.owner)]
			isOnWhereabouts := slices.ContainsFunc(c.r.networks, func(n *network) bool { return !n.moved && n.config.name == k.owner.Network })
			if p != nil && p.isMigrationTarget() && isOnWhereabouts {
				warnings = append(warnings, fmt.Sprintf("VM %s/%s was live-migrated: its pod has %s, but its guest may still use an earlier IP of %s, which no record shows",
					p.namespace, p.launcher.VMI, a, c.r))
			}
		}
	}
	return warnings
}

// describeClaims returns a warning for each IP of r that whereabouts keeps for an IPAMClaim (case X26). The migration
// records IPs only for pods, and an agent then hands the IP of a running pod to its claim.
func (w *world) describeClaims(r *addrRange) (warnings []string) {
	claimed := map[netip.Addr]entry{}
	for _, p := range w.ipPoolsAt([]*addrRange{r}, open, closed) {
		for a, e := range p.entries {
			if e.Claim != "" && r.cidr.Contains(a) {
				claimed[a] = e
			}
		}
	}
	for _, a := range slices.SortedFunc(maps.Keys(claimed), netip.Addr.Compare) {
		e := claimed[a]
		outcome := "no pod runs with it, so the claim will lose it, and another pod may get it"
		if p := w.pods[e.Pod]; p != nil && !p.terminating {
			outcome = fmt.Sprintf("the claim keeps it only if pod %s runs throughout the migration", p)
		}
		warnings = append(warnings, fmt.Sprintf("IPAMClaim %s has the IP %s of %s: %s", e.Claim, a, r, outcome))
	}
	return warnings
}
