// SPDX-License-Identifier: Apache-2.0

package host

import (
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/cni/containers"
	"github.com/allod/allod/cni/direct"
	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

// decision says what "release --stopped" does with an allocated address.
type decision struct {
	gc.Leak
	row    view.AddressRow // as "show addresses" has it
	result string          // one of the three below
	why    string          // "" for an address to release
}

const (
	decisionRelease = "released" // its container does not run
	decisionInUse   = "in use"   // its container runs
	decisionKeep    = "kept"     // whether it is used cannot be told
)

// decideReleases decides on each allocated address, in the order of the addresses. The addresses of a container
// on all its networks are released together, or none is (INV-9). An address is kept if it does not
// belong to a container, or if its record cannot be read (INV-2).
func decideReleases(s snapshot.Snapshot, evidence containers.Evidence) []decision {
	whyRunning := map[string]string{} // for the ID of each running container, the sign that it runs
	for id, by := range evidence.Containers {
		whyRunning[id] = "named by " + by
	}
	// First list the allocations. An address on an interface also shows that its container runs. An interface
	// does not show its address space, so that counts for the owners in all spaces, unless the interface is known to
	// be another owner's.
	var out []decision
	owners := ownersByAddress(s)
	for _, at := range s.WhereInAllSpaces(isAllocated) {
		out = append(out, decision{Leak: gc.Leak{Addr: at.Addr, Block: at.Block.CIDR, BlockUID: at.Block.UID, Slot: at.Slot}, row: view.PlaceRow(s, at)})
		where, isOnInterface := evidence.Addresses[at.Addr]
		if isOnInterface && ipam.SandboxOwns(at.Slot) && !isOnlyOnInterfacesOfOthers(at, owners[at.Addr], evidence) {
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
		out[i].result, out[i].why = decisionKeep, "it was not given to a container; release it by name"
		if f.Slot.IsForeign() {
			out[i].why = "that machine has answered a probe; the record expires by itself"
		}
		// A stopped container gets no grace period. Because 0 would turn the collection off, the period is
		// 1 ns, and the owner counts as gone for that long.
		const grace = time.Nanosecond
		_, reason := gc.Classify(gc.HolderOf(f.Addr, f.Slot).Type, owner.Present, ownerIs, gc.Policy{Grace: grace}, grace)
		switch reason {
		case owner.Unreadable:
			out[i].why = fmt.Sprintf(`its record cannot be read (see "%s check")`, problem.Agent)
		case owner.OwnerExists:
			out[i].result, out[i].why = decisionInUse, by
		case owner.OwnerGone:
			out[i].result, out[i].why = decisionRelease, ""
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
func isOnlyOnInterfacesOfOthers(at snapshot.Place, owners []block.Owner, evidence containers.Evidence) bool {
	if len(owners) < 2 {
		return false
	}
	isPlaceExplained := false // evidence.Addresses also covers namespaces that evidence.Interfaces leaves out
	for _, i := range evidence.Interfaces {
		if i.Addr != at.Addr {
			continue
		}
		isOwner := func(o block.Owner) bool { return direct.IsRecordedFor(i, o) }
		if isOwner(at.Slot.Active) || !slices.ContainsFunc(owners, isOwner) {
			return false
		}
		isPlaceExplained = isPlaceExplained || i.Place == evidence.Addresses[at.Addr]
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
