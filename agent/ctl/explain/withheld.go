// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"context"
	"errors"
	"io"
	"slices"

	"github.com/allod/allod/agent/ctl/diagnose"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/owners"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/internal/rules/withheld"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/pool"
)

// explainWithheld returns the first few withheld addresses that a pod waits for. The rehearsal does not refuse them, and
// covers only eth0. For other networks the pod's last Event names the address or the pool. A pool can fail for other
// reasons too, so its addresses are only added to the findings of e.
func explainWithheld(ctx context.Context, c *store.Cluster, part *store.Part, k podCase, e *Explanation) (causes []Finding, _ error) {
	var failure diagnose.SandboxError
	if len(k.explainRecentEvent(e.Event)) > 0 {
		failure = diagnose.ParseSandboxError(e.Event.Message)
	}
	var awaited, ofPool []snapshot.Place
	for _, space := range k.s.Spaces() {
		finder := snapshot.NewFinder(space)
		for _, addr := range withheld.List(space.Reservations) {
			for _, at := range finder.Find(addr) {
				switch {
				case at.Slot.Active.PodUID == e.Pod.PodUID && len(at.Slot.Sandboxes()) > 0, at.Slot.Alternate.PodUID == e.Pod.PodUID:
				case k.isAwaitedByEth0(at), failure.IsAbout(addr.String()):
					awaited = append(awaited, at)
				case failure.IsAbout(at.Pool.Name):
					ofPool = append(ofPool, at)
				}
			}
		}
	}
	places := slices.Concat(awaited, ofPool)
	if len(places) == 0 {
		return nil, nil
	}
	all, err := owners.ReadAll(ctx, c, k.s, output.NewProgress(io.Discard), nil)
	if err != nil {
		return nil, err
	}
	const most = 3
	for i, at := range places[:min(len(places), most)] {
		if err := part.AddAddresses(ctx, at.Addr); err != nil {
			return nil, err
		}
		s := part.Snapshot().In(at.AddressSpace)
		_, why, action := all.ExplainWithheld(ctx, c, s, s.Find(at.Addr)[0])
		if i < len(awaited) {
			causes = append(causes, Finding{What: why, Action: action})
		} else {
			e.Findings.add(why, action)
		}
	}
	return causes, nil
}

// isAwaitedByEth0 reports whether the rehearsal has returned an address, or has found its pool or range full.
func (k podCase) isAwaitedByEth0(at snapshot.Place) bool {
	for _, a := range k.add.assigned.All() {
		if a.Addr == at.Addr && a.Pool.Name == at.Pool.Name {
			return true
		}
	}
	full, isFull := errors.AsType[*ipam.ExhaustedError](k.add.err)
	isOfPool := func(p pool.Pool) bool { return p.Name == at.Pool.Name && !p.Spec.IsOutsideRanges(at.Addr) }
	return isFull && slices.ContainsFunc(k.add.requests, func(r pool.Request) bool {
		return r.Family == full.Family && slices.ContainsFunc(pool.Select(k.s.AllPools(), r).Pools, isOfPool)
	})
}
