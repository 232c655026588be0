// SPDX-License-Identifier: Apache-2.0

package host

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"sync"
	"time"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/ctl/cli"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/pools"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/cni/direct"
	"github.com/allod/allod/cni/journal"
	"github.com/allod/allod/internal/hostpaths"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/datastore/boltstore"
	"github.com/allod/allod/ipam/datastore/kv"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/vmipam"
)

// Machine does for the commands what only the machine itself can do. It implements the interface Host of
// the packages check, release and migrate.
type Machine struct{}

// embeddedStore is the store of one host, in a file. It reads and changes everything in one transaction.
type embeddedStore struct {
	path  string
	space string // see InSpace
	// isMigrating is set for a migration, which records the addresses of containers itself, with their real owners.
	isMigrating bool
}

var _ pools.Editor = embeddedStore{}

// OpenStore returns the embedded store in the file path. It does not open the file.
func OpenStore(path string) store.Store { return embeddedStore{path: path} }

// InSpace implements store.Store.
func (b embeddedStore) InSpace(name string) store.Store {
	b.space = name
	return b
}

// String implements store.Store.
func (b embeddedStore) String() string { return config.Bolt + " " + b.path }

func (b embeddedStore) openToRead() kv.DB { return boltstore.New(b.path, boltstore.Options{}) }

// openToWrite returns the database that notices a lost or restored file.
func (b embeddedStore) openToWrite() *direct.RecoveringDB {
	return direct.NewRecoveringDB(b.path, hostpaths.DefaultLockFile)
}

// Snapshot implements store.Store. It reads everything in one transaction.
func (b embeddedStore) Snapshot(ctx context.Context, _ *output.Progress) (snapshot.Snapshot, error) {
	var s snapshot.Snapshot
	err := b.openToRead().View(ctx, func(tx kv.Tx) error {
		s = snapshot.Read(tx)
		return ctx.Err()
	})
	if b.isMigrating && errors.Is(err, boltstore.ErrNoStore) {
		err = nil // the migration creates the store
	}
	s.At = time.Now()
	s.Embedded = true
	return s.In(b.space), err
}

// Apply implements pools.Editor. It creates the file if it does not exist, and writes all objects in one
// transaction.
func (b embeddedStore) Apply(ctx context.Context, objects []v1alpha1.Object, p *output.Progress) ([]pools.Applied, error) {
	err := boltstore.Create(ctx, b.path)
	switch {
	case err == nil:
		p.Say("created the datastore %s", b.path)
	case !errors.Is(err, boltstore.ErrExists):
		return nil, err
	}
	var done []pools.Applied
	var refused error
	err = b.changePools(ctx, p, func(tx kv.Tx) error {
		done, refused = pools.ApplyInTransaction(ctx, tx, objects)
		return refused
	})
	switch {
	case refused != nil:
		return nil, cli.NothingChanged(refused)
	case err != nil:
		return nil, fmt.Errorf("%w (to apply the same manifests again is safe)", err)
	}
	pools.AnnounceResizes(p, done)
	return done, nil
}

// DryRunApply implements pools.Editor. It applies the objects to a copy in memory, so that it neither creates the file
// nor needs the permission to write it.
func (b embeddedStore) DryRunApply(ctx context.Context, objects []v1alpha1.Object, p *output.Progress) (done []pools.Applied, err error) {
	err = memstore.New(memstore.Options{}).Update(ctx, func(inMemory kv.Tx) error {
		err := b.openToRead().View(ctx, func(tx kv.Tx) error { return copyTables(inMemory, tx) })
		switch {
		case errors.Is(err, boltstore.ErrNoStore):
			p.Say("would create the datastore %s", b.path)
		case err != nil:
			return err
		}
		done, err = pools.ApplyInTransaction(ctx, inMemory, objects)
		return err
	})
	if err != nil {
		return nil, err
	}
	pools.AnnounceResizes(p, done)
	return done, nil
}

func copyTables(to, from kv.Tx) error {
	for _, table := range kv.Tables() {
		for key, value := range from.All(table) {
			if err := to.Put(table, key, value); err != nil {
				return err
			}
		}
	}
	return nil
}

