// SPDX-License-Identifier: Apache-2.0

// Package memstore is a store in memory for tests and simulation. It has the engine of kv over
// copy-on-write snapshots. Clients can have planned faults and stale answers, and an earlier
// state can be restored. It must not be used for real data.
package memstore

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync"

	"k8s.io/utils/clock"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/kv"
)

// Options configure a store. The zero value is usable.
type Options struct {
	Clock  clock.PassiveClock // stamps objects; nil means the system's
	NewUID func() string      // nil means random
	// History is the number of old revisions kept for stale answers. 0 means 64.
	History int
	// ActivateLater makes the tables behave like an API server, see [kv.Options].
	ActivateLater bool
}

// Store is a database in memory. Safe for concurrent use.
type Store struct {
	options Options
	plain   datastore.Store
	writing chan struct{} // holds one token; the holder of the token may commit

	mu      sync.Mutex
	history []*version // oldest first, never empty; the last is the present version
}

// version is one state of the store. It is immutable, except that its channel is closed once.
type version struct {
	rev     uint64
	tables  map[string]tableData
	changed chan struct{} // closed when the next version becomes the present one
}

// tableData is sorted by key. It is never written once it is part of a version.
type tableData []item

type item struct {
	key string
	val *[]byte // a pointer, so that copying a table copies little
}

// New returns an empty store.
func New(o Options) *Store {
	if o.History <= 0 {
		o.History = 64
	}
	s := &Store{options: o, writing: make(chan struct{}, 1)}
	s.history = []*version{{changed: make(chan struct{})}}
	s.plain = s.tablesOver(s)
	return s
}

func (s *Store) tablesOver(db kv.DB) datastore.Store {
	return kv.New(db, kv.Options{Clock: s.options.Clock, NewUID: s.options.NewUID, ActivateLater: s.options.ActivateLater})
}

// Store returns the tables without any faults.
func (s *Store) Store() datastore.Store { return s.plain }

// State is a state of the whole store, see [Store.Snapshot].
type State struct{ v *version }

// Snapshot returns the present state. It copies nothing.
func (s *Store) Snapshot() State { return State{s.versionAtLag(0)} }

// Restore makes an earlier state the present one, revisions included, like a restored backup of
// etcd. Watches end with an error, see [kv.ErrRestored].
func (s *Store) Restore(st State) {
	s.writing <- struct{}{}
	defer func() { <-s.writing }()
	s.pushVersion(&version{rev: st.v.rev, tables: st.v.tables, changed: make(chan struct{})})
}

// pushVersion makes v the present version, drops the versions beyond Options.History, and wakes the
// waiters. The caller holds the writing token.
func (s *Store) pushVersion(v *version) {
	s.mu.Lock()
	defer s.mu.Unlock()
	last := s.history[len(s.history)-1]
	s.history = append(s.history, v)
	if n := len(s.history) - 1 - s.options.History; n > 0 {
		s.history = slices.Delete(s.history, 0, n)
	}
	close(last.changed)
}

// versionAtLag returns the version k commits ago, or the oldest version if there are fewer.
func (s *Store) versionAtLag(k int) *version {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.history[max(len(s.history)-1-k, 0)]
}

// View implements kv.DB.
func (s *Store) View(ctx context.Context, fn func(kv.Tx) error) error {
	return viewVersion(ctx, s.versionAtLag(0), fn)
}

func viewVersion(ctx context.Context, v *version, fn func(kv.Tx) error) error {
	if err := ctx.Err(); err != nil {
		return fmt.Errorf("memstore: %w", err)
	}
	return fn(&tx{base: v, tables: v.tables, readOnly: true})
}

// Update implements kv.DB.
func (s *Store) Update(ctx context.Context, fn func(kv.Tx) error) error {
	select {
	case s.writing <- struct{}{}:
		defer func() { <-s.writing }()
	case <-ctx.Done():
	}
	if err := ctx.Err(); err != nil {
		return fmt.Errorf("memstore: %w", err)
	}
	v := s.versionAtLag(0)
	t := &tx{base: v, tables: v.tables}
	if err := fn(t); err != nil {
		return err
	}
	if t.copied != nil { // fn has written
		s.pushVersion(&version{rev: v.rev + 1, tables: t.tables, changed: make(chan struct{})})
	}
	return nil
}

// Wait implements kv.DB.
func (s *Store) Wait(ctx context.Context, rev uint64) error {
	return s.waitAtLag(ctx, rev, 0)
}

// waitAtLag returns when the version lag commits ago has another revision than rev.
func (s *Store) waitAtLag(ctx context.Context, rev uint64, lag int) error {
	for {
		present, lagging := s.versionAtLag(0), s.versionAtLag(lag)
		if lagging.rev != rev {
			return nil
		}
		select {
		case <-present.changed:
		case <-ctx.Done():
			return fmt.Errorf("memstore: %w", ctx.Err())
		}
	}
}

// laggingDB is the database as it was lag commits ago.
type laggingDB struct {
	*Store
	lag int
}

func (p laggingDB) View(ctx context.Context, fn func(kv.Tx) error) error {
	return viewVersion(ctx, p.versionAtLag(p.lag), fn)
}

func (p laggingDB) Update(context.Context, func(kv.Tx) error) error {
	return errors.New("memstore: the past cannot be written")
}

func (p laggingDB) Wait(ctx context.Context, rev uint64) error { return p.waitAtLag(ctx, rev, p.lag) }

// tx implements kv.Tx. It copies a table when it first writes to it.
type tx struct {
	base     *version
	tables   map[string]tableData
	copied   map[string]bool // tables copied so far; nil before the first write
	readOnly bool
}

func (t *tx) Rev() uint64 { return t.base.rev }

func (d tableData) find(key string) (int, bool) {
	return slices.BinarySearchFunc(d, key, func(i item, k string) int { return strings.Compare(i.key, k) })
}

func (t *tx) Get(table, key string) ([]byte, bool) {
	d := t.tables[table]
	i, ok := d.find(key)
	if !ok {
		return nil, false
	}
	return *d[i].val, true
}

func (t *tx) All(table string) iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) {
		for _, i := range t.tables[table] {
			if !yield(i.key, *i.val) {
				return
			}
		}
	}
}

// writableTable returns the transaction's own copy of a table. The first write also copies the map of
// tables, which is shared with the base version until then.
func (t *tx) writableTable(table string) (tableData, error) {
	if t.readOnly {
		return nil, errors.New("memstore: write in a read transaction")
	}
	if t.copied == nil {
		t.copied = map[string]bool{}
		t.tables = maps.Clone(t.tables)
		if t.tables == nil {
			t.tables = map[string]tableData{}
		}
	}
	if !t.copied[table] {
		t.copied[table] = true
		t.tables[table] = slices.Clone(t.tables[table])
	}
	return t.tables[table], nil
}

func (t *tx) Put(table, key string, val []byte) error {
	d, err := t.writableTable(table)
	if err != nil {
		return err
	}
	val = slices.Clone(val)
	if i, ok := d.find(key); ok {
		d[i].val = &val
	} else {
		t.tables[table] = slices.Insert(d, i, item{key: key, val: &val})
	}
	return nil
}

func (t *tx) Delete(table, key string) error {
	d, err := t.writableTable(table)
	if err != nil {
		return err
	}
	if i, ok := d.find(key); ok {
		t.tables[table] = slices.Delete(d, i, i+1)
	}
	return nil
}
