// SPDX-License-Identifier: Apache-2.0

package booking

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/internal/home"
	"github.com/allod/allod/ipam/internal/records"
)

// BookReported is Book for the reported addresses of many hosts, with the pools of v. It books each block on behalf of
// the host that chooseHome picks.
func BookReported(ctx context.Context, homes home.Homes, v *records.View, bookings []Booking) []error {
	affinities, err := homes.Store.Affinities.List(ctx, datastore.Query{})
	if err != nil {
		return slices.Repeat([]error{fmt.Errorf("list affinities: %w", err)}, len(bookings))
	}
	return bookByBlock(ctx, homes.Store.NewBlockFinder(v), bookings, unlessJustReleased(homes.Store.Clock.Now()), func(b batch) (*home.Home, error) {
		h := homes.Open(b.chooseHome(affinities), home.Terms{}, v)
		h.RememberAllAffinities(affinities)
		return h, h.Reread(ctx, records.FromStore, records.FromStore)
	})
}

// reportDelay is the time for which an owner may go on reporting an address that it has released. A release before that may
// come from a backup, and the owner may have the address again.
const reportDelay = time.Minute

// unlessJustReleased returns the Rule for a report, which can be late. It skips an address that is cooling down because
// the booking's owner has released it within reportDelay.
func unlessJustReleased(now time.Time) Rule {
	return func(b Booking, s block.Slot) Action {
		isSameOwner := s.Active.PodUID == b.Owner.PodUID && s.Active.Node == b.Owner.Node
		if s.State == block.Cooling && isSameOwner && now.Sub(s.Released) < reportDelay {
			return Skip
		}
		return asBooked(b, s)
	}
}

// chooseHome returns the host that gets the block if it is missing: the host with the newest confirmed
// affinity, or else the one with the most bookings.
func (b batch) chooseHome(affinities []records.AffinityEntry) block.Affinity {
	var newest records.AffinityEntry
	for _, e := range affinities {
		routed := e.Key.CIDR == b.cidr && e.Key.Owner.Type == block.HostAffinity && e.Value.State == datastore.Confirmed
		if routed && e.Value.BlockSeq >= newest.Value.BlockSeq {
			newest = e
		}
	}
	if !newest.Key.Owner.IsZero() {
		return newest.Key.Owner
	}
	count := map[string]int{}
	busiest := ""
	for _, e := range b.entries {
		node := e.Owner.Node
		count[node]++
		if count[node] > count[busiest] {
			busiest = node
		}
	}
	return block.Host(busiest)
}
