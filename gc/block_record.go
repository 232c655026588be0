// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"fmt"
	"math"
	"net/netip"
	"strings"
	"time"
	"unique"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
)

// blockRecord is the part of a block that a pass needs. A block.Block takes 1,200 bytes for each
// allocation, and a cluster can have a million allocations.
type blockRecord struct {
	cidr      netip.Prefix
	uid       string
	affinity  block.Affinity
	pool      string
	space     block.Space
	seq       uint64
	claimedAt time.Time
	vacant    bool // only ordinals reserved by the host are allocated
	closed    bool // being deleted, or in a format that this version must not write
	held      []packedSlot
	cooling   []coolingSlot
}

// coolingSlot is an ordinal that cools down.
type coolingSlot struct {
	released int64 // milliseconds since 1970
	least    int32 // the shortest cooldown of this address, in milliseconds
	ordinal  uint8
}

func newCoolingSlot(ordinal uint8, s block.Slot) coolingSlot {
	return coolingSlot{released: s.Released.UnixMilli(), least: int32(s.FreeAt(0).Sub(s.Released).Milliseconds()), ordinal: ordinal}
}

// sinceCooldownEnd returns the time since block.Slot.FreeAt, which is negative during the cooldown. As in
// block.Collect, a release in the future counts as a release at now.
func (c coolingSlot) sinceCooldownEnd(now time.Time, cooldown time.Duration) time.Duration {
	return max(now.Sub(time.UnixMilli(c.released)), 0) - max(cooldown, time.Duration(c.least)*time.Millisecond)
}

// packedSlot is an allocated ordinal. Most allocations of pods are packed into the fields; for all others,
// other has the slot.
type packedSlot struct {
	seq       uint64
	other     *block.Slot
	network   unique.Handle[string]
	namespace unique.Handle[string]
	ifName    unique.Handle[string]
	node      unique.Handle[string]
	// text is the pod's name, the pod's UID and the container ID, without separators.
	text     string
	pod, uid uint16 // where the name and the UID end in text
	ordinal  uint8
}

// newBlockRecord condenses a stored block to the fields that a pass needs.
func newBlockRecord(e datastore.Entry[netip.Prefix, block.Block]) *blockRecord {
	b := e.Value
	// settled is the block after all its cooldowns have ended.
	settled, _ := b.Collect(time.Unix(0, math.MaxInt64), 0)
	r := &blockRecord{
		cidr: b.CIDR, uid: strings.Clone(e.UID), seq: b.Seq, pool: intern(b.Pool), space: block.Space(intern(string(b.Space))),
		affinity:  block.Affinity{Type: block.AffinityType(intern(string(b.Affinity.Type))), Name: intern(b.Affinity.Name)},
		claimedAt: b.ClaimedAt, vacant: settled.Empty(), closed: b.CanAllocate() != nil,
	}
	n := b.Counts()
	if n.Allocated > 0 {
		r.held = make([]packedSlot, 0, n.Allocated)
	}
	if n.Cooling > 0 {
		r.cooling = make([]coolingSlot, 0, n.Cooling)
	}
	for a, s := range b.All() {
		o, _ := b.Ordinal(a)
		if s.State == block.Cooling {
			r.cooling = append(r.cooling, newCoolingSlot(uint8(o), s))
			continue
		}
		r.held = append(r.held, packSlot(uint8(o), s))
	}
	return r
}

// intern returns the one copy of a text that many records have. The copy does not keep the memory of
// a larger text alive.
func intern(s string) string { return unique.Make(strings.Clone(s)).Value() }

// packSlot packs the allocation of an ordinary pod, without its time. If the slot has any other field, or
// another handle than usual, it is kept whole.
func packSlot(ordinal uint8, s block.Slot) packedSlot {
	o := s.Active
	plain := block.Slot{State: block.Allocated, Type: block.Workload, Handle: handleOf(o), Seq: s.Seq, Since: s.Since, Active: block.Owner{
		Network: o.Network, Namespace: o.Namespace, Pod: o.Pod, PodUID: o.PodUID, ContainerID: o.ContainerID, IfName: o.IfName, Node: o.Node,
	}}
	if s != plain || len(o.Pod)+len(o.PodUID) > math.MaxUint16 {
		own := s
		return packedSlot{seq: s.Seq, ordinal: ordinal, other: &own}
	}
	return packedSlot{
		seq: s.Seq, ordinal: ordinal,
		network: unique.Make(o.Network), namespace: unique.Make(o.Namespace), ifName: unique.Make(o.IfName), node: unique.Make(o.Node),
		text: o.Pod + o.PodUID + o.ContainerID, pod: uint16(len(o.Pod)), uid: uint16(len(o.Pod) + len(o.PodUID)),
	}
}

// handleOf returns the handle that a packed allocation has.
func handleOf(o block.Owner) block.HandleID { return block.HandleID(o.Network + "." + o.ContainerID) }

// slot returns the allocation. If it was packed, its Since is zero.
func (h *packedSlot) slot() block.Slot {
	if h.other != nil {
		return *h.other
	}
	s := block.Slot{State: block.Allocated, Type: block.Workload, Seq: h.seq, Active: h.owner()}
	s.Handle = handleOf(s.Active)
	return s
}

// holder returns the same as HolderOf, without building the slot first.
func (h *packedSlot) holder(a netip.Addr) owner.Holder {
	if h.other != nil {
		return HolderOf(a, *h.other)
	}
	return owner.Holder{Type: block.Workload, Owner: h.owner(), Addr: a}
}

// owner returns the owner of a packed slot.
func (h *packedSlot) owner() block.Owner {
	return block.Owner{
		Network: h.network.Value(), Namespace: h.namespace.Value(), IfName: h.ifName.Value(), Node: h.node.Value(),
		Pod: h.text[:h.pod], PodUID: h.podUID(), ContainerID: h.text[h.uid:],
	}
}

// podUID returns the UID of the pod of a packed slot.
func (h *packedSlot) podUID() string { return h.text[h.pod:h.uid] }

// isPackedFor reports whether the slot is packed, and names this pod.
func (h *packedSlot) isPackedFor(namespace, podUID string) bool {
	return h.other == nil && podUID != "" && h.podUID() == podUID && h.namespace.Value() == namespace
}

// check returns an error if the record breaks a rule that passes rely on.
func (r *blockRecord) check(key netip.Prefix) error {
	if r.cidr != key {
		return fmt.Errorf("block %s is kept as %s", r.cidr, key)
	}
	size := 1 << (key.Addr().BitLen() - key.Bits())
	seen := make(map[uint8]bool, len(r.held)+len(r.cooling))
	note := func(ordinal uint8) error {
		if seen[ordinal] || int(ordinal) >= size {
			return fmt.Errorf("block %s: ordinal %d is there twice, or not in it", key, ordinal)
		}
		seen[ordinal] = true
		return nil
	}
	for i := range r.held {
		h := &r.held[i]
		if err := note(h.ordinal); err != nil {
			return err
		}
		if h.seq > r.seq && h.slot().Raw == "" { // a slot with Raw comes from an unreadable line
			return fmt.Errorf("block %s: ordinal %d has sequence %d, the block %d", key, h.ordinal, h.seq, r.seq)
		}
	}
	for _, c := range r.cooling {
		if err := note(c.ordinal); err != nil {
			return err
		}
	}
	return nil
}
