// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"maps"
	"net/netip"
	"slices"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
)

// Step has the writes for one owner, in the order of the fields. After a write has failed, the later ones
// must not be made.
type Step struct {
	// Handle names the owner. It is the same in the next plan.
	Handle block.HandleID
	// Intent, unless nil, has the new value with the revision that was read. An intent without addresses
	// is to be deleted.
	Intent   *Intent
	Bookings []ipam.Booking
	Statuses []Status
	// Releases are addresses that no Service showed when the Services were read.
	Releases []ipam.Allocation
}

// MovedWithoutBooking returns the addresses in the old and new statuses of the Services whose addresses change,
// except for those that the step books.
func (s Step) MovedWithoutBooking() (addrs []netip.Addr) {
	for _, status := range s.Statuses {
		if status.Moves() {
			addrs = sortedUnion(addrs, status.Addrs, status.Service.Shown)
		}
	}
	return slices.DeleteFunc(addrs, func(a netip.Addr) bool {
		return slices.ContainsFunc(s.Bookings, func(b ipam.Booking) bool { return b.Addr == a })
	})
}

// stepOf returns the writes for one owner: bookings for the addresses that it needs, the statuses of its members,
// releases of the addresses that it no longer needs, and its intent, which lists all these addresses.
func (d *decision) stepOf(o *owner, statuses []Status) Step {
	step := Step{Handle: o.handle, Statuses: withoutUpToDate(statuses...)}
	changesShown := slices.ContainsFunc(step.Statuses, Status.Moves)

	needed := sortedUnion(slices.Collect(maps.Values(o.current)), slices.Collect(maps.Values(o.chosen)))
	for _, a := range needed {
		booking := ipam.Booking{Addr: a, Handle: o.handle, Type: block.LoadBalancer, Owner: o.Owner}
		switch slot := d.slots[a]; {
		case slot.State != block.Allocated:
			endsCooldown := slot.State == block.Cooling && d.predecessorAt(o, a) != ""
			booking.New = !o.isShowing(a) && !endsCooldown
		case slot.Unknown(): // an unreadable record is left alone
			continue
		case slot.Handle != o.handle: // o takes the address over
			booking.Replaces = slot.Seq
		case changesShown && !o.isShowing(a):
			// Another leader may be about to release this address, because nobody shows it. Booking it
			// again renews its sequence number, so that such a release does nothing.
			booking.Replaces = slot.Seq
		default: // the address is recorded for o already
			continue
		}
		step.Bookings = append(step.Bookings, booking)
	}

	held := d.byHandle[o.handle]
	for _, a := range held {
		if d.assignedTo[a] == nil && d.shownBy[a] == nil {
			step.Releases = append(step.Releases, d.allocationOf(a))
		}
	}
	if len(step.Releases) > 0 {
		d.addFences(&step)
	}

	next := datastore.Handle{Addrs: sortedUnion(needed, held)}
	next.Releasing = len(step.Releases) > 0 && len(step.Releases) == len(next.Addrs) // every listed address is released
	intent, exists := d.intents[o.handle]
	differs := !slices.Equal(next.Addrs, intent.Value.Addrs) || next.Releasing != intent.Value.Releasing
	mustBeDeleted := exists && len(next.Addrs) == 0
	if differs || mustBeDeleted {
		intent.Key, intent.Value = o.handle, next
		step.Intent = &intent
	}
	return step
}

// addFences makes sure that a step writes the status of each Service that may belong to its owner before it
// releases an address. Another leader may have booked that address, and its write of the status may still be
// on its way. Our write changes the Service's resource version, so the delayed write fails and the Service
// never shows a released address (INV-7, TestReleaseFencesAStatus).
func (d *decision) addFences(step *Step) {
	for _, s := range d.candidates[step.Handle] {
		switch {
		case slices.ContainsFunc(step.Statuses, func(written Status) bool { return written.Service == s }):
			// The step writes this status anyway.
		case s.Condition.Reason == "": // another step writes its first condition; the next pass releases
			step.Releases = nil
		default:
			step.Statuses = append(step.Statuses, Status{Service: s, Addrs: s.Shown, Condition: s.Condition, Fence: true})
		}
	}
}

// allocationOf returns the allocation of a with its identity (INV-8).
func (d *decision) allocationOf(a netip.Addr) ipam.Allocation {
	h := ipam.Allocation{Addr: a, Attributes: ipam.Attributes{Slot: d.slots[a]}}
	if e := d.blockOf(a); e != nil {
		h.Block, h.BlockUID = e.Key, e.UID
	}
	return h
}

// urgentFirst drops the empty steps, and puts the steps that change an address before the others.
func urgentFirst(steps []Step) []Step {
	var urgent, later []Step
	for _, s := range steps {
		switch {
		case len(s.Bookings)+len(s.Releases) > 0, slices.ContainsFunc(s.Statuses, Status.Moves):
			urgent = append(urgent, s)
		case s.Intent != nil, len(s.Statuses) > 0:
			later = append(later, s)
		}
	}
	return append(urgent, later...)
}
