// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"fmt"
	"hash/maphash"
	"net/netip"
	"slices"
	"strings"

	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/ownerlookup"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/rules/permit"
	"github.com/allod/allod/internal/rules/usage"
	"github.com/allod/allod/internal/rules/withheld"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// checkUsedAddresses reports the addresses that a pod uses although they are not allocated to it. Addresses outside
// the pools and their ranges come from somewhere else, and are left out. Then it reports the addresses that several pods use.
func (a *audit) checkUsedAddresses(f ObjectLookup) {
	finder := snapshot.NewFinder(a.Snapshot)
	pods := a.findDoubtfulPods(f, finder)
	slices.SortFunc(pods, func(x, y ownerlookup.Pod) int { return strings.Compare(x.Namespace+"/"+x.Name, y.Namespace+"/"+y.Name) })
	for _, p := range pods {
		for _, addr := range p.Addrs {
			if places := a.findOwnPlaces(finder, addr); len(places) > 0 {
				a.checkUsedAddress(f, p, addr, places)
			}
		}
	}
	a.checkUsedTwice(f, pods, finder)
}

// findOwnPlaces returns the places of an address, unless its pool leaves it to other allocators and has not given it to
// anybody. A record that only repeats the report of a pod does not make it Allod's.
func (a *audit) findOwnPlaces(finder snapshot.Finder, addr netip.Addr) []snapshot.Place {
	places := finder.Find(addr)
	isOwn := func(at snapshot.Place) bool {
		isGiven := at.Slot.State == block.Allocated && !block.IsRebuilt(at.Slot) && !at.Slot.IsForeign()
		return isGiven || !permit.IsLeftToOthers(at.Pool, addr, a.reserved.At(addr))
	}
	if !slices.ContainsFunc(places, isOwn) {
		return nil
	}
	return places
}

// findDoubtfulPods returns the pods with an address that is not allocated to them, or that another pod reports too.
// The others cannot cause a finding, and are too many to keep.
func (a *audit) findDoubtfulPods(f ObjectLookup, finder snapshot.Finder) (pods []ownerlookup.Pod) {
	// Short hashes take a fifth of the memory of the addresses. A collision only makes two more pods doubtful.
	seed, isShared := maphash.MakeSeed(), map[uint32]bool{}
	hash := func(addr netip.Addr) uint32 { return uint32(maphash.Comparable(seed, addr)) }
	for p := range f.Used() {
		if p.HostNetwork {
			continue
		}
		for _, addr := range p.Addrs {
			_, wasSeen := isShared[hash(addr)]
			isShared[hash(addr)] = wasSeen
		}
	}
	for p := range f.Used() {
		if p.HostNetwork {
			continue
		}
		p = a.withAddressesOfSpace(p, finder)
		isDoubtful := func(addr netip.Addr) bool {
			if isShared[hash(addr)] {
				return true
			}
			places := finder.Find(addr)
			return len(places) > 0 && !isRecordedFor(f, p, places)
		}
		if slices.ContainsFunc(p.Addrs, isDoubtful) {
			pods = append(pods, p)
		}
	}
	return pods
}

// isRecordedFor reports whether one of the places of an address is allocated to the pod, or to an unknown owner.
func isRecordedFor(f ObjectLookup, p ownerlookup.Pod, places []snapshot.Place) bool {
	return slices.ContainsFunc(places, func(at snapshot.Place) bool {
		return at.Slot.State == block.Allocated && (at.Slot.Unknown() || isAllocatedToPod(f, p, at.Addr, at.Slot))
	})
}

// withAddressesOfSpace returns p with only those of its addresses that may be of this address space.
func (a *audit) withAddressesOfSpace(p ownerlookup.Pod, finder snapshot.Finder) ownerlookup.Pod {
	out := p
	out.Addrs, out.Annotated = nil, 0
	for i, addr := range p.Addrs {
		isInSpace := a.isDefaultSpace() || len(finder.Find(addr)) > 0
		if !isInSpace || slices.Contains(p.Apart[a.AddressSpace], addr) || finder.IsOfOtherSpace(addr, useOf(p).Owner) {
			continue
		}
		out.Addrs = append(out.Addrs, addr)
		if i >= len(p.Addrs)-p.Annotated {
			out.Annotated++
		}
	}
	return out
}

