// SPDX-License-Identifier: Apache-2.0

package owners

import (
	"context"
	"net/netip"
	"slices"
	"strings"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/audit"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/kubeobjects"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

// Judgement is the collector's decision on the allocations of a snapshot (INV-13).
type Judgement struct {
	Lookup audit.ObjectLookup
	Policy gc.Policy
	// suspects are the allocations without an owner, see audit.Suspects.
	suspects map[place]gc.Leak
	// Collector tells whether a collector runs. It is the zero value until somebody looks the collector up.
	Collector Collector
	// Program is the program that the explanations advise.
	Program problem.Program
}

// Judge applies the rule of the collector to the allocations in all address spaces of s.
func Judge(s snapshot.Snapshot, f audit.ObjectLookup, program problem.Program) Judgement {
	j := Judgement{Lookup: f, Program: program, Policy: gc.Policy{Grace: s.Settings().LeakGracePeriod}, suspects: map[place]gc.Leak{}}
	for _, space := range s.Spaces() {
		for _, l := range audit.Suspects(space, f) {
			j.suspects[place{space.AddressSpace, l.Block, l.Addr}] = l
		}
	}
	return j
}

// Suspect returns the collector's suspicion of an allocation, or false if the allocation has an owner.
func (j Judgement) Suspect(space string, allocation gc.Leak) (gc.Leak, bool) {
	l, ok := j.suspects[place{space, allocation.Block, allocation.Addr}]
	return l, ok
}

// Classify returns what the collector decides now about the address a in the block b. gc.Classify looks at one
// address alone. The suspects add what only a look at all addresses shows: a sibling that is in use, a newer
// address of the same owner, and the pods that keep a tunnel address.
func (j Judgement) Classify(space string, b netip.Prefix, a netip.Addr, s block.Slot) (gc.Verdict, owner.Reason) {
	h := gc.HolderOf(a, s)
	node, ownerIs := gc.PresenceOf(j.Lookup, a, s)
	suspect, isSuspect := j.suspects[place{space, b, a}]
	isTunnel := ipam.RulesOf(h.Type).Owner == ipam.OwnerNode
	switch {
	case suspect.Reason == owner.SiblingIsInUse, isTunnel && isSuspect: // these depend on other addresses
		return suspect.Verdict, suspect.Reason
	case suspect.Reason == owner.OwnerHasAnother:
		ownerIs = owner.Superseded
	case isTunnel:
		ownerIs = owner.Present // it is no suspect, so its node or a pod there exists
	}
	const goneFor = 0 // only the collector knows how long an owner has been gone
	return gc.Classify(h.Type, node, ownerIs, j.Policy, goneFor)
}

// WithCollector returns j with the state of the collector, if one of these addresses waits to be collected.
// Otherwise it makes no call.
func (j Judgement) WithCollector(ctx context.Context, st store.Store, places []snapshot.Place) Judgement {
	needsCollector := func(at snapshot.Place) bool {
		_, reason := j.Classify(at.AddressSpace, at.Block.CIDR, at.Addr, at.Slot)
		return at.Slot.State == block.Allocated && audit.NeedsCollector(reason)
	}
	if c, ok := st.Cluster(); ok && slices.ContainsFunc(places, needsCollector) {
		j.Collector = ReadCollector(ctx, c)
	}
	return j
}

// AdviseOn is audit.WithCollector. If the collector's Lease could not be read, the advice covers both cases.
func (j Judgement) AdviseOn(found []audit.Finding) []audit.Finding {
	found = audit.WithCollector(found, j.Collector.Presence, j.Policy.Grace)
	if j.Collector.Err == nil {
		return found
	}
	for i, f := range audit.WithCollector(slices.Clone(found), owner.Present, j.Policy.Grace) {
		if f.Action.For(j.Program) != found[i].Action.For(j.Program) {
			found[i].Action = problem.Textf("if a collector runs, which is unknown, %s. Otherwise %s", f.Action, found[i].Action)
		}
	}
	return found
}

// DescribeReason says in words what the collector does with the address a, and why.
func (j Judgement) DescribeReason(r owner.Reason, a netip.Addr, s block.Slot) string {
	text := audit.Explain(r, a, s, output.Duration(j.Policy.GraceOf(s.Type)), j.Collector.Presence, j.Program)
	if r == owner.OwnerNotKnown && j.isOnlyNodeUnknown(a, s) {
		text = "Not released yet: the pod was deleted or has finished. It is unknown whether it still runs, because its node cannot be read"
	}
	if l, isRead := j.Lookup.(Lookup); isRead && l.hasFinished(s.Active) {
		return ofFinishedPod.Replace(text)
	}
	return text
}

// isOnlyNodeUnknown reports whether the ordinary pod of an address is known to be gone, and its node is not known.
func (j Judgement) isOnlyNodeUnknown(a netip.Addr, s block.Slot) bool {
	withoutNode := gc.HolderOf(a, s)
	withoutNode.Node = ""
	return s.Type.EndsWithSandbox() && j.Lookup.Node(s.Active.Node) == owner.Unknown && j.Lookup.Owners(withoutNode)[0] == owner.Absent
}

// ofFinishedPod corrects the collector's words, to which a finished pod is the same as a deleted one.
var ofFinishedPod = strings.NewReplacer(
	"the pod was deleted or has finished", "the pod has finished",
	"the pod no longer exists", "the pod has finished",
	"the pod and its node no longer exist", "the pod has finished, and its node no longer exists",
)

// hasFinished reports whether Read has found the pod of o in the phase Succeeded or Failed.
func (l Lookup) hasFinished(o block.Owner) bool {
	some, ok := l.Partial()
	if !ok {
		return false
	}
	pod := some.Pod(o.Namespace, o.Pod)
	return pod != nil && string(pod.UID) == o.PodUID && kubeobjects.HasEnded(pod)
}
