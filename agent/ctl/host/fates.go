// SPDX-License-Identifier: Apache-2.0

package host

import (
	"net/netip"
	"slices"
	"time"

	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/cni/containers"
	"github.com/allod/allod/cni/direct"
	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

// fate says what "release --stopped" does with an allocated address.
type fate struct {
	gc.Leak
	row    view.AddressRow // as "show addresses" has it
	result string          // one of the three below
	why    string          // "" for an address to release
}

const (
	fateRelease = "released" // its container does not run
	fateInUse   = "in use"   // its container runs
	fateKeep    = "kept"     // whether it is used cannot be told
)

// decideFates decides on each allocated address, in the order of the addresses. The addresses of a container
// on all its networks are released together, or none is (INV-9). An address is kept if it does not
// belong to a container, or if its record cannot be read (INV-2).
func decideFates(s snapshot.Snapshot, signs containers.Signs) []fate {
	whyRunning := map[string]string{} // for the ID of each running container, the sign that it runs
	for id, by := range signs.Containers {
		whyRunning[id] = "named by " + by
	}
	// First list the allocations. An address on an interface also shows that its container runs. An interface
	// does not show its address space, so that counts for the owners in all spaces, unless the interface is known to
	// be another owner's.
	var out []fate
	owners := ownersByAddress(s)
	for _, at := range s.WhereInAllSpaces(isAllocated) {
		out = append(out, fate{Leak: gc.Leak{Addr: at.Addr, Block: at.Block.CIDR, BlockUID: at.Block.UID, Slot: at.Slot}, row: view.PlaceRow(s, at)})
		where, isOnInterface := signs.Addresses[at.Addr]
		if isOnInterface && ipam.SandboxOwns(at.Slot) && !isOnlyOnInterfacesOfOthers(at, owners[at.Addr], signs) {
			whyRunning[at.Slot.Active.ContainerID] = at.Addr.String() + " is on an interface in " + where
		}
	}
	// Then decide on each, by the collector's rule.
	for i, f := range out {
		by, inUse := whyRunning[f.Slot.Active.ContainerID]
		ownerIs := owner.Absent
		switch {
		case !ipam.SandboxOwns(f.Slot):
			ownerIs = owner.Unknown
		case inUse:
			ownerIs = owner.Present
		}
		out[i].result, out[i].why = fateKeep, "it was not given to a container; release it by name"
		if f.Slot.IsForeign() {
			out[i].why = "that machine has answered a probe; the record expires by itself"
		}
		// A stopped container gets no grace period. Because 0 would turn the collection off, the period is
		// 1 ns, and the owner counts as gone for that long.
		const grace = time.Nanosecond
		_, reason := gc.Classify(gc.HolderOf(f.Addr, f.Slot).Type, owner.Present, ownerIs, gc.Policy{Grace: grace}, grace)
		switch reason {
		case owner.Unreadable:
			out[i].why = "its record cannot be read (see \"allod-agent check\")"
		case owner.OwnerExists:
			out[i].result, out[i].why = fateInUse, by
		case owner.OwnerGone:
			out[i].result, out[i].why = fateRelease, ""
		}
	}
	return out
}

func isAllocated(slot block.Slot) bool { return slot.State == block.Allocated }

// ownersByAddress returns the owners of each allocated address: at most one for each address space.
func ownersByAddress(s snapshot.Snapshot) map[netip.Addr][]block.Owner {
	owners := map[netip.Addr][]block.Owner{}
	for _, at := range s.WhereInAllSpaces(isAllocated) {
		owners[at.Addr] = append(owners[at.Addr], at.Slot.Active)
	}
	return owners
}

// isOnlyOnInterfacesOfOthers reports whether every interface with the address of an allocation is recorded for another
// of the address's owners.
func isOnlyOnInterfacesOfOthers(at snapshot.Place, owners []block.Owner, signs containers.Signs) bool {
	if len(owners) < 2 {
		return false
	}
	isPlaceExplained := false // signs.Addresses also covers namespaces that signs.Interfaces leaves out
	for _, i := range signs.Interfaces {
		if i.Addr != at.Addr {
			continue
		}
		isOwner := func(o block.Owner) bool { return direct.IsRecordedFor(i, o) }
		if isOwner(at.Slot.Active) || !slices.ContainsFunc(owners, isOwner) {
			return false
		}
		isPlaceExplained = isPlaceExplained || i.Place == signs.Addresses[at.Addr]
	}
	return isPlaceExplained
}

// containerIDs returns the containers that have addresses, some of them more than once.
func containerIDs(s snapshot.Snapshot) []string {
	var out []string
	for _, b := range s.AllBlocks() {
		for _, slot := range b.All() {
			if slot.State == block.Allocated && ipam.SandboxOwns(slot) {
				out = append(out, slot.Active.ContainerID)
			}
		}
	}
	return out
}
