// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"cmp"
	"context"
	"errors"
	"net/netip"
	"slices"
	"time"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/vmipam"
)

// This file handles the addresses that outlive their pods: those of VMs, and sticky addresses. Two things can
// be left over in such an allocation. If the owner is gone, the address is a Leak and is released. If the
// owner exists and the DEL of one of its pods was lost, that pod is a DeadOwner and is cleared from the
// allocation. Each has its own grace period, and a live read confirms each before the write.

// DeadOwner is a pod that is gone or finished, and whose sandbox a sticky address or that of a VM still
// names, because its DEL was lost. Once the Verdict is Leaked, the pod is cleared. The address stays.
type DeadOwner struct {
	Addr    netip.Addr
	Slot    block.Slot
	Owner   block.Owner // Slot.Active or Slot.Alternate
	Verdict Verdict
	Reason  owner.Reason
	GoneFor time.Duration // since a pass first found the pod gone
	key     allocationID
}

// judgeOutliving decides on an address that outlives its pods: that of a VM, or a sticky one. If the address is
// kept, judgeSandboxes looks for dead pods in its allocation. Otherwise it becomes a suspect. An allocation whose
// instance another VirtualMachine has adopted is noted too.
func (p *pass) judgeOutliving(h slotInBlock, holder *owner.Holder, kind *owner.Kind) {
	s := h.other
	if !kind.IsNamedBy(*s) { // the owner cannot be looked up, so the address is kept (INV-2)
		p.markNodesInUse(s)
		return
	}
	if p.lookup.Node == nil {
		p.lookup = cachedLookup(p.owners)
	}
	seen := kind.Observe(p.lookup, holder.Addr, s)
	if seen.LikePod {
		p.judgeAllocation(h, holder, p.node(holder.Node), seen.Owner)
		return
	}
	if seen.Adopted {
		allocation := ipam.Allocation{Addr: holder.Addr, Attributes: ipam.Attributes{Slot: *s, Block: h.in.cidr, BlockUID: h.in.uid}}
		p.adopted = append(p.adopted, aged[ipam.Allocation]{item: allocation})
	}

	var absent absence
	if seen.Owner != owner.Present {
		key := h.identity()
		key.part = seen.Run // each run of a VM has its own grace period
		absent = p.trackAbsence(key, seen.Node, seen.Owner)
	}
	// With the retention Release, only the grace period tells another controller's restart of a pod from its end.
	mayBeRestarting := s.Active.Retention == block.ReleaseWhenScaled && s.Active.Keeper.Kind() != block.StatefulSetKind
	if seen.Owner == owner.Absent && s.Retained() && !mayBeRestarting && p.isPoolDeleting(h.in) && !p.mayGetAnotherPool(h.in) {
		// The grace period lets a keeper come back. With its pool deleted too, it would only hold the deletion up.
		absent.since = p.now.Add(-p.policy.GraceOf(s.Type))
	}
	verdict, reason := Classify(s.Type, seen.Node, seen.Owner, p.policy, p.now.Sub(absent.since))
	if verdict == Kept {
		p.judgeSandboxes(h, holder.Addr)
		return
	}
	for _, o := range s.Sandboxes() {
		p.node(o.Node).loses = true
	}
	p.addSuspect(h, Leak{Addr: holder.Addr, Verdict: verdict, Reason: reason, running: seen.Run}, absent)
}

// judgeSandboxes records the dead pods in an allocation that is kept, and notes for the node of each pod whether it
// keeps or loses the address. Only its pods tie such an address to a node, so a deleted node can lose its blocks
// while the address stays (cases D18, K37).
func (p *pass) judgeSandboxes(h slotInBlock, a netip.Addr) {
	for _, sandbox := range owner.SandboxesOf(p.lookup, a, h.other) {
		key := h.identity()
		key.part = cmp.Or(sandbox.PodUID, sandbox.Pod)
		var absent absence
		if sandbox.PodIs != owner.Present {
			absent = p.trackAbsence(key, sandbox.NodeIs, sandbox.PodIs)
		}
		gone := p.now.Sub(absent.since)
		verdict, reason := classifySandbox(sandbox.NodeIs, sandbox.PodIs, p.policy, gone)
		if verdict == Kept {
			p.node(sandbox.Node).keeps = true
			continue
		}
		p.node(sandbox.Node).loses = true
		p.deadOwners = append(p.deadOwners, DeadOwner{
			Addr: a, Slot: *h.other, Owner: sandbox.Owner, Verdict: verdict, Reason: reason, GoneFor: gone, key: key,
		})
	}
}

