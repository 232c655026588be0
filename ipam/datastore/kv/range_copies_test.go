// SPDX-License-Identifier: Apache-2.0

package kv_test

import (
	"errors"
	"net/netip"
	"testing"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/kv"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

func TestRangeCopiesAreDeleted(t *testing.T) {
	type write func(datastore.Store) error
	ctx, copyName := t.Context(), pool.RangeCopyName("lan")
	plain := pool.Spec{CIDR: cidr("10.0.0.0/24")}
	ranged, inSpace := plain, plain
	ranged.Ranges = []pool.AddressRange{{Addresses: []pool.Interval{"10.0.0.0/25"}}}
	inSpace.AddressSpace, inSpace.AssignmentMode = "blue", pool.Manual
	create := func(name string, spec pool.Spec) write {
		return func(s datastore.Store) error {
			_, err := s.Pools.Create(ctx, name, pool.Pool{Name: name, Spec: spec})
			return err
		}
	}
	editTo := func(spec pool.Spec) write {
		return func(s datastore.Store) error {
			e, errGet := s.Pools.Get(ctx, "lan")
			e.Value = e.Value.WithSpec(spec)
			_, err := s.Pools.Update(ctx, e)
			return errors.Join(errGet, err)
		}
	}
	deletePool := func(s datastore.Store) error {
		e, err := s.Pools.Get(ctx, "lan")
		return errors.Join(err, s.Pools.Delete(ctx, e))
	}
	restore := func(s datastore.Store) error {
		_, err := s.Reservations.Create(ctx, copyName, pool.Reservation{CIDRs: []netip.Prefix{cidr("10.0.0.128/25")}})
		return err
	}
	createOther := create("other", pool.Spec{CIDR: cidr("10.1.0.0/24")})
	for name, c := range map[string]struct {
		spec            pool.Spec
		single, inBatch []write
		stays           bool
	}{
		"another pool is created":        {spec: ranged, single: []write{restore, createOther}},
		"the ranges are removed":         {spec: ranged, single: []write{restore, editTo(plain)}},
		"the pool is deleted":            {spec: ranged, single: []write{restore, deletePool}},
		"a batch writes the copy":        {spec: ranged, inBatch: []write{restore}},
		"a batch writes that of a space": {spec: inSpace, inBatch: []write{restore}},
		"a batch removes the ranges":     {spec: ranged, inBatch: []write{editTo(plain), restore}},
		"the ranges are lost":            {spec: plain, inBatch: []write{restore, createOther}, stays: true},
		"lost ranges come back":          {spec: plain, single: []write{restore, editTo(ranged)}},
	} {
		db := memstore.New(memstore.Options{})
		writeAll := func(s datastore.Store, writes []write) (err error) {
			for _, w := range writes {
				err = errors.Join(err, w(s))
			}
			return err
		}
		errSingle := writeAll(db.Store(), append([]write{create("lan", c.spec)}, c.single...))
		errBatch := db.Update(ctx, func(tx kv.Tx) error {
			return kv.Batch(tx, kv.Options{}, func(s datastore.Store) error { return writeAll(s, c.inBatch) })
		})
		if err := errors.Join(errSingle, errBatch); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if _, err := db.Store().Reservations.Get(ctx, copyName); (err == nil) != c.stays {
			t.Errorf("%s: reading the copy gives %v; want it to stay: %t", name, err, c.stays)
		}
	}
}
