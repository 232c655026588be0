// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"net/netip"
	"slices"

	"github.com/allod/allod/internal/admission"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// InUseFunc returns the addresses of the pools that are in use, as their users report them. The
// Owner of each Booking has a Node. The sequence does no I/O.
type InUseFunc func(ctx context.Context, pools []pool.Pool) (iter.Seq[Booking], error)

// RecordInUse is [Client.Book] for the reported addresses of many hosts. A missing block is created for
// the host that has its affinity, or else for the host with the most bookings in it. A report can be
// late, so an address stays free if it is cooling down after the same owner has released it.
func (c *Client) RecordInUse(ctx context.Context, bookings []Booking) []error {
	v, err := c.readView(ctx, datastore.Query{})
	if err != nil {
		return slices.Repeat([]error{err}, len(bookings))
	}
	return c.recordInUse(ctx, v, bookings)
}

// recordInUse is RecordInUse with the pools of v. It books each block on behalf of the host that chooseHome
// picks, and returns one error for each booking.
func (c *Client) recordInUse(ctx context.Context, v *view, bookings []Booking) []error {
	affinities, err := c.store.Affinities.List(ctx, datastore.Query{})
	if err != nil {
		return slices.Repeat([]error{fmt.Errorf("list affinities: %w", err)}, len(bookings))
	}
	indexesByBlock, errs := c.groupBookings(ctx, v, bookings)
	for _, cidr := range slices.SortedFunc(maps.Keys(indexesByBlock), netip.Prefix.Compare) {
		home := chooseHome(cidr, affinities, bookings, indexesByBlock[cidr])
		a := &assigner{client: c, allAffinities: affinities, hasAllAffinities: true}
		a.req = AssignRequest{AutoAssignRequest: AutoAssignRequest{Host: pool.Node{Name: home.Name}}, Home: home, inUse: true}
		a.setView(v)
		if a.host, err = c.readHostView(ctx, home, hostBlocksOnly); err != nil {
			failBlock(errs, indexesByBlock[cidr], cidr, err)
			continue
		}
		if _, err := a.bookInBlock(ctx, cidr, bookings, indexesByBlock[cidr], unlessReleased, errs); err != nil {
			failBlock(errs, indexesByBlock[cidr], cidr, err)
		}
	}
	return errs
}

// unlessReleased is the rule for a report, which can be late. It skips an address that is cooling down after the
// booking's owner has released it.
func unlessReleased(b Booking, s block.Slot) action {
	if s.State == block.Cooling && s.Active.PodUID == b.Owner.PodUID && s.Active.Node == b.Owner.Node {
		return skip
	}
	return asBooked(b, s)
}

// chooseHome returns the host that gets the block cidr if it is missing: the host with the newest confirmed
// affinity, or else the one with the most bookings. indexes selects the bookings in this block.
func chooseHome(cidr netip.Prefix, affinities []affinityEntry, bookings []Booking, indexes []int) block.Affinity {
	var newest affinityEntry
	for _, e := range affinities {
		routed := e.Key.CIDR == cidr && e.Key.Owner.Type == block.HostAffinity && e.Value.State == datastore.Confirmed
		if routed && e.Value.BlockSeq >= newest.Value.BlockSeq {
			newest = e
		}
	}
	if !newest.Key.Owner.IsZero() {
		return newest.Key.Owner
	}
	count := map[string]int{}
	busiest := ""
	for _, i := range indexes {
		node := bookings[i].Owner.Node
		count[node]++
		if count[node] > count[busiest] {
			busiest = node
		}
	}
	return block.Host(busiest)
}

// recordBeforeActivation records the addresses that are already in use in the pools which the status writes
// in grants are about to activate. A node agent sees only its own pods and may be down, so no node may
// allocate from such a pool before that. The parts of a split pool are skipped, because they inherit its
// records. Of a widened pool only the new part counts. The result maps the name of each pool that failed to its error.
func (c *Client) recordBeforeActivation(ctx context.Context, r *admissionState, grants []statusWrite) map[string]error {
	var pools []pool.Pool
	var serving []netip.Prefix // the old parts of widened pools
	for _, w := range grants {
		p := r.entries[w.index].Value
		isSuccessor := slices.ContainsFunc(r.entries, func(e poolEntry) bool { return p.SuccessorOf(e.Value) })
		isWidened := w.want.Spec.CIDR.Bits() < p.Spec.CIDR.Bits()
		if isWidened && p.Status.Allocatable {
			serving = append(serving, p.Spec.CIDR)
		}
		if isWidened || (!p.Status.Allocatable && !isSuccessor) {
			p.Spec = w.want.Spec // generation and status stay those that the store has
			pools = append(pools, p)
		}
	}
	if c.inUse == nil || len(pools) == 0 {
		return nil
	}
	failed := map[string]error{}
	bookings, errs, err := c.recordInPools(ctx, pools, serving, r.blocks)
	if err != nil {
		for _, p := range pools {
			failed[p.Name] = err
		}
	}
	for i, err := range errs {
		// An address that is recorded for another owner is just as safe from new pods.
		if err != nil && !errors.Is(err, ErrAddressInUse) {
			poolIndex := slices.IndexFunc(pools, func(p pool.Pool) bool { return p.Spec.CIDR.Contains(bookings[i].Addr) })
			failed[pools[poolIndex].Name] = err
		}
	}
	return failed
}

// recordInPools asks Options.InUse for the addresses in use in pools, and records those that could otherwise
// be given to a new pod. It leaves out the ranges in except. blocks has the existing blocks of the pools. It
// returns the bookings that it tried, and one error for each.
func (c *Client) recordInPools(
	ctx context.Context, pools []pool.Pool, except []netip.Prefix, blocks admission.Blocks,
) ([]Booking, []error, error) {
	reported, err := c.inUse(ctx, pools)
	if err != nil {
		return nil, nil, err
	}
	ofPools := view{pools: pools}
	var bookings []Booking
	for booking := range reported {
		_, cidr, err := ofPools.blockOf(booking.Addr)
		if err != nil || slices.ContainsFunc(except, cidr.Overlaps) {
			continue
		}
		if b := blocks[cidr]; b.IsClosed || slices.Contains(b.InUse, booking.Addr) {
			continue
		}
		bookings = append(bookings, booking)
	}
	if len(bookings) == 0 {
		return nil, nil, nil
	}
	v, err := c.readView(ctx, datastore.Query{})
	if err != nil {
		return nil, nil, err
	}
	v.pools, v.granted = pools, true
	return bookings, c.recordInUse(ctx, v, bookings), nil
}