// classifySandbox applies the rule for pods to a sandbox whose address outlives it. Leaked means that the pod is
// cleared from the allocation. That releases no address, so it is done even if the grace period is 0.
func classifySandbox(node, pod owner.Presence, p Policy, gone time.Duration) (Verdict, owner.Reason) {
	if p.Grace <= 0 {
		p.Grace = p.GraceOf(block.VM)
	}
	return Classify(block.Workload, node, pod, p, gone)
}

// HolderStateOf tells an ADD whether the previous pod of a sticky or VM address, which has had no DEL, may still run. node
// and pod are the presences of that pod's node and of the pod. An ADD cannot tell how long the pod has been gone. So
// on a Ready node it waits until the collector has measured the grace period and cleared the pod from the address.
func HolderStateOf(node, pod owner.Presence) vmipam.HolderState {
	verdict, reason := classifySandbox(node, pod, Policy{}, 0)
	switch {
	case verdict == Leaked:
		return vmipam.Ended
	case verdict == Candidate:
		return vmipam.Ending
	case reason == owner.NodeSilent:
		return vmipam.Silent
	}
	return vmipam.Alive
}

// planOwnerChanges plans to clear the dead owners whose grace period is over, and to record adoptions.
func (p *pass) planOwnerChanges() {
	var due []aged[DeadOwner]
	for _, d := range p.deadOwners {
		if d.Verdict == Leaked {
			due = append(due, aged[DeadOwner]{d, d.GoneFor})
		}
	}
	p.plan.DeadOwners = limitToBatch(p, due, func(x, y DeadOwner) int {
		return cmp.Or(x.Addr.Compare(y.Addr), cmp.Compare(x.Owner.Pod, y.Owner.Pod))
	})
	p.plan.Rebind = limitToBatch(p, p.adopted, func(x, y ipam.Allocation) int { return x.Addr.Compare(y.Addr) })
}

// confirmOutliving repeats the decision of judgeOutliving with live reads. It returns nil if l is still leaked.
func (r Releaser) confirmOutliving(ctx context.Context, live *liveReads, l Leak, kind *owner.Kind) error {
	if !kind.IsNamedBy(l.Slot) {
		return errors.New("the allocation does not record who keeps it")
	}
	var seen owner.Observation
	err := live.withLookup(ctx, func(lookup owner.Lookup) { seen = kind.Observe(lookup, l.Addr, &l.Slot) })
	if seen.Node == owner.Silent && l.Reason != owner.OwnerHasAnother { // also if a later read failed: the grace period must start again
		return errSilent
	}
	if err != nil {
		return err
	}
	if seen.Reported { // the guest has the address, although its pod was cleared (INV-2)
		return errInUse
	}
	if l.planned && l.running != seen.Run { // the VM has started or stopped since the pass
		return errInUse
	}
	verdict, reason := l.reclassify(r.Policy, seen.Node, seen.Owner)
	// Only an operator passes a Leak with the reason Retained.
	isGivenUp := l.Reason == owner.Retained && reason == owner.Retained && seen.Unwanted
	if verdict == Leaked || isGivenUp {
		return nil
	}
	return errInUse
}

// The kinds of work that change an allocation without releasing it, for the log and for an Observer.
const (
	opClear  = "clear a dead pod from the address of a VM"
	opRebind = "move an address to a re-created VM"
	opIntent = "repair IPAM handles"
)

