// SPDX-License-Identifier: Apache-2.0

package block

import (
	"errors"
	"fmt"
	"net/netip"
	"time"
)

// The reasons why a given address cannot be assigned.
var (
	ErrInUse      = errors.New("address is in use")
	ErrCooling    = errors.New("address is cooling down after its last release")
	ErrNotInBlock = errors.New("address is not in this block")
)

// Request says for whom addresses are taken.
type Request struct {
	N      int // how many; Allocate only
	Handle HandleID
	Type   Type
	Owner  Owner
	Now    time.Time
	// InUse: the owner uses the address already, so that it cannot be cooling or another machine's. Assign only.
	InUse bool
	// Usable reports whether automatic assignment may hand an address out (INV-13); nil allows
	// every address. Assign does not call it.
	Usable func(netip.Addr) bool
}

// Allocation is one address that was given out, with the identity a later
// release has to carry (INV-8).
type Allocation struct {
	Addr netip.Addr
	Seq  uint64
}

func (r Request) newSlot(seq uint64) *Slot {
	return &Slot{
		State: Allocated, Type: r.Type, Handle: r.Handle, Seq: seq,
		Since: storedTime(r.Now).Truncate(time.Second), Active: r.Owner,
	}
}

// Allocate takes up to r.N addresses, longest free first (INV-5). It skips unusable addresses,
// which keep their place in the queue. If the block has fewer addresses, Allocate returns fewer.
func (b Block) Allocate(r Request) (Block, []Allocation) {
	b = b.clone()
	var got []Allocation
	kept := b.queue[:0]
	for _, o := range b.queue {
		addr := b.Addr(int(o))
		takes := len(got) < r.N && (r.Usable == nil || r.Usable(addr))
		if !takes {
			kept = append(kept, o)
			continue
		}
		seq := b.advanceSeq(r.Now)
		b.slots[o] = r.newSlot(seq)
		got = append(got, Allocation{Addr: addr, Seq: seq})
	}
	b.queue = kept
	return b, got
}

// Assign takes one given address. Only its last owner (case E7), or an owner that uses it already, can get a
// cooling address. It fails with ErrInUse, ErrCooling or ErrNotInBlock.
func (b Block) Assign(a netip.Addr, r Request) (Block, Allocation, error) {
	i, in := b.Ordinal(a)
	if !in {
		return b, Allocation{}, fmt.Errorf("%s in block %s: %w", a, b.CIDR, ErrNotInBlock)
	}
	if s := b.slots[i]; s != nil {
		replacesOtherMachine := r.InUse && s.IsForeign() // a pod whose record was lost answers probes too
		if s.State == Allocated && !replacesOtherMachine {
			return b, Allocation{}, fmt.Errorf("%s: %w", a, ErrInUse)
		}
		hasLastHandle := r.Handle != "" && r.Handle == s.LastHandle
		last := s.Active
		last.Network = r.Owner.Network // the network may have been renamed since the pod's last sandbox
		isLastOwner := hasLastHandle || last.IsSamePodInterface(r.Owner)
		if !isLastOwner && !r.InUse {
			return b, Allocation{}, fmt.Errorf("%s, released %s: %w", a, s.Released.Format(time.RFC3339), ErrCooling)
		}
	}
	b = b.clone()
	kept := b.queue[:0]
	for _, o := range b.queue {
		if int(o) != i {
			kept = append(kept, o)
		}
	}
	b.queue = kept
	seq := b.advanceSeq(r.Now)
	b.slots[i] = r.newSlot(seq)
	return b, Allocation{Addr: a, Seq: seq}, nil
}
