// SPDX-License-Identifier: Apache-2.0

//go:build linux

package direct

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"

	"github.com/allod/allod/cni/direct/containers"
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

	owner    block.Attachment // the owner to record; zero if recording would not help
	replaces uint64           // the sequence of the wrong record, or 0
}

// Comparison is the result of comparing an embedded store with the interfaces of this host.
type Comparison struct {
	Mismatches []Mismatch // by address
	// Unseen, unless nil, says that some network namespaces could not be read.
	Unseen error
}

// Recorded returns the mismatches that [GuardedDB.Recover] corrects.
func (c Comparison) Recorded() []Mismatch {
	return slices.DeleteFunc(slices.Clone(c.Mismatches), func(m Mismatch) bool { return m.owner == block.Attachment{} })
}

// records are the parts of a store that are compared with interfaces.
type records struct {
	pools     []pool.Pool               // the active and the disabled ones
	allocated map[netip.Addr]block.Slot // without cooling addresses
	// isOutdated is true if the store is an older copy, so an address may have had other owners since.
	isOutdated bool
}

func readRecords(ctx context.Context, store datastore.Store) (records, error) {
	r := records{allocated: map[netip.Addr]block.Slot{}}
	pools, err := store.Pools.List(ctx, datastore.Query{})
	if err != nil {
		return r, err
	}
	for _, e := range pools {
		if status := e.Value.Status; status.Allocatable || status.Reason == pool.ReasonDisabled {
			r.pools = append(r.pools, e.Value)
		}
	}
	blocks, err := store.Blocks.List(ctx, datastore.Query{})
	if err != nil {
		return r, err
	}
	for _, e := range blocks {
		for addr, slot := range e.Value.All() {
			if slot.State == block.Allocated {
				r.allocated[addr] = slot
			}
		}
	}
	return r, nil
}

// compareWithHost compares the store in tx with the interfaces of this host and its containers.
func compareWithHost(ctx context.Context, tx kv.Tx, isOutdated bool) (Comparison, error) {
	r, err := readRecords(ctx, kv.New(kv.Within(tx), kv.Options{}))
	if err != nil || len(r.pools) == 0 {
		return Comparison{}, err
	}
	r.isOutdated = isOutdated
	var ids []string
	for _, slot := range r.allocated {
		ids = append(ids, slot.Active.ContainerID)
	}
	signs, err := containers.Look(ctx, ids)
	if signs.Unread == nil && len(signs.Addresses) == 0 { // Look has ended before it read any namespace.
		signs.Unread = err
	}
	return Comparison{Mismatches: r.findMismatches(signs.Interfaces), Unseen: signs.Unread}, context.Cause(ctx)
}

// findMismatches returns the addresses on which the records and the interfaces disagree. The
// interfaces are sorted by address and namespace. An address of a pool is a mismatch in three cases:
//
//   - A container has it, and the store does not keep it for that container. Only this case gets an
//     owner to record.
//   - Several network namespaces have it.
//   - Only the host has it, but the store has allocated it to a sandbox.
func (r records) findMismatches(interfaces []containers.Interface) []Mismatch {
	isLocated := findLocatedContainers(interfaces)
	var found []Mismatch
	for _, m := range groupByAddress(interfaces) {
		inPool, isGateway := r.locateInPools(m.Addr)
		if !inPool {
			continue
		}
		slot := r.allocated[m.Addr]
		guests := slices.DeleteFunc(slices.Clone(m.Interfaces), func(i containers.Interface) bool { return i.OnHost })
		needsRecord := len(guests) > 0 && !isGateway
		if needsRecord && !r.isRecorded(slot, guests, isLocated[slot.Active.ContainerID]) {
			m.owner = ownerFor(guests)
			m.replaces = slot.Seq
		}
		isTakenByHost := len(guests) == 0 && ipam.SandboxOwns(slot)
		if m.owner != (block.Attachment{}) || len(m.Interfaces) > 1 || isTakenByHost {
			found = append(found, m)
		}
	}
	return found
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
	owner := slot.Active.Attachment()
	switch {
	case slot.State != block.Allocated:
		return false
	case !ipam.SandboxOwns(slot):
		return true // No DEL releases it.
	case owner.Network == recoveredNetwork || len(guests) > 1:
		return owner == ownerFor(guests)
	case slices.Contains(guests[0].Containers, owner.ContainerID):
		// The record names the right container. In an older copy it may name another of its interfaces.
		return !r.isOutdated || owner.IfName == guests[0].Name
	}
	// Nothing ties the record to the guest. It is believed unless the store is an older copy, or the
	// recorded container was found in another namespace.
	isDoubtful := r.isOutdated || isLocated
	return !isDoubtful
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
	if len(mismatches) == 0 {
		return nil
	}
	bookings := make([]ipam.Booking, len(mismatches))
	for i, m := range mismatches {
		bookings[i] = ipam.Booking{
			Addr: m.Addr, Type: block.Workload, Handle: ipam.SandboxHandle(m.owner.Network, m.owner.ContainerID), Replaces: m.replaces,
			Owner: block.Owner{Network: m.owner.Network, ContainerID: m.owner.ContainerID, IfName: m.owner.IfName, Node: node},
		}
	}
	client := ipam.New(kv.New(kv.Within(tx), kv.Options{}), ipam.Options{SoleHost: true})
	if err := errors.Join(client.Book(ctx, pool.Node{Name: node}, bookings)...); err != nil {
		return fmt.Errorf("record the addresses of running containers: %w", err)
	}
	return nil
}
