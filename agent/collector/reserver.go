// SPDX-License-Identifier: Apache-2.0

package collector

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/allod/allod/agent/addresses/reserve"
	"github.com/allod/allod/internal/storewatch"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// reserver keeps the reservations of package reserve up to date. It makes no API call while they are correct.
type reserver struct {
	task
	store datastore.Store
	// pools returns the pools of all address spaces, and whether the list is complete.
	pools     func() ([]pool.Pool, bool)
	occupants *occupants
	// watchServices is kube.Services.Watch.
	watchServices func(ctx context.Context, changed func()) error
	// serviceAddresses is kubeservices.Client.Addresses.
	serviceAddresses func() ([]netip.Addr, bool)
	afterWrite       func() // called after the reservations may have changed
	failed           func(ctx context.Context, op string, err error)
	log              *slog.Logger

	reservations mirror[pool.Reservation]
}

// reserverPause is short, because a pod can get the address of a new node until it is reserved.
const reserverPause = 100 * time.Millisecond

// run works until ctx ends.
func (r *reserver) run(ctx context.Context) error {
	var watches sync.WaitGroup
	watches.Go(func() { r.reservations.follow(ctx, r.store.Reservations, "IP reservations", r.log, r.wake) })
	watches.Go(func() { r.followServices(ctx) })
	r.repeat(ctx, r.reconcile)
	watches.Wait()
	return nil
}

// reconcile updates the reservations once, and reports whether nothing is left to retry.
func (r *reserver) reconcile(ctx context.Context) (done bool) {
	pools, poolsKnown := r.pools()
	stored, storedKnown := r.reservations.list()
	if !poolsKnown || !storedKnown {
		return true // The watch wakes the task when the list is complete.
	}
	if err := errors.Join(r.reserveCluster(ctx, stored, pools), r.reserveServices(ctx, stored, pools)); err != nil {
		r.failed(ctx, opReserve, err)
		return false
	}
	return true
}

// reserveCluster reserves the addresses of nodes and the Service CIDRs.
func (r *reserver) reserveCluster(ctx context.Context, stored []pool.Reservation, pools []pool.Pool) error {
	occupied, err := r.occupants.list(ctx)
	if err != nil || len(reserve.Changes(stored, pools, occupied)) == 0 {
		return err
	}
	defer r.afterWrite()
	return reserve.Sync(ctx, r.store, r.occupants.list)
}

// reserveServices reserves the addresses that Services use. It changes nothing until the Services have
// been listed, at which point their watch wakes the task.
func (r *reserver) reserveServices(ctx context.Context, stored []pool.Reservation, pools []pool.Pool) error {
	addrs, isCurrent := r.serviceAddresses()
	if !isCurrent || len(reserve.ServiceChanges(stored, pools, addrs)) == 0 {
		return nil
	}
	defer r.afterWrite()
	return reserve.SyncServices(ctx, r.store, pools, addrs)
}

// noteServiceAddresses wakes the task if one of the addresses of a changed Service may need a reservation, or if
// addrs is empty. A pass looks at all nodes and Services, which an ordinary LoadBalancer IP is not worth.
func (r *reserver) noteServiceAddresses(addrs []netip.Addr) {
	pools, isComplete := r.pools()
	if len(addrs) == 0 || !isComplete || len(reserve.ServiceChanges(nil, pools, addrs)) > 0 {
		r.wake()
	}
}

// followServices watches the ServiceCIDRs until ctx ends. Without the watch, as on Kubernetes before 1.33,
// the ranges are still read every recheckInterval.
func (r *reserver) followServices(ctx context.Context) {
	for {
		err := r.watchServices(ctx, func() {
			r.occupants.forgetServices()
			r.wake()
		})
		pause := retryAfter
		if apierrors.IsNotFound(err) || apierrors.IsForbidden(err) {
			pause = recheckInterval
		}
		r.log.DebugContext(ctx, "ServiceCIDRs are not watched", "err", err)
		select {
		case <-time.After(pause):
			r.wake()
		case <-ctx.Done():
			return
		}
	}
}

// mirror is an in-memory copy of a small table. The zero value is ready for use.
type mirror[V any] struct {
	mu      sync.Mutex
	objects storewatch.Map[string, V]
}

// follow keeps the copy up to date until ctx ends. It does not call changed for a write that leaves the value as it
// was, such as that of a pool's usage.
func (m *mirror[V]) follow(ctx context.Context, t datastore.Table[string, V], what string, log *slog.Logger, changed func()) {
	_ = storewatch.Follow(ctx, t, what, log, func(c datastore.Change[string, V]) { // the only error is the end of ctx
		m.mu.Lock()
		defer m.mu.Unlock()
		m.objects.Apply(c.Kind, c.Entry.Key, c.Entry.Value, func(e storewatch.Event[string, V]) {
			if e.Kind != storewatch.Changed || !reflect.DeepEqual(e.Before, e.After) {
				changed()
			}
		})
	})
}

// list returns the objects, and whether the list is complete.
func (m *mirror[V]) list() (items []V, complete bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Collect(maps.Values(m.objects.Items)), m.objects.IsSynced()
}

// withOccupants is a table of reservations that also lists the addresses of nodes and Services. With it a
// Service gets no address of a new node, even before the reserver has written.
type withOccupants struct {
	datastore.Table[string, pool.Reservation]
	occupied func(context.Context) ([]netip.Prefix, error)
}

// List implements datastore.Table. It adds one reservation, which is not stored, with the addresses of nodes and
// Services.
func (t withOccupants) List(ctx context.Context, q datastore.Query) ([]datastore.Entry[string, pool.Reservation], error) {
	stored, err := t.Table.List(ctx, q)
	if err != nil {
		return nil, err
	}
	occupied, err := t.occupied(ctx)
	if err != nil {
		return nil, err
	}
	unstored := datastore.Entry[string, pool.Reservation]{Value: pool.Reservation{Name: pool.ClusterReservation, CIDRs: occupied}}
	return append(stored, unstored), nil
}
