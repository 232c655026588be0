// SPDX-License-Identifier: Apache-2.0

package ctl

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/cni/direct"
	"github.com/allod/allod/cni/plugin"
	"github.com/allod/allod/gc/snapshot"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/datastore/boltstore"
	"github.com/allod/allod/ipam/datastore/kv"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// bolt is the embedded store.
type bolt struct {
	path string
	// isMigrating: a migration records the addresses of containers itself, with their real owners.
	isMigrating bool
}

// String implements store.
func (b bolt) String() string { return config.Bolt + " " + b.path }

func (b bolt) db() kv.DB { return boltstore.New(b.path, boltstore.Options{}) }

// guarded returns the store for writing.
func (b bolt) guarded() *direct.GuardedDB { return direct.Guard(b.path, plugin.DefaultLockFile) }

// snapshot implements store. It reads everything in one transaction.
func (b bolt) snapshot(ctx context.Context, _ *progress) (Snapshot, error) {
	var s Snapshot
	err := b.db().View(ctx, func(tx kv.Tx) error {
		s = Snapshot{snapshot.Read(tx)}
		return ctx.Err()
	})
	s.At, s.Embedded = time.Now(), true
	return s, err
}

// apply implements store. It creates the file if it does not exist, and writes all objects in one
// transaction.
func (b bolt) apply(ctx context.Context, objects []v1alpha1.Object, p *progress) ([]applied, error) {
	err := boltstore.Create(ctx, b.path)
	switch {
	case err == nil:
		p.say("created the datastore %s", b.path)
	case !errors.Is(err, boltstore.ErrExists):
		return nil, err
	}
	var done []applied
	var refused error
	err = b.changePools(ctx, p, func(tx kv.Tx) error {
		done, refused = applyAll(ctx, tx, objects)
		return refused
	})
	switch {
	case refused != nil:
		return nil, nothingChanged(refused)
	case err != nil:
		return nil, fmt.Errorf("%w (to apply the same manifests again is safe)", err)
	}
	return done, nil
}

// remove implements store. It deletes all objects in one transaction.
func (b bolt) remove(ctx context.Context, refs []ref, _ removeOptions, p *progress) ([]ref, error) {
	var refused error
	err := b.changePools(ctx, p, func(tx kv.Tx) error {
		refused = deleteAll(ctx, kv.New(kv.Within(tx), kv.Options{}), refs)
		return refused
	})
	switch {
	case refused != nil:
		return nil, nothingChanged(refused)
	case err != nil:
		return nil, err
	}
	return refs, nil
}

// errRehearsed ends the transaction of a rehearsal, so that the store does not write it.
var errRehearsed = errors.New("this was only a rehearsal")

// change implements store. It runs fn in one transaction.
func (b bolt) change(ctx context.Context, rehearse bool, fn func(context.Context, *ipam.Client) error) error {
	return b.transaction(ctx, rehearse, func(tx kv.Tx) error {
		return fn(ctx, ipam.New(kv.New(kv.Within(tx), kv.Options{}), ipam.Options{SoleHost: true}))
	})
}

// transaction runs fn while nobody else reads or writes the store. With rehearse the store writes
// nothing.
func (b bolt) transaction(ctx context.Context, rehearse bool, fn func(kv.Tx) error) error {
	err := b.guarded().Update(ctx, func(tx kv.Tx) error {
		err := fn(tx)
		if err == nil && rehearse {
			err = errRehearsed
		}
		return err
	})
	if errors.Is(err, errRehearsed) {
		return nil
	}
	return err
}
