// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"context"
	"slices"

	"github.com/allod/allod/ipam/block"

	"github.com/allod/allod/ipam"
)

// The kinds of work on VMs, for the log and for an Observer.
const (
	opClear  = "clear a dead pod from the address of a VM"
	opRebind = "move an address to a re-created VM"
	opIntent = "repair IPAM handles"
)

// repairVMs carries out the parts of a Plan that release no address of a VM. It returns the dead
// owners that a live read did not confirm, and whether any item succeeded.
func (r *Runner) repairVMs(ctx context.Context, p Plan) (refuted []allocation, did bool) {
	for _, h := range p.Rebind { // first, because clearing an owner outdates h
		r.tell(ctx, opRebind, r.rebind(ctx, h), "addr", h.Addr)
	}
	for _, d := range p.DeadOwners {
		err := r.clearOwner(ctx, d, p.Policy)
		if owned(err) {
			refuted = append(refuted, d.key)
			continue
		}
		r.tell(ctx, opClear, err, "addr", d.Addr)
		did = did || err == nil
	}
	for _, i := range p.Intents {
		err := r.vms.SyncIntent(ctx, i.Handle, i.Addrs...)
		r.tell(ctx, opIntent, err, "handle", i.Handle)
		did = did || err == nil
	}
	return refuted, did
}

// rebind records the VirtualMachine that has adopted the instance, if a live read confirms it.
func (r *Runner) rebind(ctx context.Context, h ipam.Holding) error {
	vm, err := liveVM(ctx, r.Live, &h.Slot)
	if err != nil || vm.AdoptedBy == "" {
		return err
	}
	return r.vms.Rebind(ctx, h, vm.AdoptedBy)
}

// clearOwner clears a dead owner. It returns errOwned if live reads find that the pod may run.
func (r *Runner) clearOwner(ctx context.Context, d DeadOwner, p Policy) error {
	pods, err := liveLaunchers(ctx, newLiveNodes(r.Live), d.Addr, &d.Slot)
	if err != nil {
		return err
	}
	dead := pods[slices.IndexFunc(pods, func(l launcher) bool { return l.Owner == d.Owner })]
	if verdict, _ := classifyLauncher(dead.node, dead.pod, p, stillGone(d.GoneFor, d.Reason, dead.node)); verdict != Leaked {
		return errOwned
	}
	o := d.Owner
	if d.Slot.Type == block.Sticky {
		return r.retain(ctx, d)
	}
	if err := r.vms.ClearOwner(ctx, d.Addr, o); err != nil {
		return err
	}
	r.Log.InfoContext(ctx, "pod is gone: its VM keeps the address", "addr", d.Addr, "reason", string(d.Reason),
		"namespace", o.Namespace, "vm", o.VM, "pod", o.Pod, "node", o.Node)
	return nil
}
