// SPDX-License-Identifier: Apache-2.0

package nextstart

import (
	"cmp"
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
	all     []pool.Reservation
	byMAC   map[string][]hostPosition
	byAddr  map[netip.Addr][]hostPosition
	byCIDR  map[netip.Prefix][]int // the positions in all
}

// hostPosition locates a MAC reservation in ReservationIndex.all.
type hostPosition struct{ reservation, host int }

// NewReservationIndex indexes the MAC reservations of all address spaces.
func NewReservationIndex(s snapshot.Snapshot) ReservationIndex {
	x := ReservationIndex{records: s, all: s.AllReservations(), byMAC: map[string][]hostPosition{}, byAddr: map[netip.Addr][]hostPosition{}}
	x.byCIDR = map[netip.Prefix][]int{}
	for i, r := range x.all {
		for _, cidr := range r.CIDRs {
			x.byCIDR[cidr.Masked()] = append(x.byCIDR[cidr.Masked()], i)
		}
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
// have one of them, the rivals of those hosts, and the reserved CIDRs that contain their IPs.
func (x ReservationIndex) Narrow(macs []string, places []snapshot.Place) snapshot.Snapshot {
	var addrs []netip.Addr
	for _, at := range places {
		addrs = append(addrs, at.Addr)
	}
	for _, mac := range macs {
		for _, own := range x.byMAC[mac] {
			addrs = append(addrs, x.all[own.reservation].Hosts[own.host].Addrs...)
		}
	}
	var found []hostPosition
	bySpace := map[string][]pool.Reservation{}
	for _, addr := range addrs {
		found = append(found, x.byAddr[addr]...)
		for bits := range addr.BitLen() + 1 {
			cidr := netip.PrefixFrom(addr, bits).Masked()
			for _, i := range x.byCIDR[cidr] {
				r := x.all[i]
				r.CIDRs, r.Hosts = []netip.Prefix{cidr}, nil
				bySpace[r.AddressSpace] = append(bySpace[r.AddressSpace], r)
			}
		}
	}
	slices.SortFunc(found, func(a, b hostPosition) int { // The first IP of a MAC address wins.
		return cmp.Or(cmp.Compare(a.reservation, b.reservation), cmp.Compare(a.host, b.host))
	})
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
