// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"context"
	"fmt"
	"time"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam/datastore"
)

// Once repairs a store in one call, as the running collector does over time. It reads everything,
// scans twice, and carries out the second Plan. Between the scans it calls wait, which must let the
// given time pass on r.Clock. After this time no earlier request is still at work.
func (r *Runner) Once(ctx context.Context, wait func(time.Duration)) error {
	s := NewState()
	for _, read := range []func() error{
		func() error { return readAll(ctx, r.Store.Config, s.ApplyConfig) },
		func() error { return readAll(ctx, r.Store.Pools, s.ApplyPool) },
		func() error { return readAll(ctx, r.Store.Reservations, s.ApplyReservation) },
		func() error { return readAll(ctx, r.Store.Affinities, s.ApplyAffinity) },
		func() error { return readAll(ctx, r.Store.Blocks, s.ApplyBlock) },
	} {
		if err := read(); err != nil {
			return err
		}
	}
	r.reportFailure(ctx, opIntent, readAll(ctx, r.Store.Handles, s.ApplyHandle))
	first, _ := s.Scan(r.Owners, r.Clock.Now())
	longest := longestRequest
	for _, row := range owner.Table {
		longest = max(longest, first.Policy.GraceOf(row.Type))
	}
	wait(longest + time.Second)
	plan, _ := s.Scan(r.Owners, r.Clock.Now())
	r.carryOut(ctx, plan)
	return nil
}

// readAll applies all objects of a table, as a new watch does.
func readAll[K comparable, V any](ctx context.Context, t datastore.Table[K, V], apply func(datastore.Change[K, V])) error {
	list, err := t.List(ctx, datastore.Query{Strict: true})
	if err != nil {
		return fmt.Errorf("read the store: %w", err)
	}
	apply(datastore.Change[K, V]{}) // the zero Change says that a watch starts
	for _, e := range list {
		apply(datastore.Change[K, V]{Kind: datastore.Put, Entry: e})
	}
	apply(datastore.Change[K, V]{Kind: datastore.Synced})
	return nil
}
