// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"iter"
	"maps"
	"math"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/allod/allod/ipam/block"
)

// podFields are the fields in which the allocations of ordinary pods differ. A block.Slot with its line takes
// over 1,000 bytes, and these take about 220.
type podFields struct {
	// text is the namespace, the pod's name, its UID and the handle, which ends with the container ID.
	text                                string
	since                               time.Time
	seq                                 uint64
	podAt, uidAt, handleAt, containerAt uint16
	ordinal                             uint8
}

// sharedHandle is the handle of a shared slot. Without any handle, its owner would count as unknown.
const sharedHandle = "compacted"

// Compact makes the blocks of all address spaces take a fifth of the memory. The ordinary pods of a block then
// share one slot in the embedded block.Block, which still has the right counts, labels and nodes. [Block.All],
// [Block.Slot] and [Block.Whole] return the slots as they were. Blocks that are compact already cost nothing.
func (s *Snapshot) Compact() { s.changeWholeBlocks((*Block).compact) }

// ForgetPods calls visit with each block that is not compact yet. Then it compacts the block, and keeps of its
// ordinary pods only the network, the interface and the node. That is enough to count addresses.
func (s *Snapshot) ForgetPods(visit func(Block)) {
	s.changeWholeBlocks(func(b *Block) {
		visit(*b)
		b.compact()
		b.pods = []podFields{}
	})
}

// changeWholeBlocks calls change with the blocks of all address spaces that are not compact.
func (s *Snapshot) changeWholeBlocks(change func(*Block)) {
	for i := range s.Blocks {
		if s.Blocks[i].pods == nil {
			change(&s.Blocks[i])
		}
	}
	for i := range s.others {
		s.others[i].changeWholeBlocks(change)
	}
}

func (b *Block) compact() {
	type place struct{ network, ifName, node string }
	shared := map[place]*block.Slot{}
	b.pods = make([]podFields, 0, b.Counts().Allocated)
	b.Block = b.ReplaceSlots(func(ordinal int, s block.Slot) *block.Slot {
		o := s.Active
		at := place{o.Network, o.IfName, o.Node}
		common := shared[at]
		if common == nil { // The clones let go of the stored line.
			owner := block.Owner{Network: strings.Clone(o.Network), IfName: strings.Clone(o.IfName), Node: strings.Clone(o.Node)}
			common = &block.Slot{State: block.Allocated, Type: block.Workload, Handle: sharedHandle, Active: owner}
			shared[at] = common
		}
		fields, fits := podFieldsOf(ordinal, s)
		if !fits || s.Unknown() || fields.addTo(*common) != s {
			whole := s
			return &whole
		}
		b.pods = append(b.pods, fields)
		return common
	})
}

// podFieldsOf returns false if the texts are too long.
func podFieldsOf(ordinal int, s block.Slot) (f podFields, fits bool) {
	o := s.Active
	text := o.Namespace + o.Pod + o.PodUID + string(s.Handle)
	if len(text) > math.MaxUint16 || len(o.ContainerID) > len(s.Handle) {
		return f, false
	}
	return podFields{
		text: text, since: s.Since, seq: s.Seq, ordinal: uint8(ordinal),
		podAt: uint16(len(o.Namespace)), uidAt: uint16(len(o.Namespace) + len(o.Pod)),
		handleAt: uint16(len(text) - len(s.Handle)), containerAt: uint16(len(text) - len(o.ContainerID)),
	}, true
}

// addTo returns the slot of the pod, given the slot that it shares.
func (f *podFields) addTo(s block.Slot) block.Slot {
	s.Handle, s.Seq, s.Since = block.HandleID(f.text[f.handleAt:]), f.seq, f.since
	s.Active.Namespace, s.Active.Pod = f.text[:f.podAt], f.text[f.podAt:f.uidAt]
	s.Active.PodUID, s.Active.ContainerID = f.text[f.uidAt:f.handleAt], f.text[f.containerAt:]
	return s
}

// findPod returns the fields of an ordinal that has a shared slot, or nil.
func (b *Block) findPod(ordinal int) *podFields {
	i, isShared := slices.BinarySearchFunc(b.pods, ordinal, func(f podFields, ordinal int) int { return int(f.ordinal) - ordinal })
	if !isShared {
		return nil
	}
	return &b.pods[i]
}

// Slot is [block.Block.Slot], also for a compact block.
func (b Block) Slot(a netip.Addr) (s block.Slot, ok bool) {
	s, ok = b.Block.Slot(a)
	ordinal, _ := b.Ordinal(a)
	if f := b.findPod(ordinal); ok && f != nil {
		s = f.addTo(s)
	}
	return s, ok
}

// All is [block.Block.All], also for a compact block.
func (b Block) All() iter.Seq2[netip.Addr, block.Slot] {
	return func(yield func(netip.Addr, block.Slot) bool) {
		rest := b.pods
		for a, s := range b.Block.All() {
			if len(rest) > 0 && a == b.Addr(int(rest[0].ordinal)) {
				s, rest = rest[0].addTo(s), rest[1:]
			}
			if !yield(a, s) {
				return
			}
		}
	}
}

// Whole returns the block as it is stored, also if it is compact.
func (b Block) Whole() block.Block {
	if len(b.pods) == 0 {
		return b.Block
	}
	return b.ReplaceSlots(func(ordinal int, s block.Slot) *block.Slot {
		if f := b.findPod(ordinal); f != nil {
			s = f.addTo(s)
		}
		return &s
	})
}

// Clone returns a snapshot that stays as it is when objects are added to s, or s is sorted.
func (s Snapshot) Clone() Snapshot {
	s.Pools, s.Reservations, s.Affinities = slices.Clip(s.Pools), slices.Clip(s.Reservations), slices.Clip(s.Affinities)
	s.Blocks, s.Handles, s.Unreadable = slices.Clone(s.Blocks), maps.Clone(s.Handles), slices.Clip(s.Unreadable)
	s.others = slices.Clone(s.others)
	for i, other := range s.others {
		s.others[i] = other.Clone()
	}
	return s
}
