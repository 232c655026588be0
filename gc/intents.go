// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"cmp"
	"context"
	"errors"
	"net/netip"
	"slices"

	"github.com/allod/allod/internal/storewatch"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/vmipam"
)

// Intent names an IPAMHandle that disagrees with the blocks: it is missing, lacks an address, lists
// an address that the handle does not have, or is still marked as releasing.
type Intent struct {
	Handle block.HandleID
	Addrs  []netip.Addr // that the blocks have for the handle
}

// intentDelay is the time for which a pass ignores an intent that disagrees with the blocks. The two
// kinds have separate watches, so they disagree for a moment after each write.
const intentDelay = minPassInterval

// ApplyHandle applies a change of an intent. [State.Synced] does not wait for intents, because an
// account without the permission to read them must still collect the addresses of pods.
func (s *State) ApplyHandle(c datastore.Change[block.HandleID, datastore.Handle]) {
	s.intents.Apply(c.Kind, c.Entry.Key, c.Entry.Value, func(storewatch.Event[block.HandleID, datastore.Handle]) {})
}

// planIntents plans to repair the intents (IPAMHandles) that have disagreed with the blocks for intentDelay. The
// intents of Services are left to their own controller, which writes an intent before its slots.
func (p *pass) planIntents() {
	if !p.state.intents.IsSynced() {
		return
	}
	addrsInBlocks := map[block.HandleID][]netip.Addr{}
	wrong := map[block.HandleID]bool{}
	for a, s := range p.unusualSlots {
		if s.OfVM() {
			addrsInBlocks[s.Handle] = append(addrsInBlocks[s.Handle], a)
			if !slices.Contains(p.state.intents.Items[s.Handle].Addrs, a) {
				wrong[s.Handle] = true
			}
		}
	}
	for handle, intent := range p.state.intents.Items {
		if !ipam.IsServiceHandle(handle) && p.isIntentOutdated(handle, intent) {
			wrong[handle] = true
		}
	}
	var due []aged[Intent]
	for handle := range wrong {
		if age := p.timeSinceFirstSeen(idleID{intent: handle}); age >= intentDelay {
			slices.SortFunc(addrsInBlocks[handle], netip.Addr.Compare)
			due = append(due, aged[Intent]{Intent{handle, addrsInBlocks[handle]}, age})
		}
	}
	p.plan.Intents = limitToBatch(p, due, func(x, y Intent) int { return cmp.Compare(x.Handle, y.Handle) })
}

// isIntentOutdated reports whether an intent is still marked as releasing, is empty, or lists an address that its
// handle does not have. It is false if the intent lists an unreadable allocation, or if its handle belongs to no
// VM: such an intent is left alone (INV-2).
func (p *pass) isIntentOutdated(handle block.HandleID, intent datastore.Handle) bool {
	outdated := intent.Releasing || len(intent.Addrs) == 0
	for _, a := range intent.Addrs {
		s := p.unusualSlots[a]
		switch {
		case s == nil: // the address is not allocated, or belongs to an ordinary pod
			outdated = true
		case s.Unknown(), s.Handle == handle && !s.OfVM():
			return false
		case !vmipam.Listed(handle, *s):
			outdated = true
		}
	}
	return outdated
}

// markIntents marks the intent (IPAMHandle) of each VM in results as releasing, and returns the marked handles. It
// skips the results with an Err. If a mark fails, it sets Err of the handle's addresses, so that they stay allocated.
func (r Releaser) markIntents(ctx context.Context, results []ReleaseResult) (handles []block.HandleID, failed error) {
	markErrs := map[block.HandleID]error{}
	for i := range results {
		f := &results[i]
		if r.VMs == nil || f.Err != nil || !f.Slot.OfVM() {
			continue
		}
		h := f.Slot.Handle
		if _, done := markErrs[h]; !done {
			markErrs[h] = r.VMs.MarkReleasing(ctx, h)
			if markErrs[h] == nil {
				handles = append(handles, h)
			}
			failed = errors.Join(failed, markErrs[h])
		}
		f.Err = markErrs[h]
	}
	return handles, failed
}

// syncIntents makes the intents of the handles agree with the blocks again, and so removes the marks of
// markIntents. It is needed after a failed or skipped release too.
func (r Releaser) syncIntents(ctx context.Context, handles []block.HandleID) (failed error) {
	for _, h := range handles {
		failed = errors.Join(failed, r.VMs.SyncIntent(ctx, h))
	}
	return failed
}
