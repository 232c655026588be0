// SPDX-License-Identifier: Apache-2.0

package hostlocal

import (
	"cmp"
	"net/netip"
	"slices"

	"github.com/allod/allod/agent/migrations"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

// ToAllod returns the changes that make Allod's records equal to the addresses in use.
func (f NetworkFacts) ToAllod() (book []ipam.Booking, release []ipam.Release) {
	uses := f.Compare().Uses
	recorded := f.sandboxAllocations()
	for _, u := range uses {
		b := ipam.Booking{Addr: u.Addr, Handle: ipam.SandboxHandle(u.Owner.Network, u.Owner.ContainerID), Type: block.Workload, Owner: u.Owner}
		if i := slices.IndexFunc(recorded, func(h ipam.Allocation) bool { return h.Addr == u.Addr }); i >= 0 {
			if recorded[i].Active == u.Owner {
				continue
			}
			b.Replaces = recorded[i].Seq // the address is recorded for another owner
		}
		book = append(book, b)
	}
	for _, h := range recorded {
		// Once host-local is closed, an address that outlives its sandbox, such as a VM's, stays allocated.
		mayRelease := f.State == migrations.Waiting || ipam.RulesOf(h.Type).AtDEL == ipam.DELReleases
		if mayRelease && !hasAddress(uses, h.Addr) {
			release = append(release, releaseOf(h))
		}
	}
	return book, release
}

// ToHostLocal returns the leases to write and to remove, so that host-local's files match the addresses in use.
// The lease of a running sandbox is never removed (INV-2). While host-local still serves, nothing is written, and
// only leases that a rollback has written are removed.
func (f NetworkFacts) ToHostLocal() (write, remove []Lease) {
	uses := f.withoutEndedSandboxes().Compare().Uses
	hostLocalServes := f.State == migrations.Waiting
	for _, u := range uses {
		l, _ := f.leaseOf(u) // a missing lease is not Returned either
		if !l.Returned && !hostLocalServes {
			write = append(write, Lease{Network: f.Network.Name, Addr: u.Addr, ContainerID: f.leaseID(u), IfName: cmp.Or(u.Owner.IfName, firstInterface), Returned: true})
		}
	}
	for _, l := range f.Leases {
		isInUse := hasAddress(uses, l.Addr) || f.Sandboxes[l.ContainerID].Ready
		mayRemove := l.Returned || !hostLocalServes
		if l.Network == f.Network.Name && mayRemove && !isInUse {
			remove = append(remove, l)
		}
	}
	return write, remove
}

// Abandoned returns a release for each of Allod's allocations of this network, for the end of a rollback. It
// leaves out the allocations of other networks, which can have the same range in a pool that no move has made
// (INV-2).
func (f NetworkFacts) Abandoned() (release []ipam.Release) {
	for _, h := range f.sandboxAllocations() {
		if h.Active.Network == f.Network.Name {
			release = append(release, releaseOf(h))
		}
	}
	return release
}

func hasAddress(uses []Use, a netip.Addr) bool {
	return slices.ContainsFunc(uses, func(u Use) bool { return u.Addr == a })
}

// releaseOf returns a release that does nothing if the allocation has changed since it was read (INV-8).
func releaseOf(h ipam.Allocation) ipam.Release {
	return ipam.Release{Block: h.Block, Release: block.Release{Addr: h.Addr, Seq: h.Seq, Handle: h.Handle, BlockUID: h.BlockUID}}
}
