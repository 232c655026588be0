// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/ipam/block"
)

// errInUse: a live read contradicts what the passes saw of a VM, so the grace period begins anew.
// It reads and counts as errOwned.
var errInUse = fmt.Errorf("%w", errOwned)

// askVM is ask for an allocation of a VM.
func (r Releaser) askVM(ctx context.Context, nodes *liveNodes, l Leak) error {
	vm, err := liveVM(ctx, r.Live, &l.Slot)
	if err != nil {
		return err
	}
	pods, err := liveLaunchers(ctx, nodes, l.Addr, &l.Slot)
	if err != nil {
		return err
	}
	node, owner := vmPresence(vm, pods)
	if h, ok := claimOf(l.Addr, &l.Slot); ok {
		claim, err := liveKeeping(ctx, r.Live, h)
		if err != nil {
			return err
		}
		owner = withClaim(owner, claim.Keeper)
	}
	verdict, reason := l.again(r.Policy, node, owner)
	switch {
	case reason == NodeSilent:
		return errSilent
	case slices.Contains(vm.Reported, l.Addr): // the guest has the address, although its pod was cleared (INV-2)
		return errInUse
	case verdict != Leaked, l.planned && l.running != vm.Running: // the VM has started or stopped since the pass
		return errInUse
	}
	return nil
}

func liveVM(ctx context.Context, f LiveFacts, s *block.Slot) (VM, error) {
	vms, ok := f.(LiveVMFacts)
	switch {
	case !s.OfVM():
		return VM{}, errors.New("no UID of a VM is recorded")
	case !ok:
		return VM{}, fmt.Errorf("whether VM %s/%s exists is not known", s.Active.Namespace, s.Active.VM)
	}
	return vms.VM(ctx, s.Active)
}

func liveLaunchers(ctx context.Context, nodes *liveNodes, a netip.Addr, s *block.Slot) ([]launcher, error) {
	var pods []launcher
	for _, h := range launchersOf(a, s) {
		node, err := nodes.node(ctx, h.Node)
		if err != nil {
			return nil, err
		}
		pod, err := nodes.facts.Owner(ctx, h)
		if err != nil {
			return nil, err
		}
		pods = append(pods, newLauncher(h, node, pod))
	}
	return pods, nil
}

// markIntents marks the intents of the VMs whose addresses are about to be released, and returns
// their handles. If a mark fails, it sets Err of the handle's addresses.
func (r Releaser) markIntents(ctx context.Context, fates []Fate) (handles []block.HandleID, failed error) {
	marks := map[block.HandleID]error{}
	for i := range fates {
		f := &fates[i]
		if r.VMs == nil || f.Err != nil || !f.Slot.OfVM() {
			continue
		}
		h := f.Slot.Handle
		if _, done := marks[h]; !done {
			if marks[h] = r.VMs.MarkReleasing(ctx, h); marks[h] == nil {
				handles = append(handles, h)
			}
			failed = errors.Join(failed, marks[h])
		}
		f.Err = marks[h]
	}
	return handles, failed
}

// syncIntents ends the marks, also after a failed or skipped release.
func (r Releaser) syncIntents(ctx context.Context, handles []block.HandleID) (failed error) {
	for _, h := range handles {
		failed = errors.Join(failed, r.VMs.SyncIntent(ctx, h))
	}
	return failed
}
