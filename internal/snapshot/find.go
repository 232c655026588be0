// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"net/netip"
	"slices"

	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// The states of an address.
const (
	StateFree      = "free"
	StateAllocated = "allocated"
	StateCooling   = "cooling"
	StateReserved  = "reserved"  // free, and automatic assignment does not hand it out
	StateUnmanaged = "unmanaged" // in no pool and no block
)

// Place is one record of an address in a snapshot.
type Place struct {
	Addr  netip.Addr
	Block Block      // zero: no block contains the address
	Slot  block.Slot // zero: the address is free
	Pool  pool.Pool  // without a name: no pool contains the address

	AddressSpace string
}

// Find returns the places of an address: one for each block that contains it. If no block does,
// Find returns a place for each pool that contains the address, and at least one place. More than
// one block is a fault that check reports.
func (s Snapshot) Find(addr netip.Addr) []Place {
	if places := s.findOnce(addr); len(places) > 0 {
		return places
	}
	return []Place{{Addr: addr, AddressSpace: s.AddressSpace}}
}

// findOnce is [Finder.Find] without the cost of indexing all blocks.
func (s Snapshot) findOnce(addr netip.Addr) []Place {
	var blocks []Block
	for i := range s.Blocks {
		if s.Blocks[i].CIDR.Contains(addr) {
			blocks = append(blocks, s.Blocks[i])
		}
	}
	s.Blocks, s.others = blocks, nil
	return NewFinder(s).Find(addr)
}

// Where returns the allocated and cooling addresses that match, in the order of the blocks.
func (s Snapshot) Where(match func(block.Slot) bool) []Place {
	// A Place is large, so the result is allocated only once.
	addrs, total := make([][]netip.Addr, len(s.Blocks)), 0
	for i, b := range s.Blocks {
		for addr, slot := range b.All() {
			if match(slot) {
				addrs[i], total = append(addrs[i], addr), total+1
			}
		}
	}
	places := slices.Grow([]Place(nil), total)
	for i, b := range s.Blocks {
		if len(addrs[i]) == 0 {
			continue
		}
		p, _ := s.PoolOf(b.Pool, b.CIDR)
		for _, addr := range addrs[i] {
			slot, _ := b.Slot(addr)
			places = append(places, Place{Addr: addr, Block: b, Slot: slot, Pool: p, AddressSpace: s.AddressSpace})
		}
	}
	return places
}

// OutsideRanges returns the addresses of b that have an owner although they are in no range of its pool p that
// allows the owner's use. The addresses that a node has set aside in each of its blocks have no owner.
func (b Block) OutsideRanges(p pool.Pool) (places []Place) {
	if len(p.Spec.Ranges) == 0 {
		return nil
	}
	for addr, slot := range b.All() {
		owner := ipam.RulesOf(slot.Type).Owner
		if slot.State != block.Allocated || owner == ipam.OwnerBlock || slot.IsForeign() {
			continue
		}
		if use, isKnown := useOf(owner); p.Spec.IsOutsideRanges(addr) || (isKnown && !p.Spec.AllowsAt(addr, use)) {
			places = append(places, Place{Addr: addr, Block: b, Slot: slot, Pool: p, AddressSpace: p.Spec.AddressSpace})
		}
	}
	return places
}

// useOf returns the use for which an owner gets its addresses.
func useOf(owner ipam.OwnerKind) (use pool.Use, isKnown bool) {
	switch owner {
	case ipam.OwnerPod, ipam.OwnerVM:
		return pool.UseWorkload, true
	case ipam.OwnerService:
		return pool.UseLoadBalancer, true
	case ipam.OwnerNode:
		return pool.UseTunnel, true
	default:
		return "", false
	}
}

// Finder finds many addresses in one snapshot.
type Finder struct {
	snapshot Snapshot
	blocks   map[netip.Prefix][]int // indexes of snapshot.Blocks
	bits     []int                  // the prefix lengths of the blocks
	others   []Finder               // of the other address spaces
}

