// SPDX-License-Identifier: Apache-2.0

package check

import (
	"net/netip"
	"slices"

	"github.com/allod/allod/agent/ctl/owners"
	"github.com/allod/allod/internal/ownerlookup"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// findRivals returns the allocated addresses that something else uses too, and that no Node object shows.
// These are external IPs of Services, and addresses on the interfaces of this machine if it is one of the
// nodes in occupied.
func findRivals(host HostChecker, s snapshot.Snapshot, services []*owners.Service, occupied []pool.Occupied) (rivals []pool.Occupied, err error) {
	finder := snapshot.NewFinder(s)
	// addIfRival records that the occupant uses its address, if that is allocated in a slot for which isRival is true.
	addIfRival := func(o pool.Occupied, isRival func(block.Slot) bool) {
		if slices.ContainsFunc(finder.Find(o.CIDR.Addr()), func(at snapshot.Place) bool { return at.Slot.State == block.Allocated && isRival(at.Slot) }) {
			rivals = append(rivals, o)
		}
	}
	for _, service := range services {
		for _, a := range service.ExternalIPs {
			addIfRival(occupiedBy(a, "Service "+service.String()+" as an external IP"), func(slot block.Slot) bool { return !service.ForAudit().Owns(slot) })
		}
	}
	hostAddrs, err := host.Addresses()
	if err != nil {
		return nil, err
	}
	thisNode := slices.IndexFunc(occupied, func(o pool.Occupied) bool {
		return o.Kind == "Node" && !o.Secondary && slices.Contains(hostAddrs, o.CIDR.Addr())
	})
	if thisNode < 0 {
		return rivals, nil
	}
	for _, a := range hostAddrs {
		// A node rightly has its tunnel addresses, and those of Services, on its interfaces.
		addIfRival(occupiedByNode(a, occupied[thisNode].Name), func(slot block.Slot) bool { return slot.Active.HasPod() })
	}
	return rivals, nil
}

// occupiedOnHost returns the addresses of the host's own interfaces, which Allod did not assign.
func occupiedOnHost(host HostChecker) ([]pool.Occupied, error) {
	addrs, err := host.Addresses()
	if err != nil {
		return nil, err
	}
	var occupied []pool.Occupied
	for _, a := range addrs {
		occupied = append(occupied, occupiedBy(a, "this host"))
	}
	return occupied, nil
}

// listOccupied returns the addresses of nodes and Services, which Allod did not assign.
func (s Surroundings) listOccupied() (occupied []pool.Occupied) {
	for _, n := range ownerlookup.AddEndpoints(s.Owners.ListedNodes(), s.Endpoints) {
		occupied = append(occupied, n.Occupied()...)
	}
	for p := range s.Owners.Used() {
		if !p.HostNetwork {
			continue
		}
		for _, a := range p.Addrs { // a node may have more addresses than its object shows
			occupied = append(occupied, occupiedByNode(a, p.Node))
		}
	}
	return append(occupied, s.ServiceRanges...)
}

func occupiedBy(a netip.Addr, by string) pool.Occupied {
	return pool.Occupied{CIDR: netip.PrefixFrom(a, a.BitLen()), By: by, Secondary: true}
}

func occupiedByNode(a netip.Addr, node string) pool.Occupied {
	o := occupiedBy(a, "node "+node)
	o.Kind, o.Name = "Node", node
	return o
}
