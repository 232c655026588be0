// SPDX-License-Identifier: Apache-2.0

//go:build linux

package direct

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"

	"github.com/allod/allod/cni/containers"
	"github.com/allod/allod/internal/rules/usage"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/kv"
	"github.com/allod/allod/ipam/pool"
)

// An embedded store can be lost or replaced while containers run. Their addresses are then recovered
// from their interfaces. An interface tells neither the network's name nor the container's ID, so the
// owner of a recovered address is the network namespace with the interface's name. A DEL names both.
// Once no interface has the address, a DEL without a namespace, a GC or "release --stopped" releases it.
//
// An interface does not tell its address space either. So its address is recorded in every space that has a pool
// with it, unless a space has a record that names the interface and its container.

// recoveredNetwork is the network of recovered addresses. The CNI allows no network with this name.
const recoveredNetwork = "_recovered"

// recoveredAttachment returns the owner of an address that was recovered from an interface. The kernel
// reuses the inode only after the namespace has ended, so a DEL cannot release a live address by mistake.
func recoveredAttachment(namespace uint64, ifName string) block.Attachment {
	return block.Attachment{Network: recoveredNetwork, ContainerID: "netns-" + strconv.FormatUint(namespace, 10), IfName: ifName}
}

// Mismatch is an address of a pool that is on an interface, but is not recorded for that interface alone.
type Mismatch struct {
	Addr       netip.Addr
	Interfaces []containers.Interface // one for each network namespace with the address
	// AddressSpace is the space of the pool, "" for the default space.
	AddressSpace string

	owner    block.Attachment // the owner to record; zero if recording would not help
	replaces uint64           // the sequence of the wrong record, or 0
}

// Comparison is the result of comparing an embedded store with the interfaces of this host.
type Comparison struct {
	Mismatches []Mismatch // by address space and address
	// Unseen, unless nil, says that some network namespaces could not be read.
	Unseen error
}

// Recorded returns the mismatches that [RecoveringDB.Recover] corrects.
func (c Comparison) Recorded() []Mismatch {
	return slices.DeleteFunc(slices.Clone(c.Mismatches), func(m Mismatch) bool { return m.owner == block.Attachment{} })
}

// records are the parts of one address space that are compared with interfaces.
type records struct {
	space     string
	others    []records                 // the other spaces, without their own others
	pools     []pool.Pool               // the active and the disabled ones
	allocated map[netip.Addr]block.Slot // without cooling addresses
	// isOutdated is true if the store is an older copy, so an address may have had other owners since.
	isOutdated bool
}

// readRecords returns the records of each address space that has a pool, in the order of their names.
func readRecords(ctx context.Context, store *datastore.Spaces) ([]records, error) {
	pools, err := store.Pools.List(ctx, datastore.Query{})
	if err != nil {
		return nil, err
	}
	bySpace := map[string][]pool.Pool{}
	for _, e := range pools {
		if p := e.Value; p.Status.Allocatable || p.Status.Reason == pool.ReasonDisabled {
			bySpace[p.Spec.AddressSpace] = append(bySpace[p.Spec.AddressSpace], p)
		}
	}
	var all []records
	for _, space := range slices.Sorted(maps.Keys(bySpace)) {
		blocks, err := store.Open(space).Blocks.List(ctx, datastore.Query{})
		if err != nil {
			return nil, err
		}
		r := records{space: space, pools: bySpace[space], allocated: map[netip.Addr]block.Slot{}}
		for _, e := range blocks {
			for addr, slot := range e.Value.All() {
				if slot.State == block.Allocated {
					r.allocated[addr] = slot
				}
			}
		}
		all = append(all, r)
	}
	return all, nil
}

// compareWithHost compares the store in tx with the interfaces of this host and its containers.
func compareWithHost(ctx context.Context, tx kv.Tx, isOutdated bool) (Comparison, error) {
	spaces, err := readRecords(ctx, kv.New(kv.Within(tx), kv.Options{}).Spaces)
	if err != nil || len(spaces) == 0 {
		return Comparison{}, err
	}
	var ids []string
	for _, r := range spaces {
		for _, slot := range r.allocated {
			ids = append(ids, slot.Active.ContainerID)
		}
	}
	seen, err := containers.Look(ctx, ids)
	if seen.Unread == nil && len(seen.Addresses) == 0 { // Look has ended before it read any namespace.
		seen.Unread = err
	}
	return compareSpaces(spaces, seen, isOutdated), context.Cause(ctx)
}

