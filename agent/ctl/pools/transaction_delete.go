// SPDX-License-Identifier: Apache-2.0

package pools

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/kv"
)

// DeleteInTransaction deletes objects in tx. The error names every refused object; the caller must then end the
// transaction without a write.
func DeleteInTransaction(ctx context.Context, tx kv.Tx, refs []store.Ref) error {
	return kv.Batch(tx, kv.Options{}, func(s datastore.Store) error { return deleteObjects(ctx, s, refs) })
}

func deleteObjects(ctx context.Context, s datastore.Store, refs []store.Ref) error {
	var errs []error
	for _, r := range refs {
		var err error
		switch r.Kind {
		case store.KindPool:
			err = deletePoolInTransaction(ctx, s, r.Name)
		case store.KindReservation:
			err = deleteKey(ctx, s.Reservations, r.Name)
		default:
			err = deleteKey(ctx, s.Config, r.Name)
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", r, err))
		}
	}
	return errors.Join(errs...)
}

// deletePoolInTransaction deletes an unused pool with its blocks and affinities.
func deletePoolInTransaction(ctx context.Context, s datastore.Store, name string) error {
	p, err := s.Pools.Get(ctx, name)
	if err != nil {
		return err
	}
	s = s.Spaces.Open(p.Value.Spec.AddressSpace)
	cfg, err := ipam.New(s, ipam.Options{}).Config(ctx)
	if err != nil {
		return err
	}
	blocks, affinities, err := listBlocksAndAffinities(ctx, s, p.Value)
	if err != nil {
		return err
	}
	var values []block.Block
	for _, e := range blocks {
		values = append(values, e.Value)
	}
	const isOnCluster = false
	if err := checkPoolUnused(p.Value, values, time.Now(), cfg.IPCooldown, isOnCluster); err != nil {
		return err
	}
	c := ipam.New(s, ipam.Options{SoleHost: true})
	const mustBeEmpty = true
	for _, e := range affinities {
		if err := c.ReleaseAffinity(ctx, e.Key, mustBeEmpty); err != nil {
			return err
		}
	}
	if blocks, _, err = listBlocksAndAffinities(ctx, s, p.Value); err != nil {
		return err
	}
	for _, e := range blocks { // these had no affinity
		if err := s.Blocks.Delete(ctx, e); err != nil {
			return err
		}
	}
	return deleteKey(ctx, s.Pools, name)
}