// Delete implements pools.Editor. It deletes all objects in one transaction.
func (b embeddedStore) Delete(ctx context.Context, refs []store.Ref, _ time.Duration, p *output.Progress) ([]store.Ref, error) {
	var refused error
	err := b.changePools(ctx, p, func(tx kv.Tx) error {
		refused = pools.DeleteInTransaction(ctx, tx, refs)
		return refused
	})
	switch {
	case refused != nil:
		return nil, cli.NothingChanged(refused)
	case err != nil:
		return nil, err
	}
	return refs, nil
}

// errRehearsed ends the transaction of a rehearsal, so that the store does not write it.
var errRehearsed = errors.New("this was only a rehearsal")

// Change implements store.Store. It runs fn in one transaction.
func (b embeddedStore) Change(ctx context.Context, rehearse bool, fn func(context.Context, *ipam.Client) error) error {
	return b.changeAddresses(ctx, rehearse, func(_ kv.Tx, clientOf func(string) *ipam.Client) error { return fn(ctx, clientOf(b.space)) })
}

// changeAddresses is runTransaction with a client for each address space. It writes their changes to the journal
// after the commit.
func (b embeddedStore) changeAddresses(ctx context.Context, rehearse bool, fn func(tx kv.Tx, clientOf func(space string) *ipam.Client) error) error {
	var mu sync.Mutex
	changes := map[string][]ipam.Change{} // by address space
	err := b.runTransaction(ctx, rehearse, func(tx kv.Tx) error {
		return fn(tx, func(space string) *ipam.Client {
			collect := func(_ context.Context, c ipam.Change) {
				mu.Lock()
				defer mu.Unlock()
				changes[space] = append(changes[space], c)
			}
			return ipam.New(kv.New(kv.Within(tx), kv.Options{}).Spaces.Open(space), ipam.Options{SoleHost: true, Changed: collect})
		})
	})
	if err != nil || rehearse {
		return err
	}
	for space, ofSpace := range changes {
		b.space = space
		for _, c := range ofSpace {
			b.recordChange(ctx, c)
		}
	}
	return nil
}

// runTransaction runs fn while nobody else reads or writes the store. With rehearse the store writes
// nothing.
func (b embeddedStore) runTransaction(ctx context.Context, rehearse bool, fn func(kv.Tx) error) error {
	err := b.openToWrite().Update(ctx, func(tx kv.Tx) error {
		if err := fn(tx); err != nil {
			return err
		}
		if rehearse {
			return errRehearsed
		}
		return nil
	})
	if errors.Is(err, errRehearsed) {
		return nil
	}
	return err
}

// Clients implements store.Store.
func (b embeddedStore) Clients() (*ipam.Client, *vmipam.Client) {
	s := kv.New(b.openToWrite(), kv.Options{}).Spaces.Open(b.space)
	client := ipam.New(s, ipam.Options{SoleHost: true, Changed: b.recordChange})
	return client, vmipam.New(client, s, nil)
}

// recordChange writes a change that a command has stored to the journal.
func (b embeddedStore) recordChange(ctx context.Context, c ipam.Change) {
	warnings := slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn, ReplaceAttr: plaintext.ReplaceAttr}))
	journal.NewRecorder(journal.OfStore(b.path), warnings).ChangedIn(b.space)(journal.WithCause(ctx, journal.ByOperator), c)
}

// ReadJournal implements history.Local.
func (b embeddedStore) ReadJournal(addrs []netip.Addr) (journal.Extract, error) {
	return journal.OfStore(b.path).Read(addrs)
}

// Identity implements store.Store. Only the UIDs of their blocks tell embedded stores apart.
func (embeddedStore) Identity(context.Context) string { return config.Bolt }

// Diagnose implements store.Store. An embedded store has no connection that could fail.
func (embeddedStore) Diagnose(err error) error { return err }

// Cluster implements store.Store.
func (embeddedStore) Cluster() (*store.Cluster, bool) { return nil, false }