// compareSpaces compares the records of each address space with the interfaces.
func compareSpaces(spaces []records, seen containers.Evidence, isOutdated bool) Comparison {
	c := Comparison{Unseen: seen.Unread}
	for i, r := range spaces {
		r.isOutdated = isOutdated
		r.others = slices.Concat(spaces[:i], spaces[i+1:])
		c.Mismatches = append(c.Mismatches, r.findMismatches(seen.Interfaces)...)
	}
	return c
}

// findMismatches returns the addresses on which the records and the interfaces disagree. The
// interfaces are sorted by address and namespace. An address of a pool is a mismatch in three cases:
//
//   - A container has it, and the store does not keep it for that container. Only this case gets an
//     owner to record.
//   - Several network namespaces have it, and other address spaces do not account for that.
//   - Only the host has it, but the store has allocated it to a sandbox.
func (r records) findMismatches(interfaces []containers.Interface) []Mismatch {
	isLocated := findLocatedContainers(interfaces)
	var found []Mismatch
	for _, m := range groupByAddress(interfaces) {
		inPool, isGateway := r.locateInPools(m.Addr)
		if !inPool {
			continue
		}
		m.AddressSpace = r.space
		var openSpaces int
		m.Interfaces, openSpaces = r.dropOtherSpaces(m)
		slot := r.allocated[m.Addr]
		guests := slices.DeleteFunc(slices.Clone(m.Interfaces), func(i containers.Interface) bool { return i.OnHost })
		mayBeApart := len(guests) <= 1+openSpaces // Each guest may be in a space of its own.
		isOnHostToo := len(guests) > 0 && len(guests) < len(m.Interfaces)
		isOwner := func(i containers.Interface) bool {
			return slot.Active.Network != recoveredNetwork && r.isRecorded(slot, []containers.Interface{i}, isLocated[slot.Active.ContainerID])
		}
		hasOwner := mayBeApart && slices.ContainsFunc(guests, isOwner)
		needsRecord := len(guests) > 0 && !isGateway && !hasOwner
		if needsRecord && !r.isRecorded(slot, guests, isLocated[slot.Active.ContainerID]) {
			m.owner = ownerFor(guests)
			m.replaces = slot.Seq
		}
		isTakenByHost := len(guests) == 0 && len(m.Interfaces) > 0 && ipam.SandboxOwns(slot)
		if m.owner != (block.Attachment{}) || !mayBeApart || isOnHostToo || isTakenByHost {
			found = append(found, m)
		}
	}
	return found
}

// dropOtherSpaces returns the interfaces of m without those that are known to be in another address space. The
// host is in the default space. openSpaces counts the other spaces that any of the remaining interfaces may be in.
func (r records) dropOtherSpaces(m Mismatch) (remaining []containers.Interface, openSpaces int) {
	remaining = slices.DeleteFunc(m.Interfaces, func(i containers.Interface) bool { return i.OnHost && r.space != "" })
	for _, other := range r.others {
		i := slices.IndexFunc(remaining, func(i containers.Interface) bool {
			slot := other.allocated[m.Addr]
			return useOf(i, slot.Active).IsProvenBy(slot)
		})
		if i >= 0 {
			remaining = slices.Delete(remaining, i, i+1)
		} else if inPool, _ := other.locateInPools(m.Addr); inPool {
			openSpaces++
		}
	}
	return remaining, openSpaces
}

// IsRecordedFor reports whether o names the interface and its container. The interface comes from
// [containers.Look], which was asked for the container of o.
func IsRecordedFor(i containers.Interface, o block.Owner) bool {
	return useOf(i, o).IsInterface(o)
}

// useOf returns the use that an interface shows. It names the container of o if the interface is in that container, and
// else the interface's network namespace.
func useOf(i containers.Interface, o block.Owner) usage.Use {
	a := recoveredAttachment(i.Namespace, i.Name)
	if !i.OnHost && slices.Contains(i.Containers, o.ContainerID) {
		a.Network, a.ContainerID = o.Network, o.ContainerID
	}
	return usage.Use{Addr: i.Addr, Owner: block.Owner{Network: a.Network, ContainerID: a.ContainerID, IfName: a.IfName}}
}