// checkUsedAddress compares one address of a pod with the places that the store has for it.
func (a *audit) checkUsedAddress(f ObjectLookup, p ownerlookup.Pod, addr netip.Addr, places []snapshot.Place) {
	if isRecordedFor(f, p, places) {
		return
	}
	var other *snapshot.Place // allocated to somebody else
	for i, at := range places {
		if at.Slot.State == block.Allocated {
			other = &places[i]
		}
	}
	user := useOf(p).Owner
	isWithheld := withheld.Has(a.reserved.At(addr), addr)
	isEnding := f.Owners(owner.Holder{Type: block.Workload, Addr: addr, Owner: user})[0] == owner.Terminating
	if isEnding && !isWithheld {
		return // a pod reports its address until it is gone, and the address may be released before
	}
	object := problem.AboutAddress(addr)
	pod := fmt.Sprintf("pod %s/%s on node %s", p.Namespace, p.Name, p.Node)
	var found *Finding
	switch {
	case other != nil:
		found = a.add(UsedByAnother, object, "used by %s, and allocated to %s", pod, other.Slot.DescribeOwner())
	case a.isBlockUnreadable(addr, places[0].Pool):
		return // the block may contain the allocation
	case permit.Request{}.Judge(places[0].Pool, addr, permit.InUse).Cause == permit.Gateway:
		found = a.addReportedGateway(p, addr, places[0].Pool)
	case isWithheld:
		found = a.add(UsedNotAllocated, object, "used by %s, and not recorded for it", pod)
	default:
		found = a.add(UsedNotAllocated, object, "used by %s, and %s in the store", pod, places[0].State(a.Snapshot))
	}
	if isWithheld {
		found.What += "; the IP is withheld"
		end := "The IP is withheld " + withheld.DescribeEnd(plaintext.Line(p.Node))
		hasSecondUser := other != nil && (!other.Slot.Outlives() || len(other.Slot.Sandboxes()) > 0)
		if isEnding || !hasSecondUser {
			found.Why, found.Action = "no other pod gets the same IP address while this pod may have it", problem.Plain("make sure that the node's agent runs. If it has run for a minute, it cannot record this IP, so recreate the pod")
		}
		found.Action = problem.Textf("%s. %s", found.Action, end)
	}
	if isEnding {
		found.Severity = SeverityNotice
	}
	found.Addr, found.Allocation, found.UsedBy = addr, other, &user
}

// isBlockUnreadable reports whether the block that p has for addr cannot be read.
func (a *audit) isBlockUnreadable(addr netip.Addr, p pool.Pool) bool {
	cidr, _ := p.BlockOf(addr)
	return cidr.IsValid() && slices.ContainsFunc(a.Unreadable, func(u snapshot.Unreadable) bool {
		return u.Object == a.BlockObject(cidr)
	})
}

// isAllocatedToPod reports whether an allocation belongs to this pod. A record with the pod's name and another UID, or
// none, does so unless it is that of an earlier pod (case D2).
func isAllocatedToPod(f ObjectLookup, p ownerlookup.Pod, addr netip.Addr, s block.Slot) bool {
	if s.Type == block.VM {
		return !s.OfVM() || MayReport(f, p, s) // a user of the library need not record the pods
	}
	hasSameName := s.Active.Namespace == p.Namespace && s.Active.Pod == p.Name
	return useOf(p).IsNamedIn(s) || (hasSameName && f.Owners(gc.HolderOf(addr, s))[0] != owner.Absent)
}

func useOf(p ownerlookup.Pod) usage.Use {
	return usage.Use{Owner: block.Owner{Namespace: p.Namespace, Pod: p.Name, PodUID: p.UID, Node: p.Node}}
}

// mayHaveSeveralUsers reports whether several pods can rightly report an address. checkUsedAddress judges
// each of them by MayReport.
func mayHaveSeveralUsers(places []snapshot.Place) bool {
	return slices.ContainsFunc(places, func(at snapshot.Place) bool { return at.Slot.OfVM() })
}

// MayReport reports whether a pod rightly has the address of a VM in its status. That holds for the pods that the
// allocation names, which during a migration are source and target (case S2). It also holds for the pod that the
// last migration has left without the guest, because that pod still reports the address after its DEL.
func MayReport(f ObjectLookup, p ownerlookup.Pod, s block.Slot) bool {
	vmi := f.Instance(s.Active)
	podWithoutGuest := vmi.Migration.SourcePod
	if vmi.Migration.Failed {
		podWithoutGuest = vmi.Migration.TargetPod
	}
	hasLostGuest := vmi.UID == s.Active.VMIUID && p.Namespace == vmi.Namespace && p.Name == podWithoutGuest
	return useOf(p).IsNamedIn(s) || hasLostGuest
}

// InterfaceUse is an address of a pool that is on interfaces of one host, but is not recorded for
// them alone.
type InterfaceUse struct {
	Addr       netip.Addr
	Interfaces []string // for people; one for each network namespace with the address
}

// Interfaces returns a finding for each use. It leaves out a reserved address that is not allocated, because the
// reservation says that something else gives the address out. The same holds for an address outside the ranges
// that its pool has for containers. The uses must be of the address space of s.
func Interfaces(s snapshot.Snapshot, uses []InterfaceUse) []Finding {
	a, finder := newAudit(s), snapshot.NewFinder(s)
	for _, use := range uses {
		places := finder.Find(use.Addr)
		if len(places) == 0 {
			continue
		}
		at, object, users := places[0], problem.AboutAddress(use.Addr), strings.Join(use.Interfaces, " and by ")
		var found *Finding
		switch {
		case at.Slot.State == block.Allocated:
			found = a.add(UsedByAnother, object, "used by %s, and allocated to %s", users, at.Slot.Owner().String())
			found.Allocation = &at
		case len(a.reserved.At(use.Addr)) > 0, isInNoRangeForContainers(at.Pool.Spec, use.Addr):
			continue
		case len(use.Interfaces) > 1:
			found = a.add(UsedByAnother, object, "used by %s", users)
		default:
			found = a.add(UsedNotAllocated, object, "used by %s, and %s in the store", users, at.State(s))
		}
		found.Addr = use.Addr
	}
	return a.findings
}

func isInNoRangeForContainers(spec pool.Spec, addr netip.Addr) bool {
	return spec.IsOutsideRanges(addr) || (len(spec.Ranges) > 0 && !spec.AllowsAt(addr, pool.UseWorkload))
}
