// SPDX-License-Identifier: Apache-2.0

package release

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/owners"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/rules/withheld"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
)

const soonWithheld = "is withheld within half a minute unless another pod gets it first"

// listWarnings says why the release of an allocation of s may not do what the operator wants. Some warnings may be empty.
// A failed read is only a warning, because the address is released already.
func (r *Releaser) listWarnings(ctx context.Context, s snapshot.Snapshot, l gc.Leak) []string {
	at := s.Find(l.Addr)[0]
	at.Slot = block.Slot{} // as it is after the release
	c, isCluster := r.Store.Cluster()
	var ofOwner, ofOthers string
	var ownerErr, othersErr error
	if isCluster && r.force { // otherwise the owner is known to have given the address up
		ofOwner, ownerErr = warnOfLiveOwner(ctx, c, s, at, l.Slot)
	}
	if ofOwner != "" && l.Slot.IsSticky() {
		ofOwner += ". Unless it is recorded again, the pod's successor gets a new address"
	}
	if r.force {
		ofOwner = cmp.Or(ofOwner, warnOfForce(l.Slot))
	}
	// In the default space, a pod of another plugin's network withholds an address only once it has no record.
	mayBeReported := r.force && l.Slot.Outlives() && len(l.Slot.Sandboxes()) == 0 && at.Pool.Spec.AddressSpace == ""
	if isCluster && (mayBeReported || withheld.Has(s.Reservations, l.Addr)) {
		ofOthers, othersErr = r.warnOfReporters(ctx, c, s, at)
	}
	warnings := []string{ofOwner, ofOthers}
	if err := errors.Join(ownerErr, othersErr); err != nil {
		warnings = append(warnings, "it is not known whether a pod or VM still has it, and so keeps it from others until it ends: "+output.OneLine(err))
	}
	return warnings
}

// describeWithheld returns the warning about an address without a record that no pod can get all the same, or "".
func (r *Releaser) describeWithheld(ctx context.Context, s snapshot.Snapshot, at snapshot.Place) string {
	c, isCluster := r.Store.Cluster()
	if !isCluster || !withheld.Has(s.Reservations, at.Addr) {
		return ""
	}
	why, _ := r.warnOfReporters(ctx, c, s, at) // who-has reports a failed read
	return cmp.Or(why, "it is withheld")
}

// warnOfLiveOwner says so if the owner in the record keeps the address at from others although the record is gone.
func warnOfLiveOwner(ctx context.Context, c *store.Cluster, s snapshot.Snapshot, at snapshot.Place, record block.Slot) (string, error) {
	var pods []owner.Holder
	for _, pod := range record.Sandboxes() {
		pods = append(pods, owner.Holder{Type: block.Workload, Addr: at.Addr, Owner: pod})
	}
	guestNode, guestErr := findNodeOfGuest(ctx, c, record)
	if len(pods) == 0 && guestNode == "" {
		return "", guestErr
	}
	o, err := owners.Read(ctx, c, s, append(pods, owner.Holder{Owner: block.Owner{Node: guestNode}}))
	if err = cmp.Or(err, o.Refusal); err != nil {
		return "", err
	}
	withholders, err := o.FindWithholders(ctx, c, s, at, nil)
	if err != nil {
		return "", err
	}
	mayRun := func(node string) bool { return o.Node(node) == owner.Present || o.Node(node) == owner.Silent }
	describeEnd := func(node string) string {
		end := ". That ends when the pod ends"
		if record.OfVM() {
			end = ". That ends when you stop the VM"
		}
		if o.Node(node) == owner.Silent {
			end += ". Node " + node + " is not Ready. " + withheld.AdviceForDeadNode
		}
		return end
	}
	for _, pod := range pods {
		start := "pod " + pod.Pod + " may still use it, so two pods can now have the same IP. "
		again := "The agent of node " + pod.Node + " records it again if the pod's sandbox runs"
		if record.Type == block.DRA {
			again = "The collector may record it again from the pod's ResourceClaim"
		}
		switch is := gc.PresenceOfPod(o, pod); {
		case slices.ContainsFunc(withholders, func(w block.Owner) bool { return w.PodUID == pod.PodUID }):
			return start + "It " + soonWithheld + ". " + again + describeEnd(pod.Node), nil
		case mayRun(pod.Node) && (is == owner.Present || is == owner.Terminating || is == owner.Stuck):
			return start + again + describeEnd(pod.Node), nil
		}
	}
	if mayRun(guestNode) {
		return "the running guest may still use it, so a pod can now get the same IP. The agent of node " + guestNode + " records it again" + describeEnd(guestNode), nil
	}
	return "", guestErr
}

// findNodeOfGuest returns the node of the running guest that may have the address of a record as a lease, or "".
func findNodeOfGuest(ctx context.Context, c *store.Cluster, record block.Slot) (string, error) {
	if !record.OfVM() {
		return "", nil
	}
	vmi, run, err := c.Reader.ReadGuest(ctx, record.Active.Namespace, record.Active.VM)
	if errors.Is(err, kube.ErrNoInstance) {
		return "", nil
	}
	if err != nil || vmi.Finished || run.HasGivenUp(record.Active) {
		return "", err
	}
	return vmi.Node, nil
}

// warnOfReporters names the pods that withhold an address although its record was not theirs.
func (r *Releaser) warnOfReporters(ctx context.Context, c *store.Cluster, s snapshot.Snapshot, at snapshot.Place) (string, error) {
	if r.allPods == nil {
		all, err := owners.ReadAll(ctx, c, s, r.Progress, nil)
		if err != nil {
			return "", err
		}
		r.allPods = &all
	}
	pods, why, advice := r.allPods.ExplainWithheld(ctx, c, s, at)
	if !withheld.Has(s.Reservations, at.Addr) {
		if len(pods) == 0 {
			return "", nil
		}
		why = "pod " + pods[0].PodName() + " reports it too, so it " + soonWithheld
	}
	return why + output.Prefixed(". ", advice), nil
}

// warnOfForce says what else a forced release can lead to.
func warnOfForce(s block.Slot) string {
	pod := cmp.Or(s.Active.Pod, s.Alternate.Pod)
	switch {
	case s.OfVM() && pod != "":
		return "pod " + pod + " may still use it, and another pod can get it: stop the VM"
	case s.IsSticky() && !s.Retained():
		return fmt.Sprintf("another pod can get it, so make sure that pod %s has stopped on node %s; its successor gets a new address", s.Active.Pod, s.Active.Node)
	case s.OfService():
		return "if a served Service still shows it, the collector records it again"
	}
	return ""
}
