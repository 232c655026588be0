// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/pools"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/migrations"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// moveStore adapts a store.Store to migrations.Store.
type moveStore struct {
	st store.Store
	p  *output.Progress
}

// Snapshot implements migrations.Store.
func (m moveStore) Snapshot(ctx context.Context) (snapshot.Snapshot, error) {
	s, err := m.st.Snapshot(ctx, m.p)
	return s.AsOf(s.At), err
}

// Apply implements migrations.Store. With rehearse a cluster only checks the objects, and an embedded store does
// nothing, because it has no rules that the plan has not checked.
func (m moveStore) Apply(ctx context.Context, rehearse bool, objects ...v1alpha1.Object) error {
	editor, err := pools.EditorFor(m.st)
	if err != nil {
		return err
	}
	_, isCluster := m.st.Cluster()
	switch {
	case !rehearse:
		_, err := editor.Apply(ctx, objects, m.p)
		return err
	case !isCluster:
		return nil
	}
	_, err = editor.DryRunApply(ctx, objects, m.p)
	return err
}

// Delete implements migrations.Store. The pools go first, because the reservations protect the addresses in them.
func (m moveStore) Delete(ctx context.Context, poolNames, reservations []string) error {
	if err := m.deleteExisting(ctx, poolNames, nil); err != nil {
		return err
	}
	return m.deleteExisting(ctx, nil, reservations)
}

// deleteExisting deletes those of the named objects that exist. A pool that is marked as deleted can vanish at any
// moment, so after ErrNotFound it reads the store and tries again.
func (m moveStore) deleteExisting(ctx context.Context, poolNames, reservations []string) (err error) {
	if len(poolNames)+len(reservations) == 0 {
		return nil
	}
	editor, err := pools.EditorFor(m.st)
	if err != nil {
		return err
	}
	for range pools.MaxAttempts {
		s, errRead := m.Snapshot(ctx)
		var refs []store.Ref
		for _, p := range s.AllPools() {
			if slices.Contains(poolNames, p.Name) {
				refs = append(refs, store.Ref{Kind: store.KindPool, Name: p.Name})
			}
		}
		for _, r := range s.AllReservations() {
			if slices.Contains(reservations, r.Name) {
				refs = append(refs, store.Ref{Kind: store.KindReservation, Name: r.Name})
			}
		}
		if refs == nil {
			return errRead
		}
		_, err = editor.Delete(ctx, refs, time.Minute, m.p)
		if !errors.Is(err, datastore.ErrNotFound) {
			break
		}
	}
	return err
}

// MarkDeleted implements migrations.Store.
func (m moveStore) MarkDeleted(ctx context.Context, name string) error {
	c, ok := m.st.Cluster()
	if !ok {
		return errors.New("an embedded store cannot mark a pool as deleted")
	}
	return pools.ClusterEditor{Cluster: c}.MarkPoolDeleted(ctx, name)
}

// Change implements migrations.Store.
func (m moveStore) Change(ctx context.Context, fn func(context.Context, *ipam.Client) error) error {
	const rehearse = false
	return m.st.Change(ctx, rehearse, fn)
}

// InSpace implements migrations.Store.
func (m moveStore) InSpace(name string) migrations.Store { return moveStore{m.st.InSpace(name), m.p} }

// NewMoveStore returns st as the store of a migration.
func NewMoveStore(st store.Store, p *output.Progress) migrations.Store { return moveStore{st, p} }
