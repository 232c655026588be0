// SPDX-License-Identifier: Apache-2.0

package nextstart

import (
	"cmp"
	"net/netip"
	"slices"

	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/pool"
)

// ReservationIndex finds the MAC reservations that concern one pod. The rules of the ADD search all that they are given, so
// without it a command that asks about every VM would take quadratic time.
type ReservationIndex struct {
	records snapshot.Snapshot
	all     []pool.Reservation
	byMAC   map[string][]hostPosition
	byAddr  map[netip.Addr][]hostPosition
}

// hostPosition locates a MAC reservation in ReservationIndex.all.
type hostPosition struct{ reservation, host int }

// NewReservationIndex indexes the MAC reservations of all address spaces.
func NewReservationIndex(s snapshot.Snapshot) ReservationIndex {
	x := ReservationIndex{records: s, all: s.AllReservations(), byMAC: map[string][]hostPosition{}, byAddr: map[netip.Addr][]hostPosition{}}
	for i, r := range x.all {
		for j, host := range r.Hosts {
			x.byMAC[host.MAC] = append(x.byMAC[host.MAC], hostPosition{i, j})
			for _, addr := range host.Addrs {
				x.byAddr[addr] = append(x.byAddr[addr], hostPosition{i, j})
			}
		}
	}
	return x
}

// Narrow returns the [Pod.Records] for a pod with these MAC addresses and places. Its only reservations are the hosts that
// have one of them, and the rivals of those hosts. Reserved CIDRs are left out.
func (x ReservationIndex) Narrow(macs []string, places []snapshot.Place) snapshot.Snapshot {
	var found []hostPosition
	for _, at := range places {
		found = append(found, x.byAddr[at.Addr]...)
	}
	for _, mac := range macs {
		for _, own := range x.byMAC[mac] {
			for _, addr := range x.all[own.reservation].Hosts[own.host].Addrs {
				found = append(found, x.byAddr[addr]...)
			}
		}
	}
	slices.SortFunc(found, func(a, b hostPosition) int { // The first IP of a MAC address wins.
		return cmp.Or(cmp.Compare(a.reservation, b.reservation), cmp.Compare(a.host, b.host))
	})
	bySpace := map[string][]pool.Reservation{}
	for _, at := range slices.Compact(found) {
		r := x.all[at.reservation]
		r.CIDRs, r.Hosts = nil, r.Hosts[at.host:at.host+1]
		bySpace[r.AddressSpace] = append(bySpace[r.AddressSpace], r)
	}
	s := x.records
	for _, space := range x.records.Spaces() {
		s = s.In(space.AddressSpace)
		s.Reservations = bySpace[space.AddressSpace]
	}
	return s.In(x.records.AddressSpace)
}
