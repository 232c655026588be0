// SPDX-License-Identifier: Apache-2.0

package reserve

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"k8s.io/client-go/util/retry"

	"github.com/allod/allod/internal/rules/withheld"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// Source returns the addresses of the cluster's nodes and Services.
type Source func(context.Context) ([]pool.Occupied, error)

// Sync makes the reservations list exactly the occupied addresses that lie in pools.
func Sync(ctx context.Context, s datastore.Store, occupied Source) error {
	// The pools are read after the reservations. Whoever activates a pool stores the pool before it reserves.
	// So Sync either knows that pool, or loses the compare-and-swap of the reservation.
	return updateReservations(ctx, s, func(stored []pool.Reservation) ([]pool.Reservation, error) {
		pools, err := s.Pools.List(ctx, datastore.Query{})
		if err != nil {
			return nil, fmt.Errorf("list IP pools: %w", err)
		}
		all, err := occupied(ctx)
		if err != nil {
			return nil, err
		}
		return Changes(stored, valuesOf(pools), all), nil
	})
}

// SyncServices writes the result of [ServiceChanges].
func SyncServices(ctx context.Context, s datastore.Store, pools []pool.Pool, addrs []netip.Addr) error {
	return updateReservations(ctx, s, func(stored []pool.Reservation) ([]pool.Reservation, error) {
		return ServiceChanges(stored, pools, addrs), nil
	})
}

// BeforeActivation returns s with one more step: no pool becomes allocatable before the occupied addresses
// in it are reserved. It adds nothing for a pool outside the default address space.
func BeforeActivation(s datastore.Store, occupied Source) datastore.Store {
	storeStatus := s.PoolStatus
	s.PoolStatus = func(ctx context.Context, e datastore.Entry[string, pool.Pool]) (datastore.Entry[string, pool.Pool], error) {
		if e.Value.Status.Allocatable && e.Value.Spec.AddressSpace == "" {
			if err := reserveInPool(ctx, s, e.Value, occupied); err != nil {
				return e, fmt.Errorf("exclude the addresses of nodes and Services: %w", err)
			}
		}
		return storeStatus(ctx, e)
	}
	return s
}

// reserveInPool reserves the occupied addresses in p, and removes no reservation.
func reserveInPool(ctx context.Context, s datastore.Store, p pool.Pool, occupied Source) error {
	all, err := occupied(ctx)
	if err != nil {
		return err
	}
	if len(wantedIn([]pool.Pool{p}, all)) == 0 {
		return nil
	}
	return updateReservations(ctx, s, func(stored []pool.Reservation) ([]pool.Reservation, error) {
		w := wantedIn([]pool.Pool{p}, all)
		w.addStored(stored)
		return w.findChanges(stored), nil
	})
}

// updateReservations reads the reservations and writes the changes that plan returns. It begins again after a conflict.
func updateReservations(ctx context.Context, s datastore.Store, plan func(stored []pool.Reservation) ([]pool.Reservation, error)) error {
	isConflict := func(err error) bool {
		return errors.Is(err, datastore.ErrConflict) || errors.Is(err, datastore.ErrExists) || errors.Is(err, datastore.ErrNotFound)
	}
	return retry.OnError(retry.DefaultRetry, isConflict, func() error {
		entries, err := s.Reservations.List(ctx, datastore.Query{})
		if err != nil {
			return fmt.Errorf("list IP reservations: %w", err)
		}
		changes, err := plan(valuesOf(entries))
		if err != nil {
			return err
		}
		for _, r := range changes {
			if err := writeReservation(ctx, s.Reservations, entries, r); err != nil {
				return err
			}
		}
		return nil
	})
}

// writeReservation creates r if it is not stored, deletes it if it has no CIDRs, and otherwise updates it.
func writeReservation(ctx context.Context, t datastore.Table[string, pool.Reservation], stored []datastore.Entry[string, pool.Reservation], r pool.Reservation) (err error) {
	i := slices.IndexFunc(stored, func(e datastore.Entry[string, pool.Reservation]) bool { return e.Key == r.Name })
	switch {
	case i < 0:
		_, err = t.Create(ctx, r.Name, r)
	case len(r.CIDRs) == 0:
		err = t.Delete(ctx, stored[i])
	default:
		stored[i].Value = r
		_, err = t.Update(ctx, stored[i])
	}
	return err
}

func valuesOf[V any](entries []datastore.Entry[string, V]) (all []V) {
	for _, e := range entries {
		all = append(all, e.Value)
	}
	return all
}

// SyncWithheld makes the reservation of the withheld addresses of s list exactly addrs. It makes no call if the
// watched reservations do that already.
func SyncWithheld(ctx context.Context, s datastore.Store, watched []pool.Reservation, addrs []netip.Addr) error {
	var cidrs []netip.Prefix
	for _, a := range addrs {
		cidrs = append(cidrs, netip.PrefixFrom(a, a.BitLen()))
	}
	name := withheld.ReservationName(s.Spaces.Name)
	if len(fillParts(name, cidrs, partsOf(name, watched))) == 0 {
		return nil
	}
	return updateReservations(ctx, s, func(stored []pool.Reservation) ([]pool.Reservation, error) {
		changed := fillParts(name, cidrs, partsOf(name, stored))
		for i := range changed {
			changed[i].AddressSpace = s.Spaces.Name
		}
		return changed, nil
	})
}
