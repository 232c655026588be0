// SPDX-License-Identifier: Apache-2.0

package ctl

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

func deleteAll(ctx context.Context, s datastore.Store, refs []ref) error {
	var errs []error
	for _, r := range refs {
		var err error
		switch r.kind {
		case kindPool:
			err = deletePool(ctx, s, r.name)
		case kindReservation:
			err = deleteKey(ctx, s.Reservations, r.name)
		default:
			err = deleteKey(ctx, s.Config, r.name)
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", r, err))
		}
	}
	return errors.Join(errs...)
}

func deleteKey[V any](ctx context.Context, t datastore.Table[string, V], name string) error {
	e, err := t.Get(ctx, name)
	if err != nil && !replaceable(e, err) {
		return err
	}
	return t.Delete(ctx, e)
}

// deletePool deletes an unused pool with its blocks and claims.
func deletePool(ctx context.Context, s datastore.Store, name string) error {
	p, err := s.Pools.Get(ctx, name)
	if err != nil {
		return err
	}
	cfg, err := ipam.New(s, ipam.Options{}).Config(ctx)
	if err != nil {
		return err
	}
	blocks, claims, err := usersOf(ctx, s, p.Value)
	if err != nil {
		return err
	}
	var values []block.Block
	for _, e := range blocks {
		values = append(values, e.Value)
	}
	if err := poolUnused(p.Value, values, time.Now(), cfg.IPCooldown); err != nil {
		return err
	}
	c := ipam.New(s, ipam.Options{SoleHost: true})
	for _, e := range claims {
		if err := c.ReleaseAffinity(ctx, e.Key, true); err != nil {
			return err
		}
	}
	if blocks, _, err = usersOf(ctx, s, p.Value); err != nil {
		return err
	}
	for _, e := range blocks { // blocks without an owner
		if err := s.Blocks.Delete(ctx, e); err != nil {
			return err
		}
	}
	return deleteKey(ctx, s.Pools, name)
}

// poolUnused returns an error if any address in the blocks of a pool is allocated or cooling.
func poolUnused(p pool.Pool, blocks []block.Block, now time.Time, cooldown time.Duration) error {
	allocated, cooling, err := inUseOf(blocks, now, cooldown)
	if err == nil && allocated+cooling > 0 {
		first := "apply it with disabled: true, "
		if p.Spec.Disabled {
			first = "it is disabled already: "
		}
		return fmt.Errorf("%d of its addresses %s allocated and %d cooling (see \"allod-agent show --addresses\"): "+
			"%s%s, then delete it%s", allocated, are(allocated), cooling, first, untilUnused(p), keptByVMs(blocks)+keptByKeepers(blocks)+keptByServices(blocks))
	}
	return err
}

// inUseOf counts the allocated and the cooling addresses of blocks.
func inUseOf(blocks []block.Block, now time.Time, cooldown time.Duration) (allocated, cooling int, err error) {
	for _, b := range blocks {
		b, _ = b.Collect(now, cooldown)
		allocated, cooling = allocated+b.Counts().Allocated, cooling+b.Counts().Cooling
		if !b.Empty() && b.Counts().Allocated+b.Counts().Cooling == 0 {
			return 0, 0, fmt.Errorf("block %s has lines that cannot be read: see \"allod-agent check\"", b.CIDR)
		}
	}
	return allocated, cooling, nil
}
