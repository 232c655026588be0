// SPDX-License-Identifier: Apache-2.0

package history

import (
	"cmp"
	"slices"
	"time"

	"github.com/allod/allod/cni/journal"
	"github.com/allod/allod/ipam/block"
)

// Tenure is a period in which one owner had an address. Its times are whole seconds.
type Tenure struct {
	journal.Holder `json:",inline"`
	// From is zero if it is not known.
	From time.Time `json:"from,omitzero"`
	// Until is zero if the owner still has the address, or if no record of its release was found.
	Until time.Time `json:"until,omitzero"`
	// Current is true if the owner still has the address.
	Current bool `json:"current,omitempty"`
	// Retained is true if the address was kept for the owner while no pod used it.
	Retained bool `json:"retained,omitempty"`
	// ReleasedBy is the operation that released the address, if a journal has it.
	ReleasedBy journal.Cause `json:"releasedBy,omitempty"`

	allocated time.Time // all tenures of one allocation have the same
}

func (t Tenure) hasKnownEnd() bool { return t.Current || !t.Until.IsZero() }

// covers reports whether the owner certainly had the address in the second that begins with at.
func (t Tenure) covers(at time.Time) bool {
	hasBegun := !t.From.IsZero() && !t.From.After(at)
	hasNotEnded := t.Current || !t.Until.Before(at)
	return t.Until.Equal(at) || (hasBegun && hasNotEnded)
}

// timeline has the tenures of one address, oldest first.
type timeline []Tenure

// newTimeline returns the tenures of the address in its address space.
func newTimeline(s Subject, journals map[string]journal.Extract) timeline {
	var entries []journal.Entry
	for _, j := range journals {
		for _, e := range j.Entries {
			if e.Addr == s.Addr && e.AddressSpace == s.AddressSpace {
				entries = append(entries, e)
			}
		}
	}
	// Since comes from the store's clock, so it orders allocations even if the clocks of the nodes differ.
	slices.SortStableFunc(entries, func(a, b journal.Entry) int { return cmp.Or(a.Since.Compare(b.Since), a.Time.Compare(b.Time)) })
	var line timeline
	for _, e := range entries {
		line = line.withEntry(e)
	}
	return line.withRecord(s.Record)
}

func toSecond(t time.Time) time.Time { return t.UTC().Truncate(time.Second) }

// lastIfOpen returns the last tenure if it has not ended, or else nil.
func (l timeline) lastIfOpen() *Tenure {
	if len(l) == 0 || l[len(l)-1].hasKnownEnd() {
		return nil
	}
	return &l[len(l)-1]
}

func (l timeline) withEntry(e journal.Entry) timeline {
	next := Tenure{Holder: e.Holder, From: toSecond(e.Time), Retained: e.Event == journal.Retained, allocated: e.Since}
	switch e.Event {
	case journal.Allocated:
		if !e.Since.IsZero() {
			next.From = toSecond(e.Since) // the time that the address's record shows too
		}
		return append(l, next)
	case journal.Released, journal.Reassigned, journal.Retained:
	default:
		return l
	}
	if open := l.lastIfOpen(); open == nil || !open.allocated.Equal(e.Since) {
		// The allocation is in no journal at hand, but the entry says when it was made.
		earlier := Tenure{Holder: e.Holder, From: toSecond(e.Since), allocated: e.Since}
		hadOnePod := e.Type.EndsWithSandbox() || e.Claim != ""
		if e.Event != journal.Released || !hadOnePod {
			earlier.Holder = withoutSandbox(e.Holder)
		}
		l = append(l, earlier)
	}
	ended := &l[len(l)-1]
	ended.Until = toSecond(e.Time)
	if e.Event == journal.Released {
		ended.ReleasedBy = e.Why
		return l
	}
	return append(l, next)
}

// withoutSandbox returns the part of h that holds for a whole allocation, although it has passed from pod to pod.
func withoutSandbox(h journal.Holder) journal.Holder {
	return journal.Holder{Type: h.Type, Owner: h.Owner, Namespace: h.Namespace, Network: h.Network, IfName: h.IfName, Claim: h.Claim}
}

// withRecord adds what the store knows: the current owner, or the last owner and the time of the release.
func (l timeline) withRecord(s block.Slot) timeline {
	if s.State == block.Free {
		return l
	}
	holder := journal.HolderOf(s)
	open := l.lastIfOpen()
	if s.State == block.Allocated {
		if open != nil && open.allocated.Equal(s.Since) {
			open.Current = true
			if open.PodUID != holder.PodUID { // It has passed to a pod on a node whose journal is not at hand.
				open.Holder, open.Retained = withoutSandbox(holder), false
			}
			return l
		}
		if s.Outlives() {
			holder = withoutSandbox(holder)
		}
		return append(l, Tenure{Holder: holder, From: toSecond(s.Since), Current: true})
	}
	if len(l) > 0 {
		last := &l[len(l)-1]
		isSameOwner := last.Owner == holder.Owner && (last.ContainerID == holder.ContainerID || !s.Type.EndsWithSandbox())
		if isSameOwner && open != nil {
			last.Until = toSecond(s.Released)
			return l
		}
		// A journal may be newer than the record, because it was read later.
		isInJournal := isSameOwner && last.Until.Sub(s.Released).Abs() < clockTolerance
		if isInJournal || last.From.After(s.Released) {
			return l
		}
	}
	return append(l, Tenure{Holder: holder, Until: toSecond(s.Released)})
}

// clockTolerance is the difference up to which a node's time and the store's time can belong to the same release.
const clockTolerance = time.Minute

// split returns the tenures that cover at, the last one before them, and the first one after them.
func (l timeline) split(at time.Time) (covering []Tenure, before, after *Tenure) {
	for i, t := range l {
		isEarlier := t.From.Before(at) || t.From.Equal(at)
		if t.From.IsZero() {
			isEarlier = !t.Current && t.Until.Before(at)
		}
		switch {
		case t.covers(at):
			covering = append(covering, t)
		case isEarlier:
			before = &l[i]
		case after == nil:
			after = &l[i]
		}
	}
	return covering, before, after
}
