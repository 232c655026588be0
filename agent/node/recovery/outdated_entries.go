// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"slices"

	"github.com/allod/allod/agent/node/ledger"
	"github.com/allod/allod/internal/records/rebuilt"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

// This file finds the entries of sandboxes that have ended while a version without a ledger served the node. Like an entry
// after a loss, they lack their records. But the records name sandboxes that the ledger has never known.

// entryOfRecord returns the entry that the sandbox o would have for the record h.
func entryOfRecord(space string, o block.Owner, h ipam.Holding) ledger.Entry {
	e := ledger.EntryOf(space, o)
	e.Addresses = []ledger.Address{{Addr: h.Addr, BlockUID: h.BlockUID, Seq: h.Seq}}
	return e
}

// lacksAllRecords reports whether held has no address of e for its sandbox.
func lacksAllRecords(e ledger.Entry, held []ipam.Holding) bool {
	return !slices.ContainsFunc(held, func(h ipam.Holding) bool { return e.Has(h.Addr) && isRecorded(e, h.Slot) })
}

// isOutdated reports whether a later sandbox of the node has the interface or an address of e.
// A record from a backup can look later too, after a change of its VM or by a wrong clock. But its sandbox has ended.
func isOutdated(l *ledger.Ledger, node string, e ledger.Entry, held []ipam.Holding) bool {
	return slices.ContainsFunc(held, func(h ipam.Holding) bool {
		return slices.ContainsFunc(h.Sandboxes(), func(o block.Owner) bool {
			if o.Node != node || o.ContainerID == e.ContainerID || !rebuilt.ProvesSpace(h.Slot, o) {
				return false
			}
			later := entryOfRecord(e.Space, o, h)
			isSuccessor := e.IsReplacedBy(later) || (e.Has(h.Addr) && e.Excludes(later))
			return isSuccessor && isLaterThan(h, e) && !l.HasEnded(o.Attachment())
		})
	})
}

// isLaterThan reports whether the record h was written after the entry e. Only within one block does that need no clock.
func isLaterThan(h ipam.Holding, e ledger.Entry) bool {
	inSameBlock := slices.IndexFunc(e.Addresses, func(a ledger.Address) bool { return h.Block.Contains(a.Addr) })
	return h.Seq > e.Addresses[max(inSameBlock, 0)].Seq
}

// endOutdatedEntries is the agent's part. It is due after another process may have served the node.
func (a *adopter) endOutdatedEntries(entries []ledger.Entry, held []ipam.Holding, s survey) error {
	if !a.mayHaveOutdated.Swap(false) {
		return nil
	}
	isBeingServed := func(o block.Owner) bool { return a.Requests.IsInFlight(o.Attachment()) } // the request may be undone
	settled := slices.DeleteFunc(slices.Clone(held), func(h ipam.Holding) bool { return slices.ContainsFunc(h.Sandboxes(), isBeingServed) })
	outdated := map[ledger.Key]bool{}
	for _, e := range entries {
		outdated[e.Key] = !s.sandboxes[e.ContainerID].Ready && lacksAllRecords(e, held) && isOutdated(a.Ledger, a.Node, e, settled)
	}
	err := a.Ledger.EndForGood(func(e ledger.Entry) bool { return outdated[e.Key] })
	if err != nil {
		a.mayHaveOutdated.Store(true)
	}
	return err
}
