// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/cni/direct/journal"
	"github.com/allod/allod/internal/rebuilt"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

// A pod without a sandbox goes on reporting its last address, which another pod may have by now. So a rebuilt record
// may name the wrong one of the two, and so may a restored one. Such a record is disputed. It must stay as it is, until
// the other pod's agent or the collector has handed it over, or the report has ended.

// searchAgainAfter is the pause between two searches of a large cluster for the same address.
const searchAgainAfter = time.Minute

// isDisputedBy reports whether p disputes the record s of addr. The address of a VM is in two pods during a migration.
// An annotation can be forged, so it disputes no record of a first interface.
func isDisputedBy(p kube.PodState, addr netip.Addr, s block.Slot) bool {
	if s.Active.IfName == FirstInterface && !slices.Contains(p.IPs, addr) {
		return false
	}
	return slices.Contains(reportedAddresses(p), addr) && (s.Type == block.Workload || s.IsSticky()) && !s.Retained() && !p.Is(s.Active.PodUID)
}

// podFinder reads all pods of the cluster, and returns those that match.
type podFinder func(ctx context.Context, matches func(kube.PodState) bool) ([]kube.PodState, error)

// journalReader returns the entries that the history journal has about some addresses.
type journalReader func(context.Context, []netip.Addr) []journal.Entry

// disputes tells whether a record of this node is disputed.
type disputes struct {
	others      *otherNodes
	space       string
	readJournal journalReader
	findPods    podFinder

	reading *semaphore.Weighted      // guards found, and limits the memory for the journal and the pods
	found   map[netip.Addr]time.Time // when a search has found another pod, or has failed
}

func newDisputes(others *otherNodes, space string, readJournal journalReader, findPods podFinder) *disputes {
	return &disputes{others, space, readJournal, findPods, semaphore.NewWeighted(1), map[netip.Addr]time.Time{}}
}

// has reports whether another pod may have the address of h. In a large cluster only a read of all pods could tell. So
// there a doubtful record counts as disputed, unless isNeeded says that its pod cannot do with another address.
func (d *disputes) has(ctx context.Context, h ipam.Holding, isNeeded bool) (bool, error) {
	unrecorded, err := d.others.findUnrecorded(ctx, h.Block, h.BlockUID)
	if err != nil || !d.others.isLarge.Load() {
		return slices.Contains(unrecorded, h.Addr), err
	}
	if err := d.reading.Acquire(ctx, 1); err != nil {
		return false, err
	}
	defer d.reading.Release(1)
	switch {
	case !d.isDoubtful(ctx, h):
		return false, nil
	case !isNeeded:
		return true, nil
	}
	return d.search(ctx, h)
}

// mustStay reports whether a rebuilt record is disputed, or that cannot be told at present.
func (d *disputes) mustStay(ctx context.Context, h ipam.Holding, isNeeded bool) bool {
	if !rebuilt.Is(h.Slot) {
		return false
	}
	isDisputed, err := d.has(ctx, h, isNeeded)
	return isDisputed || err != nil
}

// isDoubtful reports whether h rests on a report alone, or may have come back from a backup. It has not if the last
// thing that the journal knows of the address is that the sandbox of h got it.
func (d *disputes) isDoubtful(ctx context.Context, h ipam.Holding) bool {
	if rebuilt.Is(h.Slot) {
		return h.Active.ContainerID == ""
	}
	for _, e := range slices.Backward(d.readJournal(ctx, []netip.Addr{h.Addr})) {
		if e.Addr == h.Addr && e.AddressSpace == d.space && e.Event != journal.Refused {
			return e.ContainerID != h.Active.ContainerID || isGivenUp(e)
		}
	}
	return true
}

// search reads all pods, and reports whether one of them disputes h. The caller holds d.reading.
func (d *disputes) search(ctx context.Context, h ipam.Holding) (isDisputed bool, err error) {
	maps.DeleteFunc(d.found, func(_ netip.Addr, at time.Time) bool { return time.Since(at) >= searchAgainAfter })
	if _, wasFound := d.found[h.Addr]; wasFound {
		return true, nil
	}
	d.found[h.Addr] = time.Now()
	isRival := func(p kube.PodState) bool { return isDisputedBy(p, h.Addr, h.Slot) }
	rivals, err := d.findPods(ctx, isRival)
	if err != nil {
		return false, fmt.Errorf("find out whether another pod has %s: %w", h.Addr, err)
	}
	elsewhere, err := d.others.listElsewhere(ctx, []netip.Addr{h.Addr})
	if err != nil {
		return false, err
	}
	if slices.ContainsFunc(withoutRecorded(rivals, elsewhere), isRival) {
		logDispute(ctx, d.others.log, h.Addr)
		return true, nil
	}
	delete(d.found, h.Addr)
	return false, nil
}

func logDispute(ctx context.Context, log *slog.Logger, addr netip.Addr) {
	log.InfoContext(ctx, "a pod reports an IP address that is recorded for another pod, so no new sandbox gets it; if this lasts, run: kubectl allod check", "addr", addr)
}