// repairAllocations carries out the parts of a Plan that release no address. It returns the dead owners that
// a live read did not confirm, and whether any item succeeded.
func (r *Runner) repairAllocations(ctx context.Context, p Plan) (refuted []allocationID, progressed bool) {
	for _, h := range p.Rebind { // first, because clearing an owner outdates h
		r.reportFailure(ctx, opRebind, r.recordAdoption(ctx, h), "addr", h.Addr)
	}
	for _, d := range p.DeadOwners {
		err := r.clearDeadOwner(ctx, d, p.Policy)
		if isOwned(err) {
			refuted = append(refuted, d.key)
			continue
		}
		r.reportFailure(ctx, opClear, err, "addr", d.Addr)
		progressed = progressed || err == nil
	}
	for _, i := range p.Intents {
		err := r.vms.SyncIntent(ctx, i.Handle, i.Addrs...)
		r.reportFailure(ctx, opIntent, err, "handle", i.Handle)
		progressed = progressed || err == nil
	}
	return refuted, progressed
}

// recordAdoption records the VirtualMachine that has adopted the instance, if a live read confirms it.
func (r *Runner) recordAdoption(ctx context.Context, h ipam.Allocation) error {
	vm, err := newLiveReads(r.Live).readVM(ctx, h.Active)
	if err != nil || vm.AdoptedBy == "" {
		return err
	}
	return r.vms.Rebind(ctx, h, vm.AdoptedBy)
}

// confirmDeadOwner returns errOwned if live reads find that the pod may run.
func confirmDeadOwner(ctx context.Context, live *liveReads, d DeadOwner, p Policy) error {
	var sandboxes []owner.Sandbox
	err := live.withLookup(ctx, func(l owner.Lookup) { sandboxes = owner.SandboxesOf(l, d.Addr, &d.Slot) })
	if err != nil {
		return err
	}
	dead := sandboxes[slices.IndexFunc(sandboxes, func(s owner.Sandbox) bool { return s.Owner == d.Owner })]
	gone := countedAbsence(d.GoneFor, d.Reason, dead.NodeIs)
	if verdict, _ := classifySandbox(dead.NodeIs, dead.PodIs, p, gone); verdict != Leaked {
		return errOwned
	}
	return nil
}

// clearDeadOwner takes a dead pod off its address, as its DEL would have, if confirmDeadOwner agrees.
func (r *Runner) clearDeadOwner(ctx context.Context, d DeadOwner, p Policy) error {
	if err := confirmDeadOwner(ctx, newLiveReads(r.Live), d, p); err != nil {
		return err
	}
	if d.Slot.Type.Migrates() {
		return r.clearLauncher(ctx, d)
	}
	return r.clearSandbox(ctx, d)
}

// clearLauncher takes one pod off the address of a VM. The other pod of a migration stays.
func (r *Runner) clearLauncher(ctx context.Context, d DeadOwner) error {
	if err := r.vms.ClearOwner(ctx, d.Addr, d.Owner); err != nil {
		return err
	}
	r.Log.InfoContext(ctx, "pod no longer exists: its VM keeps the address", "addr", d.Addr, "reason", string(d.Reason),
		"namespace", d.Owner.Namespace, "vm", d.Owner.VM, "pod", d.Owner.Pod, "node", d.Owner.Node)
	return nil
}

// clearSandbox takes a pod off any other address that outlives it.
func (r *Runner) clearSandbox(ctx context.Context, d DeadOwner) error {
	without := d.Slot.Without(func(o block.Owner) bool { return o == d.Owner })
	_, err := r.Client.SetOwner(ctx, d.Addr, without, block.OwnerPrecondition{Seq: d.Slot.Seq, Handle: d.Slot.Handle})
	if errors.Is(err, ipam.ErrStale) { // the next pod or the DEL was first
		return nil
	}
	if err != nil {
		return err
	}
	r.Log.InfoContext(ctx, "pod no longer exists: its address is retained", "addr", d.Addr, "reason", string(d.Reason),
		"namespace", d.Owner.Namespace, "pod", d.Owner.Pod, "node", d.Owner.Node)
	return nil
}
