// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"context"
	"log/slog"
	"net/netip"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/allod/allod/cni/direct/journal"
	"github.com/allod/allod/internal/usage"
)

// A pod's report names neither the address space nor the network, and an annotation can be forged. The node's history
// journal has all of that for each ADD, outlasts the agent and the store, and only root can write it.

// journalReadTimeout limits the time for which a hanging disk delays a comparison.
const journalReadTimeout = 2 * time.Second

// listUnconfirmed returns the addresses of the uses that rest on a report.
func listUnconfirmed(uses []usage.Use) (addrs []netip.Addr) {
	for _, u := range uses {
		if u.Evidence != usage.Proven {
			addrs = append(addrs, u.Addr)
		}
	}
	return addrs
}

// Journal returns the entries that the history journal has about some addresses, or none if it cannot be read.
type Journal func(context.Context, []netip.Addr) []journal.Entry

// NewJournal returns a Journal that makes one read at a time, because each can take some megabytes.
func NewJournal(read func([]netip.Addr) (journal.Extract, error), log *slog.Logger) Journal {
	turn := semaphore.NewWeighted(1)
	return func(ctx context.Context, addrs []netip.Addr) []journal.Entry {
		if len(addrs) == 0 {
			return nil
		}
		ctx, cancel := context.WithTimeout(ctx, journalReadTimeout)
		defer cancel()
		result := make(chan []journal.Entry, 1)
		go func() {
			if turn.Acquire(ctx, 1) != nil {
				return
			}
			defer turn.Release(1)
			extract, err := read(addrs)
			if err != nil {
				log.WarnContext(ctx, "the history journal cannot confirm which pod has an address", "err", err)
			}
			result <- extract.Entries
		}()
		select {
		case entries := <-result:
			return entries
		case <-ctx.Done():
			log.WarnContext(ctx, "the disk is slow, so the history journal cannot confirm which pod has an address")
			return nil
		}
	}
}

// confirmReports returns the uses of an address space. A reported use is left out if the entries have its ADD in
// another space. If they have it in this one, the use is certain, and with a known sandbox it gets the ADD's record back.
func confirmReports(uses []usage.Use, entries []journal.Entry, space string) (kept []usage.Use) {
	for _, u := range uses {
		if add, ok := findAdd(entries, u); ok && u.Evidence != usage.Proven {
			if add.AddressSpace != space {
				continue
			}
			u.IsInJournal, u.IsGuess, u.Owner.Network, u.Evidence = true, false, add.Network, usage.Proven
			if u.Owner.ContainerID == "" || add.Type.Migrates() { // the other pod of a migration has it too
				u.Evidence = usage.Reported
			}
		}
		kept = append(kept, u)
	}
	return kept
}

// findAdd returns the entry of the ADD that has given u its address, unless the address has been taken back since,
// or given to another pod.
func findAdd(entries []journal.Entry, u usage.Use) (add journal.Entry, ok bool) {
	for _, e := range entries {
		switch {
		case e.Addr != u.Addr:
		case e.PodUID != u.Owner.PodUID:
			isTakenOver := e.Why == journal.ByADD && !isGivenUp(e) && e.AddressSpace == add.AddressSpace && !e.Type.Migrates()
			ok = ok && !isTakenOver
		case e.Namespace != u.Owner.Namespace || e.IfName != u.Owner.IfName:
		case isGivenUp(e):
			ok = ok && e.AddressSpace != add.AddressSpace
		case e.Why == journal.ByADD:
			add, ok = e, true
		}
	}
	return add, ok && (u.Owner.ContainerID == "" || u.Owner.ContainerID == add.ContainerID)
}

// isGivenUp reports whether the sandbox of e has the address no longer.
func isGivenUp(e journal.Entry) bool {
	return e.Event == journal.Released || e.Event == journal.Retained
}
