// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"fmt"
	"slices"
	"strings"

	"github.com/allod/allod/agent/ctl/nextstart"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/rules/choice"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/pool"
)

// This file finds the running pods and VMs whose IP differs from their MAC reservation, now or after their next start.

// reservedInterface is an address of a running interface that has a MAC reservation in the same family.
type reservedInterface struct {
	nextstart.Comparison
	machine *machine
	nextstart.Interface
	at snapshot.Place
}

func (f HealthFacts) listReservedInterfaces() (all []reservedInterface) {
	for n := range f.machines.value {
		m := &f.machines.value[n]
		for _, i := range m.interfaces {
			for _, at := range i.Places {
				if c := m.CompareWithReservation(i, at); c.Entry.Addr.IsValid() {
					all = append(all, reservedInterface{c, m, i, at})
				}
			}
		}
	}
	return all
}

// reservationWarning is a finding about MAC reservations. Its cause is a format for the names of the pods or VMs.
type reservationWarning struct{ code, cause string }

var (
	awaitsRestart  = reservationWarning{"ReservationNotApplied", "The MAC reservation of %s has not taken effect yet."}
	blocksRestart  = reservationWarning{"ReservationBlocked", "The reserved IP of %s is not available, so a restart would not succeed."}
	outsideNetwork = reservationWarning{"ReservationOutsideNetwork", "The MAC reservation of %s does not apply, because its IP is outside the pools of the network."}
)

// chooseWarning returns the zero value if r needs none. sameMAC are all running interfaces with its MAC address.
func (f HealthFacts) chooseWarning(r reservedInterface, sameMAC []reservedInterface) reservationWarning {
	// One MAC address can be on several networks, such as VLANs. Its reservation is then meant for only one of them.
	isForOtherNetwork := slices.ContainsFunc(sameMAC, func(other reservedInterface) bool {
		fitsOnlyOther := r.Verdict == nextstart.OutsideNetwork && other.Verdict != nextstart.OutsideNetwork
		return other.Request.Sent.Network != r.Request.Sent.Network && (other.at.Addr == r.Entry.Addr || fitsOnlyOther)
	})
	switch {
	case r.Verdict == nextstart.Excluded:
		return blocksRestart
	case r.Verdict == nextstart.Agrees, r.Request.Has(choice.Named), isForOtherNetwork:
		return reservationWarning{}
	case r.Verdict == nextstart.AwaitsStart:
		return awaitsRestart
	case r.Verdict == nextstart.OutsideNetwork:
		if f.lacksPools(r.Request.Sent.ListPools()) || f.isKeptForAbsentOwner(r) {
			return reservationWarning{}
		}
		return outsideNetwork
	case r.at.Addr != r.Entry.Addr:
		return blocksRestart
	}
	return reservationWarning{} // It has its reserved IP. Whatever else stops its next start is not about the reservation.
}

// isKeptForAbsentOwner reports whether a stopped VM or an absent pod has the reserved IP. Only an interface with the same MAC
// address can have taken it since it was reserved.
func (f HealthFacts) isKeptForAbsentOwner(r reservedInterface) bool {
	holder := f.snapshot.value.In(r.at.AddressSpace).Find(r.Entry.Addr)[0].Slot
	return holder.Outlives() && len(holder.Sandboxes()) == 0
}

// lacksPools reports whether a network names pools, and none of them exists. Such a network has its own finding.
func (f HealthFacts) lacksPools(named []string) bool {
	return len(named) > 0 && !slices.ContainsFunc(f.snapshot.value.AllPools(), func(p pool.Pool) bool { return p.Named(named) })
}

// mostQuoted limits the interfaces whose IPs a finding names.
const mostQuoted = 10

// addUnmetReservations adds one finding for the VMs with the same warning, and one for the pods.
func (f HealthFacts) addUnmetReservations(p *Part) {
	all := f.listReservedInterfaces()
	var byMAC groups[string, reservedInterface]
	for _, r := range all {
		byMAC.add(r.Entry.MAC, r)
	}
	type subject struct {
		reservationWarning
		kind string
	}
	var unmet groups[subject, reservedInterface]
	for _, r := range all {
		if w := f.chooseWarning(r, byMAC.values[r.Entry.MAC]); w.code != "" {
			kind, _ := r.machine.owner()
			unmet.add(subject{w, kind}, r)
		}
	}
	for s, interfaces := range unmet.all {
		found := Finding{Code: s.code, Lead: forDetails}
		var names []string
		for n, r := range interfaces {
			_, name := r.machine.owner()
			names, found.Pods = append(names, name), append(found.Pods, r.machine.podName())
			if n < mostQuoted {
				found.Evidence = append(found.Evidence, sentence("in "+name+", "+r.What))
			}
		}
		names, found.Pods, found.Evidence = slices.Compact(names), slices.Compact(found.Pods), slices.Compact(found.Evidence)
		found.Cause, found.Command = fmt.Sprintf(s.cause, nameAll(s.kind, names)), problem.OwnCommand("explain %s %s", strings.ToLower(s.kind), names[0])
		p.add(found)
	}
}