// NewFinder indexes the blocks of s.
func NewFinder(s Snapshot) Finder {
	f := Finder{snapshot: s, blocks: make(map[netip.Prefix][]int, len(s.Blocks))}
	for i, b := range s.Blocks {
		f.blocks[b.CIDR] = append(f.blocks[b.CIDR], i)
		if !slices.Contains(f.bits, b.CIDR.Bits()) {
			f.bits = append(f.bits, b.CIDR.Bits())
		}
	}
	slices.Sort(f.bits)
	for _, other := range s.others {
		f.others = append(f.others, NewFinder(other))
	}
	return f
}

// Find returns the places of an address, and none if neither a block nor a pool contains it.
func (f Finder) Find(addr netip.Addr) []Place {
	var places []Place
	for _, bits := range f.bits {
		cidr, err := addr.Prefix(bits)
		if err != nil {
			continue // too long for the family
		}
		for _, i := range f.blocks[cidr] {
			at := Place{Addr: addr, Block: f.snapshot.Blocks[i], AddressSpace: f.snapshot.AddressSpace}
			at.Slot, _ = at.Block.Slot(addr)
			at.Pool, _ = f.snapshot.PoolOf(at.Block.Pool, at.Block.CIDR)
			places = append(places, at)
		}
	}
	if len(places) > 0 {
		return places
	}
	for i := range f.snapshot.Pools {
		if p := &f.snapshot.Pools[i]; p.Spec.CIDR.Contains(addr) {
			places = append(places, Place{Addr: addr, Pool: *p, AddressSpace: f.snapshot.AddressSpace})
		}
	}
	return places
}

// State returns the state of the address in s.
func (at Place) State(s Snapshot) string {
	switch {
	case at.Slot.State == block.Allocated:
		return StateAllocated
	case at.Slot.State == block.Cooling:
		return StateCooling
	case !at.Block.CIDR.IsValid() && at.Pool.Name == "":
		return StateUnmanaged
	case at.ReservedBy(s.Reserved()) != "":
		return StateReserved
	}
	return StateFree
}

// ReservedBy says why automatic assignment never hands out the address, and returns "" if it
// does. rs are the reservations that [Snapshot.Reserved] returns.
func (at Place) ReservedBy(rs []pool.Reservation) string {
	p := at.Pool
	if !p.Spec.CIDR.IsValid() {
		return "its pool " + p.Name + " does not exist"
	}
	if !pool.NewUnassignable(p, rs).Contains(at.Addr) {
		return ""
	}
	for _, r := range rs {
		for _, c := range r.Prefixes() {
			if c.Contains(at.Addr) && r.AppliesTo(p) {
				if r.Name == "" { // pool.SuccessorGateways
					return "it is the gateway of a pool that takes over"
				}
				return "IPReservation " + r.Name
			}
		}
	}
	cidr, _ := p.BlockOf(at.Addr)
	switch {
	case p.GatewayOf(cidr) == at.Addr:
		return "it is the gateway of pool " + p.Name
	case p.Spec.IsOutsideRanges(at.Addr):
		return "it is outside the ranges of pool " + p.Name
	case p.FormerRole(at.Addr) != "":
		return "it is " + p.FormerRole(at.Addr) + ", a former CIDR of pool " + p.Name
	}
	return "a waiting edit makes it the broadcast address of pool " + p.Name
}

// BlockObject returns the Object of an unreadable block of this address space.
func (s Snapshot) BlockObject(cidr netip.Prefix) problem.Subject {
	return problem.About(problem.KindBlock, s.qualify(v1alpha1.BlockName(cidr)))
}

// HandleObject returns the Object of an unreadable handle of this address space.
func (s Snapshot) HandleObject(id block.HandleID) problem.Subject {
	return problem.About("handle", s.qualify(v1alpha1.HandleName(id)))
}
