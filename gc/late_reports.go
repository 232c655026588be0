// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/allod/allod/gc/internal/owner"
	"github.com/allod/allod/internal/usage"
	"github.com/allod/allod/ipam/block"
)

const (
	// lateReportInterval is the time between two searches for late reports. It is also the least age of a report in a
	// search, so that the watch of blocks has its record.
	lateReportInterval = 10 * time.Second
	// creationError allows for the difference between the store's clock and the clock that stamps a pod.
	creationError = 10 * time.Second
	// releaseKeptFor is the time after a release in which a new report of that address counts as outdated.
	releaseKeptFor = 5 * time.Minute
)

// lateReports finds the reports that a comparison may have missed: a kubelet can report an address minutes after its ADD.
// A report is late if its pod was created before the last comparison that followed a sign of a loss. Each report is
// returned once.
type lateReports struct {
	comparedAt    time.Time // by the store's clock
	searchedUntil time.Time // by the clock of this process
}

// take returns the late reports that have appeared since the last search.
func (l *lateReports) take(f Facts, now time.Time) []Holder {
	changes, ok := f.(owner.ReportChanges)
	if !ok {
		return nil
	}
	until := now.Add(-lateReportInterval)
	holders, current := changes.NewlyReported(func(created, reported time.Time) bool {
		return created.Before(l.comparedAt.Add(creationError)) && reported.After(l.searchedUntil) && !reported.After(until)
	})
	if !current {
		return nil
	}
	l.searchedUntil = until
	return holders
}

// podAddress is an address of the pod with a UID.
type podAddress struct {
	addr netip.Addr
	uid  string
}

// noteReleases notes the pods that a change of a block has taken an address from.
func (l *losses) noteReleases(before *blockRecord, after block.Block, now time.Time) {
	for i := range before.held {
		addr := block.AddrAt(before.cidr, int(before.held[i].ordinal))
		slot, _ := after.Slot(addr)
		if h := before.held[i].holder(addr); h.PodUID != "" && !isNamedIn(slot, h) {
			l.released[podAddress{addr, h.PodUID}] = now
		}
	}
}

func isNamedIn(s block.Slot, h Holder) bool {
	return usage.Use{Type: h.Type, Owner: h.Owner}.IsNamedIn(s)
}

// noteLateReports has the addresses of late reports compared. It leaves out those that are recorded for their pods, and
// those that were so until a release: their reports are outdated.
func (s *State) noteLateReports(late []Holder, now time.Time) {
	maps.DeleteFunc(s.losses.released, func(_ podAddress, at time.Time) bool { return now.Sub(at) > releaseKeptFor })
	pools := slices.Collect(maps.Values(s.pools.items))
	for _, h := range late {
		record := s.heldAt(h.Addr, pools)
		isRecorded := record != nil && isNamedIn(record.slot(), h)
		if _, wasReleased := s.losses.released[podAddress{h.Addr, h.PodUID}]; !isRecorded && !wasReleased {
			s.losses.addAddr(h.Addr)
		}
	}
}
