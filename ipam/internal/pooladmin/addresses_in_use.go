// SPDX-License-Identifier: Apache-2.0

package pooladmin

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"reflect"
	"slices"

	"github.com/allod/allod/internal/rules/activation"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/internal/booking"
	"github.com/allod/allod/ipam/internal/failure"
	"github.com/allod/allod/ipam/internal/records"
	"github.com/allod/allod/ipam/pool"
)

// recordBeforeActivation records the addresses that are already in use in the pools which the status writes
// in grants are about to activate. A node agent sees only its own pods and may be down, so no node may
// allocate from such a pool before that. The parts of a split pool are skipped, because they inherit its
// records. A renamed pool is not, because the old one may have been deleted long ago. Of a widened pool only the new part counts. A new gateway counts as an activation, because the pod that
// has the former one has no record. So do new ranges of a pool for Services, outside whose ranges pods have none. The
// result maps the name of each pool that failed to its error.
func (c Admin) recordBeforeActivation(ctx context.Context, r *activationState, grants []statusWrite) map[string]error {
	var pools []pool.Pool
	var serving []netip.Prefix // the old parts of widened pools
	for _, w := range grants {
		p := r.entries[w.index].Value
		isSuccessor := slices.ContainsFunc(r.entries, func(e poolEntry) bool { return p.SuccessorOf(e.Value) })
		isWidened := w.want.Spec.CIDR.Bits() < p.Spec.CIDR.Bits()
		hasNewGateway := w.want.Spec.Gateway != p.Spec.Gateway
		opensUnrecorded := hasNewGateway || (!p.Spec.Allows(pool.UseWorkload) && !reflect.DeepEqual(p.Spec.Ranges, w.want.Spec.Ranges))
		if isWidened && p.Status.Allocatable && !opensUnrecorded {
			serving = append(serving, p.Spec.CIDR)
		}
		if isWidened || opensUnrecorded || (!p.Status.Allocatable && !isSuccessor) {
			p.Spec = w.want.Spec // generation and status stay those that the store has
			pools = append(pools, p)
		}
	}
	if c.InUse == nil || len(pools) == 0 {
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
		if err != nil && !errors.Is(err, failure.ErrAddressInUse) {
			poolIndex := slices.IndexFunc(pools, func(p pool.Pool) bool { return p.Spec.CIDR.Contains(bookings[i].Addr) })
			failed[pools[poolIndex].Name] = err
		}
	}
	return failed
}

// recordInPools asks Admin.InUse for the addresses in use in pools, and records those that could otherwise
// be given to a new pod. It leaves out the ranges in except. blocks has the existing blocks of the pools. It
// returns the bookings that it tried, and one error for each.
func (c Admin) recordInPools(
	ctx context.Context, pools []pool.Pool, except []netip.Prefix, blocks activation.Blocks,
) ([]booking.Booking, []error, error) {
	reported, err := c.InUse(ctx, pools)
	if err != nil {
		return nil, nil, err
	}
	ofPools := records.View{Pools: pools}
	var bookings []booking.Booking
	for used := range reported {
		_, cidr, err := ofPools.BlockOf(used.Addr)
		if err != nil || slices.ContainsFunc(except, cidr.Overlaps) {
			continue
		}
		if b := blocks[cidr]; b.IsClosed || slices.Contains(b.InUse, used.Addr) {
			continue
		}
		bookings = append(bookings, used)
	}
	if len(bookings) == 0 {
		return nil, nil, nil
	}
	lost, err := c.listLostBlocks(ctx, &ofPools, blocks)
	if err != nil {
		return nil, nil, err
	}
	v, err := c.Store.ReadView(ctx, datastore.Query{})
	if err != nil {
		return nil, nil, err
	}
	bookings = slices.DeleteFunc(bookings, func(b booking.Booking) bool {
		p, cidr, _ := ofPools.BlockOf(b.Addr)
		// Another caller may have activated the pool. The report may then be of an address that was given and released since.
		isUnchanged := slices.ContainsFunc(v.Pools, func(now pool.Pool) bool {
			return now.UID == p.UID && now.Generation == p.Generation && now.Status == p.Status
		})
		return !isUnchanged || (b.IsUncertain && lost[cidr])
	})
	return bookings, booking.BookReported(ctx, c.Homes, v.Granted(pools), bookings), nil
}

// listLostBlocks returns the blocks of the pools that are missing or have no home, although a node has a confirmed
// affinity. A record would open such a block, and only that node knows all its addresses in use. blocks may be late.
func (c Admin) listLostBlocks(ctx context.Context, ofPools *records.View, blocks activation.Blocks) (map[netip.Prefix]bool, error) {
	affinities, err := c.Store.Affinities.List(ctx, datastore.Query{})
	if err != nil {
		return nil, fmt.Errorf("list affinities: %w", err)
	}
	lost := map[netip.Prefix]bool{}
	for _, a := range affinities {
		cidr := a.Key.CIDR
		_, isInPools := ofPools.PoolOf("", cidr)
		if !isInPools || a.Key.Owner.Type != block.HostAffinity || a.Value.State != datastore.Confirmed || !blocks[cidr].Home.IsZero() {
			continue
		}
		e, err := c.Store.Blocks.Get(ctx, cidr)
		if err != nil && !errors.Is(err, datastore.ErrNotFound) {
			return nil, fmt.Errorf("read block %s: %w", cidr, err)
		}
		lost[cidr] = e.Value.Affinity.IsZero()
	}
	return lost, nil
}