// groupByAddress returns one candidate for each address, with the first interface of each network
// namespace that has the address. The interfaces are sorted by address.
func groupByAddress(interfaces []containers.Interface) []Mismatch {
	var all []Mismatch
	for _, i := range interfaces {
		if len(all) == 0 || all[len(all)-1].Addr != i.Addr {
			all = append(all, Mismatch{Addr: i.Addr})
		}
		m := &all[len(all)-1]
		if !slices.ContainsFunc(m.Interfaces, func(other containers.Interface) bool { return other.Namespace == i.Namespace }) {
			m.Interfaces = append(m.Interfaces, i)
		}
	}
	return all
}

// findLocatedContainers returns the IDs of the containers whose network namespace is known. The host's
// namespace does not count, because a runtime's monitor on the host names the container too.
func findLocatedContainers(interfaces []containers.Interface) map[string]bool {
	isLocated := map[string]bool{}
	for _, i := range interfaces {
		if i.OnHost {
			continue
		}
		for _, id := range i.Containers {
			isLocated[id] = true
		}
	}
	return isLocated
}

// locateInPools reports whether a pool contains addr, and whether addr is the gateway of its block in that pool.
func (r records) locateInPools(addr netip.Addr) (inPool, isGateway bool) {
	for _, p := range r.pools {
		if cidr, ok := p.BlockOf(addr); ok {
			return true, p.GatewayOf(cidr) == addr
		}
	}
	return false, false
}

// isRecorded reports whether slot, the store's record of an address, keeps the address allocated for as long as the
// guests have it. The guests are the interfaces with that address outside the host's own network namespace.
// isLocated says whether the network namespace of the slot's container is known.
func (r records) isRecorded(slot block.Slot, guests []containers.Interface, isLocated bool) bool {
	u := useOf(guests[0], slot.Active)
	relation := u.Compare(slot)
	switch {
	case relation == usage.Unrecorded:
		return false
	case !ipam.SandboxOwns(slot):
		return true // No DEL releases it, and recovery changes only the records of sandboxes.
	case slot.Active.Network == recoveredNetwork || len(guests) > 1:
		return slot.Active.Attachment() == ownerFor(guests)
	case relation == usage.OfAnother:
		// Nothing ties the record to the guest. It is believed unless the store is an older copy, the
		// recorded container was found in another namespace, or no ADD has written it.
		return !r.isOutdated && !isLocated && !block.IsRebuilt(slot)
	}
	return relation == usage.Recorded || !r.isOutdated // The container may have renamed its interface.
}

// ownerFor returns the owner to record for an address. If several containers have the address, the DEL
// of one must not release it, so the owner matches none of them.
func ownerFor(guests []containers.Interface) block.Attachment {
	owner := recoveredAttachment(guests[0].Namespace, guests[0].Name)
	if len(guests) > 1 {
		owner.ContainerID = "shared-" + guests[0].Addr.String()
	}
	return owner
}

// recordMismatches records the addresses in tx for the interfaces that have them.
func recordMismatches(ctx context.Context, tx kv.Tx, node string, mismatches []Mismatch) error {
	bookings := map[string][]ipam.Booking{} // by address space
	for _, m := range mismatches {
		bookings[m.AddressSpace] = append(bookings[m.AddressSpace], ipam.Booking{
			Addr: m.Addr, Type: block.Workload, Handle: ipam.SandboxHandle(m.owner.Network, m.owner.ContainerID), Replaces: m.replaces,
			Owner: block.Owner{Network: m.owner.Network, ContainerID: m.owner.ContainerID, IfName: m.owner.IfName, Node: node},
		})
	}
	for space, list := range bookings {
		client := ipam.New(kv.New(kv.Within(tx), kv.Options{}).Spaces.Open(space), ipam.Options{SoleHost: true})
		if err := errors.Join(client.Book(ctx, pool.Node{Name: node}, list)...); err != nil {
			return fmt.Errorf("record the addresses of running containers: %w", err)
		}
	}
	return nil
}
