// SPDX-License-Identifier: Apache-2.0

package kv

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"sync"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// Within returns a DB inside an open transaction, so that several writes of a store become one.
func Within(tx Tx) DB { return &openTx{tx: tx} }

// openTx lets its callers take turns. The library writes several blocks at once, and a transaction is not safe for that.
type openTx struct {
	mu sync.Mutex
	tx Tx
}

func (d *openTx) View(ctx context.Context, fn func(Tx) error) error { return d.Update(ctx, fn) }

func (d *openTx) Update(_ context.Context, fn func(Tx) error) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return fn(d.tx)
}

func (d *openTx) Wait(ctx context.Context, _ uint64) error {
	<-ctx.Done()
	return ctx.Err()
}

// Batch calls write with the tables inside tx, for writing many pools and reservations. Activation
// and the labelling of blocks read every pool, so Batch runs them once at the end instead of after
// each write. The result is the same, but write must not rely on the status of a pool. After an
// error the caller must discard the transaction.
func Batch(tx Tx, o Options, write func(datastore.Store) error) error {
	e := newEngine(Within(tx), o)
	e.batches = batches{}
	if err := write(e.tablesOf("")); err != nil {
		return err
	}
	for _, space := range slices.Sorted(maps.Keys(e.batches)) {
		b := e.batches[space]
		superseding := b.replaced
		if b.hasRangeCopy { // Its pool may be in another space, and need not have changed.
			all, err := loadPools(tx)
			if err != nil {
				return err
			}
			superseding = append(superseding, all.pools...)
		}
		if err := deleteRangeCopies(tx, superseding); err != nil {
			return err
		}
		if err := e.finishBatch(inSpace(tx, space), b); err != nil {
			return err
		}
	}
	return nil
}

// finishBatch does the postponed work of the address space that tx shows.
func (e *engine) finishBatch(tx Tx, b *batch) error {
	if b.hasPoolChanges {
		// Of overlapping new pools, the one that was written first gets the range.
		if err := e.activatePoolsAgain(tx, b.rank); err != nil {
			return err
		}
		// The ranks are not stored, so a second decision without them settles the pools that got no range.
		if err := e.activatePoolsAgain(tx, nil); err != nil {
			return err
		}
	}
	if len(b.relabel) == 0 {
		return nil
	}
	return e.relabelBlocks(tx, overlapsAny(b.relabel), anyPool)
}

// batches has the postponed work of each address space.
type batches map[string]*batch

func (all batches) of(space string) *batch {
	if all[space] == nil {
		all[space] = &batch{rank: map[string]int{}}
	}
	return all[space]
}

// batch is the work that [Batch] postpones until the end.
type batch struct {
	hasPoolChanges bool
	hasRangeCopy   bool           // one was written
	replaced       []pool.Pool    // the changed and deleted pools, as they were
	rank           map[string]int // the new pools, numbered from 1 in the order of their creation
	relabel        []netip.Prefix // the ranges whose blocks may need other labels
}

func (b *batch) notePool(name string, isNew bool) {
	b.hasPoolChanges = true
	if isNew {
		b.rank[name] = len(b.rank) + 1
	}
}
