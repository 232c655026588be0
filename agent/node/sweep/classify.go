// SPDX-License-Identifier: Apache-2.0

package sweep

import (
	"net/netip"
	"slices"
	"time"

	"github.com/allod/allod/internal/rebuilt"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

// minAge is the least time between the first sight of an allocation and its release. A runtime does
// not list a sandbox while it is being made. The kubelet allows four minutes for this.
const minAge = 10 * time.Minute

// Holding is an allocated address, with the block that has it.
type Holding struct {
	Addr     netip.Addr
	Block    netip.Prefix
	BlockUID string
	Slot     block.Slot
}

// toRelease returns the Release of exactly this allocation (INV-8).
func (h Holding) toRelease() ipam.Release {
	return ipam.Release{
		Block: h.Block,
		Release: block.Release{
			Addr: h.Addr, Seq: h.Slot.Seq, Handle: h.Slot.Handle, Owner: &h.Slot.Active, BlockUID: h.BlockUID,
		},
	}
}

// Result is the result of a pass for one address.
type Result string

// All results but Released leave the address allocated.
const (
	Released  Result = "released"
	Live      Result = "live"      // the runtime has the sandbox
	Young     Result = "young"     // the address, or another one of its sandbox, was first seen less than ten minutes ago
	InFlight  Result = "in_flight" // a request for the sandbox is being served
	Other     Result = "other"     // not known to belong to a sandbox of this node
	Unproven  Result = "unproven"  // the list of sandboxes may not be complete
	VM        Result = "vm"        // belongs to a virtual machine, which outlives its sandboxes: the collector clears its owner, and the address stays
	Retained  Result = "retained"  // a sticky address: its sandbox was taken off it
	Postponed Result = "postponed" // left for the next pass, because this one has reached its limit
	Changed   Result = "changed"   // released or taken over since it was seen
	Failed    Result = "failed"    // the runtime or the store did not answer

	missing Result = "missing" // the sandbox is not in the list: the runtime must be asked for it
	gone    Result = "gone"    // the sandbox does not exist
)

// allocationKey identifies a Holding. If an address is assigned again, or taken over by another
// sandbox, it is another allocation (INV-15).
type allocationKey struct {
	blockUID string
	addr     netip.Addr
	seq      uint64
}

func (h Holding) allocationID() allocationKey { return allocationKey{h.BlockUID, h.Addr, h.Slot.Seq} }

// firstSeen has the time when this process first saw an allocation, by its monotonic clock. Times
// in the store come from other machines.
type firstSeen map[allocationKey]time.Time

// updated returns the times for the present holdings. A new allocation gets now, and released ones are
// forgotten.
func (s firstSeen) updated(holdings []Holding, now time.Time) firstSeen {
	out := make(firstSeen, len(holdings))
	for _, h := range holdings {
		out[h.allocationID()] = now
		if first, ok := s[h.allocationID()]; ok {
			out[h.allocationID()] = first
		}
	}
	return out
}

func (s firstSeen) ageOf(h Holding, now time.Time) time.Duration { return now.Sub(s[h.allocationID()]) }

// passInput is the input for the decisions of a pass.
type passInput struct {
	node      string
	ownPod    string
	now       time.Time
	holdings  []Holding
	first     firstSeen
	sandboxes []Sandbox
	inFlight  func(block.Attachment) bool
}

// classifyHoldings returns the result for each holding: missing, or the reason to keep the address. A reason
// to keep one address of a sandbox keeps all of them (INV-9).
func (v passInput) classifyHoldings() []Result {
	kept := map[string]Result{} // by container ID
	for _, h := range v.holdings {
		id := h.Slot.Active.ContainerID
		switch {
		case v.inFlight(h.Slot.Active.Attachment()):
			kept[id] = InFlight
		case kept[id] == "" && v.first.ageOf(h, v.now) < minAge:
			kept[id] = Young
		}
	}
	for _, s := range v.sandboxes {
		kept[s.ID] = Live
	}
	proven := provesRuntime(v.sandboxes, v.holdings, v.ownPod, v.node)
	out := make([]Result, len(v.holdings))
	for i, h := range v.holdings {
		reason := kept[h.Slot.Active.ContainerID]
		switch {
		case h.lacksSandboxOn(v.node):
			out[i] = v.classifyByPod(h, proven)
		case !h.isOfSandboxOn(v.node):
			out[i] = Other
		case reason != "":
			out[i] = reason
		case !proven:
			out[i] = Unproven
		case h.Slot.Type.Migrates():
			out[i] = VM
		default:
			out[i] = missing
		}
	}
	return out
}

// classifyByPod decides on a rebuilt record that names no sandbox. It is gone if its pod has no sandbox at all. The
// ADD of a sandbox that is not listed yet takes the record over, and then the release does nothing (INV-8).
func (v passInput) classifyByPod(h Holding, isProven bool) Result {
	o := h.Slot.Active
	isOfPod := func(s Sandbox) bool { // A pod with the annotation of a mirror pod is recorded with another UID.
		return s.PodUID == o.PodUID || (s.Namespace == o.Namespace && s.Name == o.Pod)
	}
	switch {
	case slices.ContainsFunc(v.sandboxes, isOfPod):
		return Live
	case v.first.ageOf(h, v.now) < minAge:
		return Young
	case !isProven:
		return Unproven
	}
	return gone
}

// lacksSandboxOn reports whether h is a rebuilt record of an interface on node, and names no sandbox.
func (h Holding) lacksSandboxOn(node string) bool {
	o := h.Slot.Active
	return rebuilt.Is(h.Slot) && o.ContainerID == "" && o.IfName != "" && o.Node == node && h.BlockUID != ""
}

// isOfSandboxOn reports whether h belongs to a pod's sandbox on node and has everything that a release
// must name. Anything unknown counts as another node's (INV-2).
func (h Holding) isOfSandboxOn(node string) bool {
	s, o := h.Slot, h.Slot.Active
	isSandboxAddress := s.State == block.Allocated && !s.Unknown() && ipam.RulesOf(s.Type).AtDEL != ipam.NoSandbox
	isComplete := o.PodUID != "" && o.ContainerID != "" && s.Seq != 0 && h.BlockUID != ""
	return isSandboxAddress && isComplete && o.Node == node
}

// provesRuntime reports whether a list of sandboxes comes from the runtime that runs this node's
// pods, and that this runtime has loaded them (case D7). The proof is the sandbox of our own pod.
// Outside a pod it is a running sandbox that the store knows from its ADD on this node, because no
// other runtime has its container ID. An empty list proves nothing.
func provesRuntime(sandboxes []Sandbox, holdings []Holding, ownPod, node string) bool {
	added := map[string]string{} // pod UID by container ID
	for _, h := range holdings {
		if h.isOfSandboxOn(node) {
			added[h.Slot.Active.ContainerID] = h.Slot.Active.PodUID
		}
	}
	return slices.ContainsFunc(sandboxes, func(s Sandbox) bool {
		if ownPod != "" {
			return s.Ready && s.PodUID == ownPod
		}
		return s.Ready && s.PodUID != "" && s.PodUID == added[s.ID]
	})
}
