// SPDX-License-Identifier: Apache-2.0

package pools

import (
	"context"
	"errors"
	"fmt"
	"reflect"

	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// applyObject creates or updates o, and returns the result for the operator.
func applyObject(ctx context.Context, s datastore.Store, o v1alpha1.Object) (Applied, error) {
	a := Applied{Ref: store.RefOf(o)}
	switch o := o.(type) {
	case *v1alpha1.IPPool:
		p, err := o.Pool()
		if err != nil {
			return a, err
		}
		a.Result, err = createOrUpdate(ctx, s.Pools, p.Name, func(old pool.Pool, exists bool) (pool.Pool, error) {
			next := old.WithSpec(p.Spec)
			next.Name = p.Name
			if !exists {
				a.HasNewAddresses = true
				return next, nil
			}
			if reflect.DeepEqual(old.Written(), p.Spec) {
				return old, nil // with its edit, if that still waits
			}
			a.HasNewAddresses = !old.Written().HasSameAddresses(p.Spec)
			if p.Spec.CIDR != old.Spec.CIDR && p.Spec.CIDR != old.Written().CIDR {
				a.resize = fmt.Sprintf("from %v to %v", old.Spec.CIDR, p.Spec.CIDR)
			}
			a.Changes = listChanges(v1alpha1.FromPool(old).Spec, v1alpha1.FromPool(next).Spec)
			return next, next.ValidateChange(old)
		})
		return a, err
	case *v1alpha1.IPReservation:
		r, err := o.Reservation()
		if err != nil {
			return a, err
		}
		if r.IsRangeCopy() {
			a.Warning = "is named like the copy of a pool's ranges, so Allod may ignore and delete it. To exclude these IPs, use another name"
		}
		a.Result, err = createOrUpdate(ctx, s.Reservations, r.Name, func(old pool.Reservation, exists bool) (pool.Reservation, error) {
			if !exists {
				return r, nil
			}
			a.Changes = listChanges(v1alpha1.FromReservation(old).Spec, v1alpha1.FromReservation(r).Spec)
			return r, r.ValidateChange(old)
		})
		return a, err
	case *v1alpha1.IPAMConfiguration:
		c, err := o.Config()
		if err != nil {
			return a, err
		}
		a.Result, err = createOrUpdate(ctx, s.Config, datastore.DefaultConfig, func(old datastore.Config, exists bool) (datastore.Config, error) {
			if exists {
				a.Changes = listChanges(v1alpha1.FromConfig(old).Spec, v1alpha1.FromConfig(c).Spec)
			}
			return c, nil
		})
		return a, err
	}
	return a, fmt.Errorf("kind %T cannot be applied", o)
}

// createOrUpdate writes one object, and returns the result for the operator, such as Created. next returns the
// new value for the old one. An unreadable object is replaced as if it did not exist.
func createOrUpdate[V any](ctx context.Context, t datastore.Table[string, V], key string, next func(old V, exists bool) (V, error)) (string, error) {
	e, err := t.Get(ctx, key)
	exists := err == nil
	isUnreadable := isUnreadableEntry(e, err)
	if err != nil && !isUnreadable && !errors.Is(err, datastore.ErrNotFound) {
		return "", err
	}
	v, err := next(e.Value, exists)
	if err != nil {
		return "", err
	}
	verb := Configured
	switch {
	case isUnreadable:
		verb = Replaced
	case !exists:
		_, err = t.Create(ctx, key, v)
		return Created, err
	case reflect.DeepEqual(v, e.Value):
		return Unchanged, nil
	}
	e.Value = v
	_, err = t.Update(ctx, e)
	return verb, err
}

// isUnreadableEntry reports whether e and err, the results of a Get, are of an unreadable object that can
// still be replaced or deleted.
func isUnreadableEntry[V any](e datastore.Entry[string, V], err error) bool {
	_, unreadable := errors.AsType[*datastore.UnreadableError](err)
	return unreadable && e.Rev != ""
}

// deleteKey deletes the object with this name, even if it is unreadable.
func deleteKey[V any](ctx context.Context, t datastore.Table[string, V], name string) error {
	e, err := t.Get(ctx, name)
	if err != nil && !isUnreadableEntry(e, err) {
		return err
	}
	return t.Delete(ctx, e)
}
