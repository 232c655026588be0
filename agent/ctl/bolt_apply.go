// SPDX-License-Identifier: Apache-2.0

package ctl

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/kv"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// applyAll writes the objects in tx. The error names every refused object; the caller must then
// end the transaction without a write.
func applyAll(ctx context.Context, tx kv.Tx, objects []v1alpha1.Object) ([]applied, error) {
	done := make([]applied, 0, len(objects))
	was := map[string]pool.Pool{} // the pools before the change
	err := kv.Batch(tx, kv.Options{}, func(store datastore.Store) error {
		var errs []error
		for _, o := range objects {
			r := refOf(o)
			verb, err := applyOne(ctx, store, o, was)
			if err != nil {
				errs = append(errs, prefixed(r.String(), err))
				continue
			}
			done = append(done, applied{ref: r, verb: verb})
		}
		if len(errs) > 0 {
			return errors.Join(errs...)
		}
		return forgetUnusedNetworks(ctx, store, was)
	})
	if err != nil {
		return done, err
	}
	entries, err := kv.New(kv.Within(tx), kv.Options{}).Pools.List(ctx, datastore.Query{})
	if err != nil {
		return done, err
	}
	pools := make([]pool.Pool, len(entries))
	for i, e := range entries {
		pools[i] = e.Value
	}
	warnSelectors(done, pools)
	warnPools(done, pools)
	noteGateways(done, was, pools)
	return done, resizeRefusals(pools, was)
}

// applyOne writes o. If o changes a pool, applyOne adds the old pool to was.
func applyOne(ctx context.Context, s datastore.Store, o v1alpha1.Object, was map[string]pool.Pool) (string, error) {
	switch o := o.(type) {
	case *v1alpha1.IPPool:
		p, err := o.Pool()
		if err != nil {
			return "", err
		}
		return put(ctx, s.Pools, p.Name, func(old pool.Pool, exists bool) (pool.Pool, error) {
			n := old
			n.Name, n.Spec = p.Name, p.Spec
			if !exists {
				return n, nil
			}
			was[n.Name] = old
			return n, n.ValidateChange(old)
		})
	case *v1alpha1.IPReservation:
		r, err := o.Reservation()
		if err != nil {
			return "", err
		}
		return put(ctx, s.Reservations, r.Name, replace(r))
	case *v1alpha1.IPAMConfiguration:
		c, err := o.Config()
		if err != nil {
			return "", err
		}
		return put(ctx, s.Config, datastore.DefaultConfig, replace(c))
	}
	return "", fmt.Errorf("kind %T cannot be applied", o)
}

// forgetUnusedNetworks removes from NamedBy of the pools each network without an address in the pool.
// Such a network was deleted, or names another pool now. It must not keep other networks out for ever.
func forgetUnusedNetworks(ctx context.Context, s datastore.Store, pools map[string]pool.Pool) error {
	isNamed := func(p pool.Pool) bool { return len(p.NamedBy) > 0 }
	if !slices.ContainsFunc(slices.Collect(maps.Values(pools)), isNamed) {
		return nil
	}
	blocks, err := s.Blocks.List(ctx, datastore.Query{Strict: true})
	if err != nil {
		return err
	}
	type use struct{ pool, network string }
	isUsed := map[use]bool{}
	for _, e := range blocks {
		for _, slot := range e.Value.All() {
			if slot.State == block.Allocated {
				isUsed[use{e.Value.Pool, slot.Active.Network}] = true
			}
		}
	}
	for name, p := range pools {
		if !isNamed(p) {
			continue
		}
		_, err := put(ctx, s.Pools, name, func(p pool.Pool, _ bool) (pool.Pool, error) {
			p.NamedBy = slices.DeleteFunc(slices.Clone(p.NamedBy), func(network string) bool { return !isUsed[use{name, network}] })
			return p, nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func replace[V any](v V) func(V, bool) (V, error) {
	return func(V, bool) (V, error) { return v, nil }
}

// put creates or updates one object. next returns the new value for the old one.
func put[V any](ctx context.Context, t datastore.Table[string, V], key string, next func(old V, exists bool) (V, error)) (string, error) {
	e, err := t.Get(ctx, key)
	exists, blind := err == nil, replaceable(e, err)
	if err != nil && !blind && !errors.Is(err, datastore.ErrNotFound) {
		return "", err
	}
	v, err := next(e.Value, exists)
	if err != nil {
		return "", err
	}
	verb := configured
	switch {
	case blind:
		verb = replaced
	case !exists:
		_, err = t.Create(ctx, key, v)
		return created, err
	case reflect.DeepEqual(v, e.Value):
		return unchanged, nil
	}
	e.Value = v
	_, err = t.Update(ctx, e)
	return verb, err
}

// replaceable reports whether e is an unreadable object that can still be replaced or deleted. Get
// has returned e and err.
func replaceable[V any](e datastore.Entry[string, V], err error) bool {
	_, unreadable := errors.AsType[*datastore.UnreadableError](err)
	return unreadable && e.Rev != ""
}
