// SPDX-License-Identifier: Apache-2.0

package loadbalancer

import (
	"context"
	"fmt"
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/allod/allod/agent/collector/loadbalancer/plan"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// running runs a test beside a leader whose store is watched as the collector watches it.
func running(t *testing.T, test func(w *world, l *leader)) {
	synctest.Test(t, func(t *testing.T) {
		w := smallWorld(t)
		l := w.leader()
		ctx, cancel := context.WithCancel(t.Context())
		var parts sync.WaitGroup
		defer parts.Wait()
		defer cancel()
		tapped := l.Tap(w.mem.Store())
		parts.Go(func() { follow(ctx, tapped.Blocks) })
		parts.Go(func() { follow(ctx, tapped.Handles) })
		parts.Go(func() { follow(ctx, tapped.Pools) })
		parts.Go(func() { follow(ctx, tapped.Reservations) })
		parts.Go(func() { follow(ctx, tapped.Config) })
		parts.Go(func() { _ = l.Run(ctx) }) // it returns the cause
		test(w, l)
	})
}

func follow[K comparable, V any](ctx context.Context, table datastore.Table[K, V]) {
	for range table.Watch(ctx) {
	}
}

// elapse lets whole seconds pass, for the store and for the timers of the bubble.
func (w *world) elapse(d time.Duration) {
	for ; d > 0; d -= time.Second {
		synctest.Wait()
		w.wait(time.Second)
		<-time.After(time.Second)
	}
	synctest.Wait()
}

// fill leaves the Service "waiting" without an address.
func (w *world) fill() {
	w.t.Helper()
	for i := range 4 {
		w.create(fmt.Sprint("holder-", i))
	}
	w.create("waiting")
	w.elapse(20 * time.Second)
	w.expect("waiting", "", plan.PoolExhausted)
}

// No change of the waiting Service is needed (case L16). The times are those of the bubble.
func TestWaitingServiceIsWoken(t *testing.T) {
	t.Run("by the end of a cooldown", func(t *testing.T) {
		running(t, func(w *world, _ *leader) {
			w.fill()
			w.remove("holder-1")
			w.elapse(59 * time.Second)
			w.expect("waiting", "", plan.PoolExhausted)
			w.elapse(time.Second)
			w.expect("waiting", a1, plan.Assigned)
		})
	})
	t.Run("by a new pool, and by the end of a reservation", func(t *testing.T) {
		running(t, func(w *world, _ *leader) {
			w.fill()
			reservations := w.mem.Store().Reservations
			e, err := reservations.Create(w.t.Context(), "r", pool.Reservation{Name: "r", CIDRs: []netip.Prefix{netip.MustParsePrefix(extra + "/32")}})
			w.must(err)
			w.elapse(time.Second)
			w.pool("extra", extra+"/32")
			w.elapse(time.Second)
			w.expect("waiting", "", plan.PoolExhausted, "IP pool extra", "1 excluded")
			w.must(reservations.Delete(w.t.Context(), e))
			w.elapse(time.Second)
			w.expect("waiting", extra, plan.Assigned)
		})
	})
}

func TestPassesAtRest(t *testing.T) {
	running(t, func(w *world, l *leader) {
		w.fill()
		passes, writes := l.passes.Load(), l.writes()
		w.elapse(2 * resync)
		if passes, writes = l.passes.Load()-passes, l.writes()-writes; passes != 2 || writes != 0 {
			w.t.Fatalf("%d passes and %d writes, want 2 and 0", passes, writes)
		}
	})
}

func TestStoreComesBack(t *testing.T) {
	running(t, func(w *world, l *leader) {
		w.elapse(20 * time.Second)
		l.faults.DeadFrom(1)
		calls := len(l.faults.Ops())
		w.create("web")
		w.elapse(3 * time.Minute)
		if calls = len(l.faults.Ops()) - calls; calls != 10 { // after 0, 1, 3, 7, 15 and 31 s, then every 30 s
			w.t.Fatalf("%d calls while the store was away, want 10", calls)
		}
		l.faults.DeadFrom(0)
		w.elapse(lastRetry)
		w.expect("web", a0, plan.Assigned)
	})
}

// The pause after a failed pass does not apply to Services that the pass has not reached.
func TestFailuresDelayNoUntriedService(t *testing.T) {
	running(t, func(w *world, l *leader) {
		w.elapse(20 * time.Second)
		l.refuse = func(s *plan.Service) error {
			if s.Name == "youngest" {
				return nil
			}
			<-time.After(maxPlanAge / 4) // a chunk takes seven of these
			return datastore.ErrRefused
		}
		for i := range 4 * chunkSize {
			w.create(fmt.Sprint("refused-", i), asksFor("mistake"))
		}
		w.create("youngest", asksFor("mistake"))
		w.elapse(12 * time.Second) // with pauses it would take 22 s
		w.expect("youngest", "", plan.InvalidRequest)
	})
}

// The address of a Service stays allocated, and comes back, after its pool has got another use.
func TestPoolGetsAnotherUse(t *testing.T) {
	running(t, func(w *world, _ *leader) {
		w.create("web")
		w.elapse(20 * time.Second)
		w.pool("v4", a0+"/30", func(s *pool.Spec) { s.AllowedUses = []pool.Use{pool.UseWorkload} })
		w.create("new")
		w.elapse(20 * time.Second)
		w.expect("web", a0, plan.Assigned)
		w.expect("new", "", plan.NoPool)
		w.remove("web")
		if w.elapse(time.Second); len(w.slots()) > 0 {
			w.t.Fatalf("%v are left: breaks INV-3", w.slots())
		}
	})
}
