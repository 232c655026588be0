// SPDX-License-Identifier: Apache-2.0

// Package kv is the one engine behind every embedded store: it turns a small
// transactional key-value database into the typed tables of datastore, with
// compare-and-swap by revision, UIDs, label queries, watches by comparison, and
// pool activation and re-labelling in the same transaction as the change that
// needs them.
//
// A value is stored as the JSON of its custom resource, so an embedded store has the same objects
// as a cluster. The package must not know files, locks or processes: those are the business of the
// [DB].
package kv

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"iter"
	"net/netip"
	"time"

	"k8s.io/utils/clock"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// DB is the database below the engine. Methods are safe for concurrent use.
type DB interface {
	// View runs fn on a consistent snapshot.
	View(ctx context.Context, fn func(Tx) error) error
	// Update runs fn alone and makes its writes visible and durable at once. When
	// fn returns an error nothing has changed and that error is returned. Any
	// other error is a fault: whether the writes are there is unknown.
	Update(ctx context.Context, fn func(Tx) error) error
	// Wait returns nil when the revision of the database differs from rev, or the
	// error of ctx.
	Wait(ctx context.Context, rev uint64) error
}

// Tx is one transaction; it is valid only inside the function it was passed to
// and is used by one goroutine.
type Tx interface {
	// Rev is the revision of the snapshot. Each committed Update that wrote something adds one. Put
	// and Delete do not change Rev within the transaction.
	Rev() uint64
	// Get reads one value, including writes of this transaction. The bytes must neither be changed
	// nor kept.
	Get(table, key string) ([]byte, bool)
	// All yields a table in the byte order of the keys. The bytes must neither be
	// changed nor kept, and the table must not be written meanwhile.
	All(table string) iter.Seq2[string, []byte]
	// Put stores a copy of val. Only in Update.
	Put(table, key string, val []byte) error
	// Delete removes a key. A missing key is no error. Only in Update.
	Delete(table, key string) error
}

// The tables of a store.
const (
	Blocks       = "blocks"
	Affinities   = "affinities"
	Handles      = "handles"
	Pools        = "pools"
	Reservations = "reservations"
	Config       = "config"
)

// Tables returns the name of every table, for databases that create them ahead.
func Tables() []string {
	return []string{Blocks, Affinities, Handles, Pools, Reservations, Config, spaceTables[Blocks], spaceTables[Affinities], spaceTables[Handles]}
}

// Options configure the engine.
type Options struct {
	// Clock stamps the creation of objects. nil means the system's.
	Clock clock.PassiveClock
	// NewUID returns a UID that was never used before. nil means a random one.
	NewUID func() string
	// ActivateLater makes the tables behave like those of an API server, for simulations. A write then
	// changes only its own object: activation is stored through PoolStatus, a pool with a finalizer
	// is deleted in two steps, and the store does not correct labels.
	ActivateLater bool
}

// ErrRestored ends a watch when the database is at an earlier revision than the
// watch has seen: a backup was put back.
var ErrRestored = errors.New("the store went back to an earlier revision")

// ErrPoolInUse refuses the deletion of a pool that still has blocks or affinities.
var ErrPoolInUse = errors.New("pool is in use")

// New returns the tables of the default address space over db.
func New(db DB, o Options) datastore.Store { return newEngine(db, o).tablesOf("") }

func newEngine(db DB, o Options) *engine {
	e := &engine{db: db, clock: o.Clock, newUID: o.NewUID, activateLater: o.ActivateLater}
	if e.clock == nil {
		e.clock = clock.RealClock{}
	}
	if e.newUID == nil {
		e.newUID = randomUID
	}
	return e
}

// tablesOf returns the tables of an address space. The DB of e must show all spaces.
func (e *engine) tablesOf(space string) datastore.Store {
	scoped := *e
	scoped.db = spaceDB{e.db, space}
	s := scoped.plainTables()
	s.Spaces = scoped.spaces()
	return s
}

// plainTables returns the tables with all that the DB of e shows.
func (e *engine) plainTables() datastore.Store {
	s := datastore.Store{
		Blocks:       &table[netip.Prefix, block.Block]{engine: e, kind: blockKind(e)},
		Affinities:   &table[datastore.AffinityKey, datastore.Affinity]{engine: e, kind: affinityKind(e)},
		Handles:      &table[block.HandleID, datastore.Handle]{engine: e, kind: handleKind()},
		Pools:        &table[string, pool.Pool]{engine: e, kind: poolKind(e)},
		Reservations: &table[string, pool.Reservation]{engine: e, kind: reservationKind(e)},
		Config:       &table[string, datastore.Config]{engine: e, kind: configKind()},
	}
	if e.activateLater {
		pools := deferredPools{&table[string, pool.Pool]{engine: e, kind: poolKind(e)}}
		s.Pools, s.PoolStatus = pools, pools.storeStatus
	}
	return s
}

type engine struct {
	db            DB
	clock         clock.PassiveClock
	newUID        func() string
	activateLater bool    // see Options.ActivateLater
	batches       batches // nil outside of [Batch]
}

// now returns the time in whole seconds, which is the precision of stored objects.
func (e *engine) now() time.Time { return e.clock.Now().UTC().Truncate(time.Second) }

// randomUID returns a random UUID (RFC 9562, version 4).
func randomUID() string {
	var b [16]byte
	_, _ = rand.Read(b[:])  // never fails
	b[6] = b[6]&0x0f | 0x40 // the version
	b[8] = b[8]&0x3f | 0x80 // the variant
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}
