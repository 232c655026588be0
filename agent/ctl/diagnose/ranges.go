// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"fmt"
	"math/big"
	"slices"

	"github.com/allod/allod/agent/addresses/poolstate"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/pool"
)

// poolPart names a range of a pool as pool.AddressRange.String does, or with an empty addressRange the whole pool.
type poolPart struct{ pool, addressRange string }

// listParts returns the ranges of a pool that pool.Select has returned, or the whole pool if it has none.
func listParts(p pool.Pool) (parts []poolPart) {
	for _, r := range p.Spec.Ranges {
		parts = append(parts, poolPart{p.Name, r.String()})
	}
	if len(parts) == 0 {
		return []poolPart{{pool: p.Name}}
	}
	return parts
}

// addFullRanges reports the ranges of a pool that are full or nearly full, although the pool has free IPs. As with
// a pool, that is only a warning while nobody needs the range.
func (f HealthFacts) addFullRanges(p *Part, u ipam.PoolUtilization, starved map[poolPart][]string) {
	for _, r := range u.Ranges {
		name := fmt.Sprintf("Range %s of pool %s", ipam.DescribeRange(r.Range), u.Name)
		found := Finding{
			Code: "RangeFull", Pools: []string{u.Name},
			Command: showAddressesCommand(u.Name),
		}
		switch usable := poolstate.Usable(r.Usage); {
		case percentUsed(r.Usage) < nearlyFull:
			continue
		case r.Available.Sign() > 0:
			found.Code = "RangeNearlyFull"
			found.Cause = fmt.Sprintf("%s is %d%% full, with %s of %s IPs free.", name, percentUsed(r.Usage), r.Available, usable)
		case usable.Sign() == 0:
			found.Cause = name + " has only excluded IPs."
			found.Next, found.Command = "To see the reservations:", problem.OwnCommand("show reservations")
		case r.Cooling.Sign() > 0:
			found.Cause = fmt.Sprintf("%s is full (%s/%s in use, %s in cooldown).", name, r.Allocated, usable, r.Cooling)
		default:
			found.Cause = fmt.Sprintf("%s is full (%s/%s).", name, r.Allocated, usable)
			if usable.Cmp(big.NewInt(1)) == 0 { // As for the alert, a range of one IP is meant to be full.
				found.State = OK
			}
		}
		found.Evidence = f.describeUse(u.Name, r.Range.Contains, r.Available.Sign() == 0 && r.Cooling.Sign() > 0)
		addFullPart(p, f.withUnusedIPs(found, u.Name, r.Range.Contains), starved[poolPart{u.Name, r.Range.String()}])
	}
}

// addRangesWithoutLabels warns of the ranges that no container of a single host can use.
func (f HealthFacts) addRangesWithoutLabels(p *Part, active pool.Pool) {
	for _, r := range active.Spec.Ranges {
		hasSelector := r.NamespaceSelector != "" || r.PodSelector != ""
		if f.isEmbedded && hasSelector {
			p.add(Finding{
				Code: "RangeNeedsLabels", Pools: []string{active.Name},
				Cause:   fmt.Sprintf("Range %s of pool %s assigns no IPs, because its selectors need labels and one host has none.", ipam.DescribeRange(r), active.Name),
				Command: problem.OwnCommand("apply -f POOL.yaml"),
			})
		}
	}
}

// addPendingEdit warns of a change of the CIDR, the gateway or the ranges that is not in effect.
func (f HealthFacts) addPendingEdit(p *Part, edited pool.Pool) {
	if edited.Edit == nil || edited.Deleting {
		return
	}
	next, lead := "", "For the settings in effect:"
	if edited.Edit.Reason == "" { // No collector has looked at it, so no obstacle is known.
		next, lead = lead, ""
	}
	p.add(Finding{
		Code: "PoolEditPending", Next: next, Lead: lead, Pools: []string{edited.Name},
		Cause:    fmt.Sprintf("An edit of pool %s is not in effect, so its former settings apply.", edited.Name),
		Evidence: []string{sentence(view.DescribeEdit(*edited.Edit))},
		Command:  problem.OwnCommand("explain pool %s", edited.Name),
	})
}

// addLostRanges warns of the copies of ranges that no pool has any more. That is
// the state after a rollback of the CRDs, when the reservation alone keeps pods out of the rest of the subnet.
func (f HealthFacts) addLostRanges(p *Part) {
	s := f.snapshot.value
	for _, r := range s.Reservations {
		if !r.IsRangeCopy() || slices.ContainsFunc(s.AllPools(), r.IsSupersededBy) {
			continue
		}
		p.add(Finding{
			Code:     "RangesLost",
			Cause:    fmt.Sprintf("Reservation %s is left over from ranges or an address space that no pool has any more, and withholds their IPs.", r.Name),
			Evidence: []string{"A rollback of the CRDs removes spec.ranges and spec.addressSpace from all pools."},
			Command:  problem.OwnCommand("delete ipreservation/%s", r.Name),
		})
	}
}
