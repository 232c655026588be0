// SPDX-License-Identifier: Apache-2.0

package tunnel

import (
	"net/netip"
	"slices"
)

// Departures keeps the detour around a VM's idle pod through that pod's DEL. ptp calls the IPAM plugin
// first, and deletes the veth with its route afterwards. Without the detour the packets of clients on
// this node would go to the idle pod in between. The zero value is ready for use.
type Departures struct{ idle []Allocation }

// Update returns the value for [NodeFacts.Departing]. hasPodRoute reports whether the kernel routes an
// address to a pod of this node. No event follows the removal of that route, so the caller must call
// Update again soon while the result is not empty.
func (d *Departures) Update(n NodeFacts, hasPodRoute func(netip.Addr) bool) []Allocation {
	var departing []Allocation
	for _, former := range d.idle {
		isHeld := slices.ContainsFunc(n.Held, func(a Allocation) bool { return a.Addr == former.Addr })
		if !isHeld && hasPodRoute(former.Addr) {
			departing = append(departing, former)
		}
	}
	d.idle = slices.Clone(departing)
	for _, a := range n.Held {
		if a.isAlternate(n.Name) {
			d.idle = append(d.idle, a)
		}
	}
	return departing
}
