// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"cmp"
	"net/netip"
	"slices"

	"github.com/allod/allod/internal/rules/kept"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/internal/home"
	"github.com/allod/allod/ipam/pool"
)

// allocation is an address that the attachment has, or that its pod had before.
type allocation struct {
	Assignment
	slot        block.Slot
	isOwn       bool // the owner has it, and not an older sandbox of its pod
	isSpare     bool // the owner has had it on an interface with another name or network
	isReordered bool // that is this same interface, at another position
}

func (h allocation) asAllocation() Allocation {
	return Allocation{h.Addr, Attributes{h.slot, h.Block, h.BlockUID}}
}

func (h allocation) asRelease() Release { return h.asAllocation().Release() }

// findAllocations returns the owner's addresses, and then those that its pod has under another container ID.
// Among the owner's the newest come first, because the runtime was told of those. An older one can exist if
// a plugin process died and its write arrived after the next ADD had read the block.
func (r Request) findAllocations(host *home.Home) []allocation {
	handle := r.Handle
	if r.isForSandbox() {
		handle = "" // isSameOwner does not compare it
	}
	var ours, stale []allocation
	for _, e := range host.Blocks {
		if !e.Value.HasOwner(handle, r.Owner.ContainerID, r.Owner.PodUID) {
			continue
		}
		for addr, s := range e.Value.All() {
			if s.State != block.Allocated || s.Unknown() {
				continue
			}
			h := allocation{Assignment: Assignment{Addr: addr, Block: e.Key, BlockUID: e.UID, Seq: s.Seq}, slot: s}
			switch {
			case s.Type.EndsWithSandbox() && r.isSticky() && r.isSamePod(addr, s, host.Store.IsSoleHost): // the pod has become sticky
				stale = append(stale, h)
			case s.Type != r.Type:
				continue
			case r.isSameOwner(s):
				h.isOwn = true
				ours = append(ours, h)
			case r.Type.EndsWithSandbox() && r.isSamePod(addr, s, host.Store.IsSoleHost):
				stale = append(stale, h)
			}
		}
	}
	slices.SortStableFunc(ours, func(x, y allocation) int { return cmp.Compare(y.Seq, x.Seq) })
	return append(ours, stale...)
}

// isSamePod reports whether the record s of addr belongs to the request's pod and interface, in any sandbox. On a sole host the node
// name is ignored, because the host may have been renamed.
func (r Request) isSamePod(addr netip.Addr, s block.Slot, isSoleHost bool) bool {
	o, me := s.Active, r.Owner
	if isSoleHost {
		o.Node = me.Node
	}
	if o.ContainerID != me.ContainerID && r.IsFixed(addr) {
		o.Network = me.Network // After a rename of the network, the pod would wait for its own address.
	}
	if block.IsRebuilt(s) && me.ContainerID != "" {
		return o.Node == me.Node && block.IsOfInterface(o, me.PodUID, me.Attachment())
	}
	return o.IsSamePodInterface(me)
}

// hasEnoughAllocations reports whether the owner, or its pod in an older sandbox, has enough addresses of the
// family.
func (r Request) hasEnoughAllocations(host *home.Home, f pool.Family) bool {
	n := 0
	for _, h := range r.findAllocations(host) {
		if pool.FamilyOf(h.Addr) == f {
			n++
		}
	}
	return n >= r.Of(f).Count
}

// isForSandbox reports whether the owner of the request is known by its attachment, and not by its handle.
func (r Request) isForSandbox() bool {
	return r.Type.EndsWithSandbox() && r.Owner.ContainerID != ""
}

// isSameOwner reports whether s belongs to the owner of the request.
func (r Request) isSameOwner(s block.Slot) bool {
	if r.isForSandbox() {
		return block.MayHold(s, r.Owner.Attachment())
	}
	if r.isSticky() {
		return s.Handle == r.Handle && kept.Interface{Owner: r.Owner}.FindTie(netip.Addr{}, s.Active) == kept.Own
	}
	return s.Handle == r.Handle && s.Active.Network == r.Owner.Network && s.Active.IfName == r.Owner.IfName
}

// isSticky reports whether the addresses of the request pass from pod to pod.
func (r Request) isSticky() bool { return r.Type.PassesToNextPod() && r.Owner.Keeper != "" }
