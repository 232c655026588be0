// SPDX-License-Identifier: Apache-2.0

package nextstart

import (
	"net/netip"
	"slices"

	"github.com/allod/allod/agent/node/podrequest"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// ReservationIndex finds the MAC reservations that concern one pod. The rules of the ADD search all that they are given, so
// without it a command that asks about every VM would take quadratic time.
type ReservationIndex struct {
	records snapshot.Snapshot
	byAddr  *pool.ReservationIndex
	byMAC   map[string][]netip.Prefix
}

// NewReservationIndex indexes the MAC reservations of all address spaces.
func NewReservationIndex(s snapshot.Snapshot) ReservationIndex {
	x := ReservationIndex{s, pool.IndexReservations(s.AllReservations()), map[string][]netip.Prefix{}}
	for _, e := range pool.ListMACEntries(s.AllReservations()...) {
		x.byMAC[e.MAC] = append(x.byMAC[e.MAC], netip.PrefixFrom(e.Addr, e.Addr.BitLen()))
	}
	return x
}

// Narrow returns the [Pod.Records] for a pod with these MAC addresses and places. Its only reservations are the hosts that
// have one of them, the rivals of those hosts, and the reserved CIDRs that contain their IPs.
func (x ReservationIndex) Narrow(macs []string, places []snapshot.Place) snapshot.Snapshot {
	var addrs []netip.Prefix
	for _, at := range places {
		addrs = append(addrs, netip.PrefixFrom(at.Addr, at.Addr.BitLen()))
	}
	for _, mac := range macs {
		addrs = append(addrs, x.byMAC[mac]...)
	}
	return x.records.WithReservations(x.byAddr.Narrow(addrs...))
}

// NarrowFor is like [ReservationIndex.Narrow] for the MAC addresses of a pod, its places, and the IPs that it names.
func (x ReservationIndex) NarrowFor(p Pod, places []snapshot.Place) snapshot.Snapshot {
	var macs []string
	for _, link := range append(p.listLinks(), vmipam.FirstInterface) {
		macs = append(macs, podrequest.FindMAC(link, p.Meta, p.VMI))
	}
	places = slices.Clip(places)
	for _, at := range places {
		macs = append(macs, podrequest.FindMAC(p.OwnerAt(at).IfName, p.Meta, p.VMI))
	}
	for _, named := range podrequest.ListAllStatic(p.Name, p.Meta) {
		places = append(places, snapshot.Place{Addr: named.Addr})
	}
	return x.Narrow(macs, places)
}
