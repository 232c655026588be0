// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/rules/withheld"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// ServiceLookup is the optional part of [ObjectLookup] that knows the Services of type LoadBalancer.
type ServiceLookup interface {
	// Services returns the Services of every class, or why they cannot be read. They must be read after
	// the store.
	Services() ([]Service, error)
}

// Service is a Service of type LoadBalancer.
type Service struct {
	Name string // NAMESPACE/NAME
	UID  string
	// OwnerAt returns its sharing group, or the Service alone, given the slot of an address that it shows.
	OwnerAt func(block.Slot) block.Owner
	Shown   []netip.Addr // in its status
	Served  bool         // Allod assigns its addresses
	// Waits says why the Service lacks an address that it asks for; "" if it lacks none.
	Waits string
	Brief bool // the wait may end by itself
}

// Owns reports whether an address is allocated to the Service or to its sharing group.
func (s Service) Owns(slot block.Slot) bool {
	return slot.OfService() && (slot.Active == s.OwnerAt(slot) || slot.Active.ServiceUID == s.UID)
}

// adviseOnVirtualBlock replaces the advice about nodes and pods, if the finding is about the block of a virtual owner.
func (f *Finding) adviseOnVirtualBlock(owner block.Affinity) {
	if owner.Type == block.VirtualAffinity {
		f.Why = "the records of this block are incomplete"
		f.Action = problem.Plain("for Services nothing: they keep their addresses, and the next assignment from the block repairs its records. " +
			"A program that uses the library must record its addresses of this block again")
	}
}

// checkServices reports Services that wait, and Services that show an address without owning it.
func (a *audit) checkServices(f ServiceLookup) {
	all, err := f.Services()
	if err != nil {
		a.reportUnknownServices(err)
		return
	}
	finder := snapshot.NewFinder(a.Snapshot)
	shownBy := map[netip.Addr][]Service{}
	for _, s := range all {
		for _, addr := range s.Shown {
			shownBy[addr] = append(shownBy[addr], s)
		}
	}
	for _, s := range all {
		if s.Waits != "" {
			found := a.add(ServiceWaits, problem.About("service", s.Name), "%s", s.Waits)
			if s.Brief {
				found.Severity = SeverityNotice
			}
		}
		for _, addr := range s.Shown {
			a.checkShownAddress(s, addr, finder.Find(addr), shownBy[addr])
		}
	}
}

// sharesWith reports whether two Services may show the address of this slot together.
func (s Service) sharesWith(other Service, slot block.Slot) bool {
	group := s.OwnerAt(slot)
	return s.UID == other.UID || (group.SharingKey != "" && group == other.OwnerAt(slot))
}

// checkShownAddress reports an address in the status of s that is not allocated to s. It is a conflict if somebody
// else has the address or can get it, and otherwise only unrecorded. places are the records of the address, and
// shownBy are all Services with the address in their status.
func (a *audit) checkShownAddress(s Service, addr netip.Addr, places []snapshot.Place, shownBy []Service) {
	if slices.ContainsFunc(places, func(at snapshot.Place) bool { return s.Owns(at.Slot) }) {
		return
	}
	var at snapshot.Place
	if len(places) > 0 {
		at = places[0]
	}
	object, slot := problem.About("service", s.Name), at.Slot
	allocated := slot.State == block.Allocated
	reservations := a.reserved.At(addr)
	isSetAside := len(places) == 0 || (at.ReservedBy(reservations) != "" && !withheld.Has(reservations, addr)) // outside all pools, or reserved
	isServed := func(other Service) bool { return other.Served }
	if isSetAside && !allocated && !slices.ContainsFunc(shownBy, isServed) {
		return // another program assigns the address, and has its own rules for sharing
	}
	var rivals []string
	for _, other := range shownBy {
		if !s.sharesWith(other, slot) {
			rivals = append(rivals, other.Name)
		}
	}

	var found *Finding
	switch {
	case len(rivals) > 0:
		record := "not allocated"
		if allocated {
			record = "allocated to " + slot.DescribeOwner()
		}
		found = a.add(ServiceAddressConflict, object, "it shows %s, and so does Service %s, without sharing it; the address is %s",
			addr, strings.Join(rivals[:min(len(rivals), maxRivals)], ", "), record)
	case len(places) == 0, slot.Unknown(), a.isBlockUnreadable(addr, at.Pool):
		return // no pool has the address, or its record may name the Service
	case allocated && slot.Type == block.LoadBalancer && !slot.OfService():
		return // a user of the library may have assigned it to this Service
	case slot.OfService():
		found = a.add(ServiceAddressUnrecorded, object, "it shows %s, which is still allocated to %s", addr, slot.Owner().String())
	case allocated:
		found = a.add(ServiceAddressConflict, object, "it shows %s, which is allocated to %s", addr, slot.DescribeOwner())
	case isSetAside, at.Pool.Spec.AllowsAt(addr, pool.UseLoadBalancer):
		found = a.add(ServiceAddressUnrecorded, object, "it shows %s, which is %s in the store", addr, at.State(a.Snapshot))
	default:
		found = a.add(ServiceAddressConflict, object, "it shows %s, which pool %s can give to a pod or a tunnel", addr, at.Pool.Name)
	}
	found.Addr = addr
	if allocated {
		found.Allocation = &at
	}
}

// maxRivals limits the Services that one finding names. Each of them has a finding of its own.
const maxRivals = 8
