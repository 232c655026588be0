// SPDX-License-Identifier: Apache-2.0

package kv_test

import (
	"errors"
	"fmt"
	"iter"
	"net/netip"
	"reflect"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	clocktesting "k8s.io/utils/clock/testing"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/kv"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

// A batch leaves the same statuses and labels as single writes.
func TestBatchEqualsSingleWrites(t *testing.T) {
	write := func(s datastore.Store) error {
		for _, p := range []pool.Pool{
			{Name: "z-first", Spec: pool.Spec{CIDR: cidr("10.1.0.0/24")}},
			{Name: "a-second", Spec: pool.Spec{CIDR: cidr("10.1.0.0/16")}},
			{Name: "z-disabled", Spec: pool.Spec{CIDR: cidr("10.2.0.0/24"), Disabled: true}},
			{Name: "a-enabled", Spec: pool.Spec{CIDR: cidr("10.2.0.0/16")}},
			{Name: "other-size", Spec: pool.Spec{CIDR: cidr("10.3.0.0/24"), BlockSize: 28}},
			{Name: "v4", Spec: pool.Spec{CIDR: cidr("10.0.0.0/24"), BlockSize: 30}},
		} {
			if _, err := s.Pools.Create(t.Context(), p.Name, p); err != nil {
				return err
			}
		}
		_, err := s.Reservations.Create(t.Context(), "r", pool.Reservation{CIDRs: []netip.Prefix{cidr("10.0.0.0/30")}})
		return err
	}
	o := kv.Options{Clock: clocktesting.NewFakePassiveClock(time.Unix(1_800_000_000, 0))}
	outcome := func(run func(kv.Tx) error) map[string]any {
		db := memstore.New(memstore.Options{})
		s := db.Store()
		for _, c := range []string{"10.0.0.0/30", "10.3.0.0/30"} {
			if _, err := s.Blocks.Create(t.Context(), cidr(c), emptyBlock(t, c)); err != nil {
				t.Fatal(err)
			}
		}
		if err := db.Update(t.Context(), run); err != nil {
			t.Fatal(err)
		}
		pools, err := s.Pools.List(t.Context(), datastore.Query{})
		if err != nil {
			t.Fatal(err)
		}
		blocks, err := s.Blocks.List(t.Context(), datastore.Query{})
		if err != nil {
			t.Fatal(err)
		}
		out := map[string]any{}
		for _, e := range pools {
			out[e.Key] = e.Value.Status
		}
		for _, e := range blocks {
			out[e.Key.String()] = fmt.Sprint(e.Value.Pool, " ", e.Value.Space)
		}
		return out
	}
	want := outcome(func(tx kv.Tx) error { return write(kv.New(kv.Within(tx), o)) })
	got := outcome(func(tx kv.Tx) error { return kv.Batch(tx, o, write) })
	if !reflect.DeepEqual(got, want) {
		t.Errorf("a batch leaves\n%v\nand single writes leave\n%v", got, want)
	}
}

func TestCallersInOneTransactionTakeTurns(t *testing.T) {
	db := kv.Within(nil)
	var inside atomic.Int32
	use := func(kv.Tx) error {
		defer inside.Add(-1)
		inside.Add(1)
		runtime.Gosched()
		if n := inside.Load(); n > 1 {
			return fmt.Errorf("%d callers use the transaction at once", n)
		}
		return nil
	}
	var callers errgroup.Group
	for range 100 {
		callers.Go(func() error { return errors.Join(db.View(t.Context(), use), db.Update(t.Context(), use)) })
	}
	if err := callers.Wait(); err != nil {
		t.Error(err)
	}
}

// countingTx counts the objects that scans of a table yield.
type countingTx struct {
	kv.Tx
	scanned *int
}

func (c countingTx) All(table string) iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) {
		for key, value := range c.Tx.All(table) {
			*c.scanned++
			if !yield(key, value) {
				return
			}
		}
	}
}

func TestBatchCostIsLinear(t *testing.T) {
	cost := func(pools int) (scanned int) {
		err := memstore.New(memstore.Options{}).Update(t.Context(), func(tx kv.Tx) error {
			return kv.Batch(countingTx{tx, &scanned}, kv.Options{}, func(s datastore.Store) error {
				for i := range pools {
					spec := pool.Spec{CIDR: cidr(fmt.Sprintf("10.%d.0.0/24", i))}
					if _, err := s.Pools.Create(t.Context(), fmt.Sprint("p", i), pool.Pool{Spec: spec}); err != nil {
						return err
					}
				}
				return nil
			})
		})
		if err != nil {
			t.Fatal(err)
		}
		return scanned
	}
	if few, many := cost(10), cost(100); many > 10*few {
		t.Errorf("10 pools read %d objects, and 100 pools read %d", few, many)
	}
}
