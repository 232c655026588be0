// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/node/ledger"
	"github.com/allod/allod/internal/loop"
	"github.com/allod/allod/ipam"
)

// This file ends the entries whose DEL was lost, and whose addresses the collector or an operator has released. Otherwise
// they would keep these addresses from the node's pods, and claim them again after a loss.

// orphanInterval is the time between two reads of the node's blocks while an entry lacks its pod.
const orphanInterval = 10 * time.Second

// followReleases is the agent's part. Nodes do not watch blocks, so it reads them while an entry lacks its pod, until ctx ends.
func (s *Space) followReleases(ctx context.Context) error {
	for {
		select {
		case <-time.After(loop.UntilNextBeat(orphanInterval)):
		case <-ctx.Done():
			return nil
		}
		if !s.hasOrphan() {
			continue
		}
		if err := s.Reread(ctx); err != nil {
			s.log.DebugContext(ctx, "this node's blocks are not read", "err", err)
		}
	}
}

// hasOrphan reports whether the pod of an entry is gone or has ended. It copies no pod, because an idle agent calls it.
func (s *Space) hasOrphan() bool {
	exists := map[string]bool{"": true} // by UID, of which an old runtime passes none
	s.node.agent.Host.SelectPods(func(p kube.PodState) bool {
		exists[cmp.Or(p.ConfigHash(), p.UID)] = !p.Terminal
		return false
	})
	return len(s.Recorder.Ledger.Select(func(e ledger.Entry) bool { return e.Space == s.name && !exists[e.PodUID] })) > 0
}

// EndReleasedEntries is direct mode's part, because on some nodes no agent ever runs. It ends such entries,
// and reports whether there were any. look returns the addresses in the node's containers, and whether these are all.
func (rec *Recorder) EndReleasedEntries(ctx context.Context, look func(context.Context) ([]netip.Addr, bool)) (hasEnded bool, _ error) {
	held, err := rec.IPAM.HostAllocations(ctx, rec.Node)
	unrecorded := rec.Ledger.Select(func(e ledger.Entry) bool { return e.Space == rec.Space && lacksAllRecords(e, held) })
	if err != nil || len(unrecorded) == 0 {
		return false, err
	}
	onInterfaces, isComplete := look(ctx)
	if !isComplete {
		return false, nil
	}
	ended := map[ledger.Key]bool{}
	for _, e := range unrecorded {
		if rec.hasEnded(ctx, e, onInterfaces) {
			ended[e.Key] = true
		}
	}
	return len(ended) > 0, rec.Ledger.EndForGood(func(e ledger.Entry) bool { return ended[e.Key] })
}

// lacksAllRecords reports whether held has no address of e for its sandbox.
func lacksAllRecords(e ledger.Entry, held []ipam.Allocation) bool {
	return !slices.ContainsFunc(held, func(h ipam.Allocation) bool { return e.Has(h.Addr) && isRecorded(e, h.Slot) })
}

// hasEnded reports whether no network namespace has an address of e, and its pod is gone or has ended.
func (rec *Recorder) hasEnded(ctx context.Context, e ledger.Entry, onInterfaces []netip.Addr) bool {
	if slices.ContainsFunc(onInterfaces, e.Has) {
		return false
	}
	pod, err := rec.ReadPod(ctx, e.Namespace, e.Pod)
	return err == nil && (!isPodOf(e, pod) || pod.Terminal)
}
