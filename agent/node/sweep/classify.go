// SPDX-License-Identifier: Apache-2.0

package sweep

import (
	"net/netip"
	"slices"
	"time"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

// startTimeout is the longest time for which a sandbox is being made, and missing from the runtime's list. The kubelet
// gives up after twice its runtimeRequestTimeout.
const startTimeout = 4 * time.Minute

// podsKnownAfter is the time after which a new agent's watch shows whether a pod waits for a sandbox.
const podsKnownAfter = 2 * urgentPeriod

// Allocation is an address that a record or an entry of the ledger gives to somebody on this node.
type Allocation struct {
	Space string
	Addr  netip.Addr
	Owner block.Owner // if it comes from a pod's report, it may name no sandbox
	Type  block.Type  // of the record; block.Workload if there is none
	Seq   uint64
	// HasEntry and WasListed come from the ledger.
	HasEntry, WasListed bool
	// MayHaveLink says that the runtime has never listed the sandbox, and that its network namespace may still have the interface.
	MayHaveLink bool
	// Age is that of the record's last change, by the store's clock. It counts only without an entry.
	Age time.Duration
}

// Result is the result of a pass for one address.
type Result string

// All results but Released leave the address allocated.
const (
	Released  Result = "released"
	Live      Result = "live"      // the runtime has the sandbox
	Young     Result = "young"     // the sandbox may still be starting
	InFlight  Result = "in_flight" // a request for the sandbox is being served
	Other     Result = "other"     // not known to belong to a sandbox of this node
	Unproven  Result = "unproven"  // the list of sandboxes may not be complete
	VM        Result = "vm"        // a VM's address: its sandbox was taken off it
	Retained  Result = "retained"  // a sticky address: its sandbox was taken off it
	Forgotten Result = "forgotten" // the runtime does not know the sandbox, but its interface may still have the address
	Postponed Result = "postponed" // left for the next pass, because this one has reached its limit
	Failed    Result = "failed"    // the runtime or the store did not answer

	missing Result = "missing" // the sandbox is not in the list: the runtime must be asked for it
	stopped Result = "stopped" // it is not READY, and its pod has finished or is gone: the runtime must be asked for its network
	gone    Result = "gone"    // the sandbox has ended
)

// allocationKey identifies an Allocation. If an address is assigned again, or taken over by another
// sandbox, it is another allocation (INV-15).
type allocationKey struct {
	space string
	addr  netip.Addr
	seq   uint64
}

func (h Allocation) allocationID() allocationKey { return allocationKey{h.Space, h.Addr, h.Seq} }

// firstSeen has the time when this process first saw an allocation, by its monotonic clock.
type firstSeen map[allocationKey]time.Time

// updated returns the times for the present allocations. A new allocation gets now, and released ones are
// forgotten.
func (s firstSeen) updated(allocations []Allocation, now time.Time) firstSeen {
	out := make(firstSeen, len(allocations))
	for _, h := range allocations {
		out[h.allocationID()] = now
		if first, ok := s[h.allocationID()]; ok {
			out[h.allocationID()] = first
		}
	}
	return out
}

func (s firstSeen) ageOf(h Allocation, now time.Time) time.Duration {
	return now.Sub(s[h.allocationID()])
}

// passInput is the input for the decisions of a pass.
type passInput struct {
	node        string
	ownPod      string
	now         time.Time
	uptime      time.Duration // of the machine
	allocations []Allocation
	first       firstSeen
	sandboxes   []Sandbox
	isAlive     map[string]bool // by the UID of a pod
	inFlight    func(block.Attachment) bool

	isUnfinished map[string]bool // by the UID of a pod
	arePodsKnown bool
}

// classifyAllocations returns the result for each allocation: missing, stopped, gone, or the reason to keep the address.
// A reason to keep one address of a sandbox keeps all of them (INV-9).
func (v passInput) classifyAllocations() []Result {
	kept, wasListed := map[string]Result{}, map[string]bool{} // by container ID
	for _, h := range v.allocations {
		id := h.Owner.ContainerID
		wasListed[id] = wasListed[id] || h.WasListed
		switch {
		case v.inFlight(h.Owner.Attachment()):
			kept[id] = InFlight
		case kept[id] == "" && v.mayBeStarting(h):
			kept[id] = Young
		}
	}
	isProven := provesRuntime(v.sandboxes, v.allocations, v.ownPod, v.node)
	out := make([]Result, len(v.allocations))
	for i, h := range v.allocations {
		id := h.Owner.ContainerID
		listed := slices.IndexFunc(v.sandboxes, h.mayBeIn)
		hasEnded := listed >= 0 && v.hasEnded(v.sandboxes[listed], h)
		isStopped := listed >= 0 && !v.sandboxes[listed].Ready && v.arePodsKnown && !v.isUnfinished[h.Owner.PodUID]
		switch {
		case !h.isOfPodOn(v.node):
			out[i] = Other
		case listed >= 0 && (id == "" || (!hasEnded && !isStopped)):
			out[i] = Live
		case kept[id] == InFlight:
			out[i] = InFlight
		case id == "" && v.mayBeStarting(h), id != "" && kept[id] == Young && listed < 0 && !wasListed[id]:
			out[i] = Young
		case !isProven:
			out[i] = Unproven
		case hasEnded || id == "":
			out[i] = gone
		case isStopped:
			out[i] = stopped
		default:
			out[i] = missing
		}
	}
	return out
}

// listStuckPods returns the sorted UIDs of the pods that are gone or finished, but have an address in a READY sandbox or
// in a forgotten one.
func (v passInput) listStuckPods() (uids []string) {
	for _, h := range v.allocations {
		if h.MayHaveLink && h.isOfPodOn(v.node) && !v.isUnfinished[h.Owner.PodUID] {
			uids = append(uids, h.Owner.PodUID)
		}
	}
	for _, s := range v.sandboxes {
		if !s.Ready || v.isUnfinished[s.PodUID] {
			continue
		}
		for _, h := range v.allocations {
			if h.Owner.PodUID != "" && (h.Owner.PodUID == s.PodUID || h.Owner.ContainerID == s.ID) {
				uids = append(uids, h.Owner.PodUID)
			}
		}
	}
	slices.Sort(uids)
	return slices.Compact(uids)
}

// mayBeStarting reports whether the runtime may not list the sandbox of h yet. An operator can raise the kubelet's timeout,
// so the last ADD of a pod that still waits for a sandbox has no limit. The age of a record may come from a wrong clock,
// so it does not count for such a pod, even if that is being deleted.
func (v passInput) mayBeStarting(h Allocation) bool {
	uid, watched := h.Owner.PodUID, v.first.ageOf(h, v.now)
	isRunning := slices.ContainsFunc(v.sandboxes, func(s Sandbox) bool { return s.Ready && s.PodUID == uid })
	isWaiting := v.isAlive[uid] && !isRunning
	mayGetSandbox := isWaiting || (v.isUnfinished[uid] && !isRunning)
	switch isOld := !h.HasEntry && h.Age >= min(startTimeout, v.uptime); {
	case h.HasEntry && isWaiting:
		return true
	case isOld && h.Owner.ContainerID == "": // no ADD has written it
		return false
	case isOld && !mayGetSandbox:
		return watched < podsKnownAfter
	}
	return watched < startTimeout
}

// hasEnded reports whether a listed sandbox has lost its addresses. That it is not READY is no proof, because its network
// namespace may still exist. An entry shows that the sandbox is of this boot, whatever the clock says.
func (v passInput) hasEnded(s Sandbox, h Allocation) bool {
	if s.Ready {
		return false
	}
	isOfEarlierBoot := !h.HasEntry && v.now.Sub(s.Created) > v.uptime
	return isOfEarlierBoot || slices.ContainsFunc(v.sandboxes, func(next Sandbox) bool {
		return next.Ready && next.PodUID == s.PodUID && next.Created.After(s.Created)
	})
}

// mayBeIn reports whether s is the sandbox of h. If h names none, it may be in any sandbox of its pod.
func (h Allocation) mayBeIn(s Sandbox) bool {
	o := h.Owner
	if o.ContainerID != "" {
		return s.ID == o.ContainerID
	}
	// A pod with the annotation of a mirror pod is recorded with another UID.
	return s.PodUID == o.PodUID || (s.Namespace == o.Namespace && s.Name == o.Pod)
}

// isOfPodOn reports whether a DEL on node would end h. Anything unknown counts as another node's (INV-2).
func (h Allocation) isOfPodOn(node string) bool {
	o := h.Owner
	return ipam.RulesOf(h.Type).AtDEL != ipam.NoSandbox && o.PodUID != "" && o.IfName != "" && o.Node == node
}

// provesRuntime reports whether a list of sandboxes comes from the runtime that runs this node's
// pods, and that this runtime has loaded them (case D7). The proof is the sandbox of our own pod.
// Outside a pod it is a running sandbox that has had its ADD on this node, because no
// other runtime has its container ID. An empty list proves nothing.
func provesRuntime(sandboxes []Sandbox, allocations []Allocation, ownPod, node string) bool {
	added := map[string]string{} // pod UID by container ID
	for _, h := range allocations {
		if h.isOfPodOn(node) {
			added[h.Owner.ContainerID] = h.Owner.PodUID
		}
	}
	return slices.ContainsFunc(sandboxes, func(s Sandbox) bool {
		if ownPod != "" {
			return s.Ready && s.PodUID == ownPod
		}
		return s.Ready && s.PodUID != "" && s.PodUID == added[s.ID]
	})
}
