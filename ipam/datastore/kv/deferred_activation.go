// SPDX-License-Identifier: Apache-2.0

package kv

import (
	"context"
	"errors"
	"maps"
	"reflect"
	"slices"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/internal/record"
	"github.com/allod/allod/ipam/pool"
)

// deferredPools are the pools of an engine with Options.ActivateLater: their activation is a
// write of its own, and one with a finalizer is deleted in two steps.
type deferredPools struct {
	*table[string, pool.Pool]
}

// beforeDeferredPoolWrite is kind.beforeWrite for pools with Options.ActivateLater. Like an API server, it
// refuses an invalid change, raises the generation if the spec has changed, and keeps the stored status,
// finalizers and deletion mark.
func (e *engine) beforeDeferredPoolWrite(tx Tx, o record.Object, old, changed *pool.Pool) error {
	if changed == nil {
		return nil
	}
	toStore := o.(*record.Pool) // poolKind encoded the object
	toStore.Finalizers, toStore.Status = nil, record.PoolStatus{}
	if old == nil {
		return nil
	}
	if err := changed.ValidateChange(*old); err != nil {
		return err
	}
	raw, _ := tx.Get(Pools, old.Name)
	stored, _, err := record.DecodePool(raw)
	if err != nil {
		return err
	}
	toStore.Finalizers = stored.Finalizers
	toStore.Status = stored.Status
	toStore.DeletionTimestamp = stored.DeletionTimestamp
	if old.Written().CIDR != changed.Spec.CIDR && stored.Status.ActiveSpec == "" {
		return errors.New("spec.cidr: cannot change before the pool has been active; delete the pool, and create it again")
	}
	if !reflect.DeepEqual(old.Written(), changed.Spec) {
		toStore.Generation = stored.Generation + 1
	}
	return nil
}

// Delete implements datastore.Table: a pool with a finalizer is only marked as deleted.
func (t deferredPools) Delete(ctx context.Context, e datastore.Entry[string, pool.Pool]) error {
	return t.db.Update(ctx, func(tx Tx) error {
		_, o, err := t.loadIfCurrent(tx, e)
		if err != nil {
			return err
		}
		if len(o.Metadata().Finalizers) == 0 {
			return tx.Delete(Pools, e.Key)
		}
		if o.Metadata().DeletionTimestamp != nil {
			return nil
		}
		now := t.now()
		o.Metadata().DeletionTimestamp = &now
		return putObject(tx, Pools, e.Key, o)
	})
}

// applyEdits writes the last active spec of p into the status. It removes the condition about an edit, which
// applyActivation adds again if p has one.
func applyEdits(status *record.PoolStatus, p pool.Pool) {
	wanted := record.FromPool(p).Status
	status.FormerCIDRs, status.FormerCIDRsWithoutPods = wanted.FormerCIDRs, wanted.FormerCIDRsWithoutPods
	status.RequiredFeatures = wanted.RequiredFeatures
	if p.IsSpecRecorded {
		status.ActiveSpec, status.ActiveCIDR, status.ActiveGeneration = wanted.ActiveSpec, wanted.ActiveCIDR, wanted.ActiveGeneration
	}
	status.Conditions = slices.DeleteFunc(status.Conditions, func(c record.Condition) bool { return c.Type == record.ConditionEditPending })
}

// storeStatus implements datastore.Store's PoolStatus. It deletes a pool that is marked as deleted
// once the pool has no finalizer left.
func (t deferredPools) storeStatus(ctx context.Context, e datastore.Entry[string, pool.Pool]) (datastore.Entry[string, pool.Pool], error) {
	var out datastore.Entry[string, pool.Pool]
	err := t.db.Update(ctx, func(tx Tx) error {
		old, o, err := t.loadIfCurrent(tx, e)
		if err != nil {
			return err
		}
		toStore := o.(*record.Pool)
		applyEdits(&toStore.Status, e.Value)
		toStore = t.applyActivation(toStore, e.Value)
		if e.Value.Succeeds != "" {
			annotations := map[string]string{}
			maps.Copy(annotations, toStore.Annotations)
			maps.Copy(annotations, record.FromPool(pool.Pool{Succeeds: e.Value.Succeeds, FormerNames: e.Value.FormerNames}).Annotations)
			toStore.Annotations = annotations
		}
		if toStore.DeletionTimestamp != nil && len(toStore.Finalizers) == 0 {
			out = old
			return tx.Delete(Pools, e.Key)
		}
		if err := putObject(tx, Pools, e.Key, toStore); err != nil {
			return err
		}
		out, _, err = t.load(tx, e.Key)
		return err
	})
	return entryOrError(out, err)
}
