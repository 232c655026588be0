// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node

import (
	"cmp"
	"context"

	"github.com/allod/allod/internal/rebuilt"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/vmipam"
)

// correctRecord gives an allocated address to the pod that uses it, if the record is incomplete or outdated. A
// block from a backup can name pods that have ended since, and their addresses would be released while other pods
// use them. ok reports whether the record now names the user. It is false if the recorded owner may be right.
func (a *adopter) correctRecord(ctx context.Context, u use) (ok bool, err error) {
	found, err := a.ipam.Locate(ctx, u.addr)
	if err != nil || len(found) == 0 {
		return false, err
	}
	record := found[0].Holding
	if u.isRecordedIn(record) {
		return true, nil
	}
	update := u.describeUpdate()
	if !record.Retained() && (u.isUsedBy(record.Active) || u.isUsedBy(record.Alternate)) { // a retained record still names its last pod
		// The sandboxes were listed before the record was read, and a later sandbox may have taken it over since.
		if a.hasSandboxEnded(ctx, u.owner) || (u.owner.ContainerID != "" && a.adds.isLater(record.Active.ContainerID, u.owner.ContainerID)) {
			return true, nil
		}
		update = u.describeCorrection(record)
	} else if !a.canReplace(ctx, u, record) {
		if outdated, err := a.isOutdated(ctx, record); err != nil || !outdated {
			return false, err
		}
		resumed, isKeptForPod := a.resumeOwner(u, record)
		switch {
		case isKeptForPod:
			update = block.OwnerUpdate{Active: &resumed, Alternate: &block.Owner{}}
		case u.isFromAnnotation, u.isGuess: // the pod may not have the address here, so it displaces no owner
			return false, nil
		}
	}
	_, err = a.ipam.SetOwner(ctx, u.addr, update, block.OwnerPrecondition{Seq: record.Seq, Handle: record.Handle})
	return err == nil, err
}

// hasSandboxEnded reports whether o names a sandbox of this node that is known to have ended.
func (a *adopter) hasSandboxEnded(ctx context.Context, o block.Owner) bool {
	if o.ContainerID == "" {
		return false
	}
	sandboxes, err := a.listReadySandboxes(ctx)
	_, isReady := sandboxes[o.ContainerID]
	return a.hadDel(o) || (err == nil && !isReady && !a.adds.mayBeStarting(o.ContainerID))
}

// canReplace reports whether u may replace the ordinary record of another pod, although that pod may still exist. A node
// may not change the records of other nodes.
func (a *adopter) canReplace(ctx context.Context, u use, record ipam.Holding) bool {
	if record.Type != block.Workload || record.Active.Node != a.node.Name {
		return false
	}
	isFromAdd := !u.isRebuilt && u.owner.ContainerID != ""
	return u.outweighs(record) || (isFromAdd && a.hasSandboxEnded(ctx, record.Active))
}

// outweighs reports whether u is more certain than the report of another pod from which the record was rebuilt. That
// pod may have forged its annotation, or have been without a sandbox for long. The two pods of a VM's migration are
// both right.
func (u use) outweighs(record ipam.Holding) bool {
	if !rebuilt.Is(record.Slot) || u.owner.ContainerID == "" || u.isFromAnnotation || u.isGuess || u.owner.VM != "" {
		return false
	}
	if record.Active.IfName == vmipam.FirstInterface {
		return record.Active.ContainerID == "" && !u.isRebuilt
	}
	return !u.isRebuilt || u.owner.IfName == vmipam.FirstInterface
}

// describeUpdate returns the change that replaces a record with that of u.
func (u use) describeUpdate() block.OwnerUpdate {
	kind, handle, owner := u.describeRecord()
	return block.OwnerUpdate{Type: &kind, Handle: &handle, Active: &owner, Alternate: &block.Owner{}}
}

// describeCorrection returns the change that gives a record of u's own pod the sandbox of u.
func (u use) describeCorrection(record ipam.Holding) block.OwnerUpdate {
	if record.Outlives() {
		for _, o := range []*block.Owner{&record.Active, &record.Alternate} {
			if u.isUsedBy(*o) {
				o.ContainerID = u.owner.ContainerID
			}
		}
		return block.OwnerUpdate{Active: &record.Active, Alternate: &record.Alternate}
	}
	if rebuilt.ProvesSpace(record.Slot, record.Active) && record.Active.IfName == u.owner.IfName {
		u.isGuess = false
	}
	return u.describeUpdate()
}

// isOutdated reports whether all pods of a record have ended, and this node may change the record. The
// collector corrects the ordinary addresses of other nodes.
func (a *adopter) isOutdated(ctx context.Context, record ipam.Holding) (bool, error) {
	endsWithPod := record.Type.EndsWithSandbox() || useOf(record).isOfDevice()
	isOwn := endsWithPod && record.Active.Node == a.node.Name
	if record.Unknown() || (!isOwn && !record.Outlives()) {
		return false, nil
	}
	if record.Retained() {
		return true, nil
	}
	for _, o := range []block.Owner{record.Active, record.Alternate} {
		if !o.HasPod() {
			continue
		}
		if gone, err := a.isGone(ctx, o); err != nil || !gone {
			return false, err
		}
	}
	return true, nil
}

// resumeOwner handles a record that outlives its pods: a sticky address or the address of a VM. If the record is
// kept for the pod of u, it returns the owner that puts this pod into the record. Otherwise ok is false.
func (a *adopter) resumeOwner(u use, record ipam.Holding) (o block.Owner, ok bool) {
	o = u.recordedOwner()
	o.IfName = cmp.Or(o.IfName, vmipam.FirstInterface)
	if u.isFromAnnotation {
		o.Network = record.Active.Network // the record knows better than the guess
	}
	if record.IsSticky() {
		o.Retention = record.Active.Retention
		if !o.Keeper.IsClaim() && !record.Active.Keeper.IsClaim() {
			o.Keeper = record.Active.Keeper
		}
		return o, o.StickyHandle() == record.Handle && o.Network == record.Active.Network
	}
	for _, p := range a.pods() {
		runsRecordedVM := p.Launcher != nil && p.Namespace == record.Active.Namespace && p.Launcher.VMI == record.Active.VM
		if p.Is(o.PodUID) && runsRecordedVM {
			vm := record.Active.WithoutPod()
			vm.Pod, vm.PodUID = o.Pod, o.PodUID
			vm.ContainerID = o.ContainerID
			vm.Node = o.Node
			vm.VMIUID = p.Launcher.VMIUID
			return vm, record.OfVM()
		}
	}
	return o, false
}
