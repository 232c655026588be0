// SPDX-License-Identifier: Apache-2.0

package host

import (
	"time"

	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/cni/direct/containers"
	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/snapshot"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

// fate says what "release --stopped" does with an allocated address.
type fate struct {
	gc.Leak
	row    view.AddressRow // as "show --addresses" has it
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
	// does not show its address space, so that counts for the owners in all spaces.
	var out []fate
	for _, at := range s.WhereInAllSpaces(func(slot block.Slot) bool { return slot.State == block.Allocated }) {
		out = append(out, fate{Leak: gc.Leak{Addr: at.Addr, Block: at.Block.CIDR, BlockUID: at.Block.UID, Slot: at.Slot}, row: view.PlaceRow(s, at)})
		if where, ok := signs.Addresses[at.Addr]; ok && ipam.SandboxOwns(at.Slot) {
			whyRunning[at.Slot.Active.ContainerID] = at.Addr.String() + " is on an interface in " + where
		}
	}
	// Then decide on each, by the collector's rule.
	for i, f := range out {
		by, inUse := whyRunning[f.Slot.Active.ContainerID]
		owner := gc.Absent
		switch {
		case !ipam.SandboxOwns(f.Slot):
			owner = gc.Unknown
		case inUse:
			owner = gc.Present
		}
		out[i].result, out[i].why = fateKeep, "it was not given to a container; release it by name"
		// A stopped container gets no grace period. Because 0 would turn the collection off, the period is
		// 1 ns, and the owner counts as gone for that long.
		const grace = time.Nanosecond
		_, reason := gc.Classify(gc.HolderOf(f.Addr, f.Slot).Type, gc.Present, owner, gc.Policy{Grace: grace}, grace)
		switch reason {
		case gc.Unreadable:
			out[i].why = "its record cannot be read (see \"allod-agent check\")"
		case gc.OwnerExists:
			out[i].result, out[i].why = fateInUse, by
		case gc.OwnerGone:
			out[i].result, out[i].why = fateRelease, ""
		}
	}
	return out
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
