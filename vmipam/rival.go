// SPDX-License-Identifier: Apache-2.0

package vmipam

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

// yieldToRival makes sure that an IPAMClaim serves one owner. Two VMs, or a VM and a pod, can come for one
// claim at the same moment. They write different addresses, so no compare-and-swap decides between them.
// Instead each lists the claim's addresses after its write, and at least one of them sees the other. That one
// undoes its write, and fails with ErrOwnerRuns.
//
// slots are the written addresses with their earlier records. displaced are the pods that are known to have
// ended.
func (c *Client) yieldToRival(ctx context.Context, a arrival, slots []ipam.Located, displaced []block.Hold) error {
	ofClaim, err := c.ipam.StickyAddrs(ctx, a.Owner.StickyHandle())
	if err != nil {
		return errors.Join(err, c.undoOwnerChanges(ctx, a, slots))
	}
	rival, found := a.findRival(ofClaim, displaced)
	if !found {
		return nil
	}
	err = fmt.Errorf("%w: pod %s has %s too; give each pod a claim of its own; the runtime tries again",
		ErrOwnerRuns, rival.PodName(), a.Owner.KeeperName())
	return errors.Join(err, c.undoOwnerChanges(ctx, a, slots))
}

// findRival returns a pod that has an address of the claim, and does not belong to this run of the VM.
func (a arrival) findRival(ofClaim []ipam.Allocation, displaced []block.Hold) (block.Owner, bool) {
	isRival := func(o block.Owner) bool {
		isOurs := o.VMIUID == a.vmi.UID || slices.Contains(a.vmi.Pods, o.PodUID)
		return o.Network == a.Owner.Network && !isOurs && !hasPod(displaced, o)
	}
	for _, h := range ofClaim {
		if rival, found := ownersOf(h.Slot).find(isRival); found {
			return rival, true
		}
	}
	return block.Owner{}, false
}

// undoOwnerChanges undoes the writes of an ADD, even if ctx has ended. slots have the records from before the ADD,
// and each address gets its type, handle and owners back. A pod that the ADD displaced is not put back, because it
// has ended, and a node may not record a pod of another node.
func (c *Client) undoOwnerChanges(ctx context.Context, a arrival, slots []ipam.Located) (failed error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()
	for _, s := range slots {
		wasDisplaced := func(o block.Owner) bool { return !a.ownersAfterAdd(s.Slot).has(isPod(o)) }
		u := s.Without(wasDisplaced)
		u.Type, u.Handle = &s.Type, &s.Handle
		// Without sets only the owners that it changes. The others are written as they were.
		u.Active, u.Alternate = cmp.Or(u.Active, &s.Active), cmp.Or(u.Alternate, &s.Alternate)
		_, err := c.ipam.SetOwner(ctx, s.Addr, u, block.OwnerPrecondition{Seq: s.Seq})
		failed = errors.Join(failed, err)
	}
	return failed
}
