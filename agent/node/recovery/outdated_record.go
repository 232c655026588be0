// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"context"

	"github.com/allod/allod/internal/rebuilt"
	"github.com/allod/allod/internal/usage"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/vmipam"
)

// correctRecord gives an allocated address to the pod that uses it, if the record is incomplete or outdated.
// ok reports whether the record now names the user. It is false if the recorded owner may be right.
func (a *adopter) correctRecord(ctx context.Context, u usage.Use) (ok bool, err error) {
	found, err := a.ipam.Locate(ctx, u.Addr)
	if err != nil || len(found) == 0 {
		return false, err
	}
	record := found[0].Holding
	var update block.OwnerUpdate
	switch u.Compare(record.Slot) {
	case usage.Recorded:
		return true, nil
	case usage.Unrecorded: // the record has changed meanwhile
		return false, nil
	case usage.Incomplete:
		// The sandboxes were listed before the record was read, and a later sandbox may have taken it over since.
		if a.hasSandboxEnded(ctx, u.Owner) || (u.Owner.ContainerID != "" && a.adds.isLater(record.Active.ContainerID, u.Owner.ContainerID)) {
			return true, nil
		}
		update = u.Complete(record.Slot)
	case usage.OfAnother:
		if update, ok, err = a.displaceOwner(ctx, u, record.Slot); !ok {
			return false, err
		}
	}
	_, err = a.ipam.SetOwner(ctx, u.Addr, update, block.OwnerPrecondition{Seq: record.Seq, Handle: record.Handle})
	return err == nil, err
}

// hasSandboxEnded reports whether o names a sandbox of this node that is known to have ended.
func (a *adopter) hasSandboxEnded(ctx context.Context, o block.Owner) bool {
	if o.ContainerID == "" {
		return false
	}
	sandboxes, err := a.listReadySandboxes(ctx)
	_, isReady := sandboxes[o.ContainerID]
	return a.Requests.HadDel(o) || (err == nil && !isReady && !a.adds.mayBeStarting(o.ContainerID))
}

// displaceOwner is [usage.Use.Displace] with the facts that this node can find out. It asks the API server only if the
// others are not enough. A node may not change the ordinary records of other nodes; the collector corrects those.
func (a *adopter) displaceOwner(ctx context.Context, u usage.Use, s block.Slot) (update block.OwnerUpdate, ok bool, err error) {
	if s.Active.Node != a.Node && !s.Outlives() {
		return update, false, nil
	}
	facts := usage.Facts{HasSandboxEnded: s.Active.Node == a.Node && a.hasSandboxEnded(ctx, s.Active)}
	for _, p := range a.Host.Pods() {
		if p.Is(u.Owner.PodUID) && p.Launcher != nil {
			facts.VM, facts.VMIUID = p.Launcher.VMI, p.Launcher.VMIUID
		}
	}
	if update, ok = u.Displace(s, facts); ok || s.Retained() {
		return update, ok, nil
	}
	for _, o := range []block.Owner{s.Active, s.Alternate} {
		if !o.HasPod() {
			continue
		}
		if gone, err := a.isGone(ctx, o); err != nil || !gone {
			return update, false, err
		}
	}
	record := ipam.Holding{Addr: u.Addr, Attributes: ipam.Attributes{Slot: s}}
	mayRunHere := s.Active.Node == a.Node && !facts.HasSandboxEnded
	if mayRunHere && !rebuilt.Is(s) && u.Evidence != usage.Proven && !a.space.isDoubtful(ctx, record) {
		return update, false, nil // the report is older than the record, and a pod that was deleted by force still runs
	}
	facts.HavePodsEnded = true
	update, ok = u.Displace(s, facts)
	return update, ok, nil
}

// isGone reports whether a pod has ended. A deleted pod may still run on a node that is not Ready.
func (a *adopter) isGone(ctx context.Context, o block.Owner) (bool, error) {
	fate, err := a.Cluster.Fate(ctx, o)
	return fate == vmipam.Ended || fate == vmipam.Ending, err
}
