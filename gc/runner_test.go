// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/utils/clock"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/kv"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

// told is an Observer that records its calls.
type told struct {
	mu        sync.Mutex
	passes    int
	last      Snapshot
	reclaimed []netip.Addr
	failed    []string
}

func (o *told) Scanned(s Snapshot, _ time.Duration) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.passes, o.last = o.passes+1, s
}

func (o *told) Reclaimed(l Leak) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.reclaimed = append(o.reclaimed, l.Addr)
}

func (o *told) Failed(what string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.failed = append(o.failed, what)
}

// noPods is a cluster with one node and no pods.
type noPods struct{}

func (noPods) Node(name string) owner.Presence { return presence(name == "node-a") }

func (noPods) Owners(of ...owner.Holder) []owner.Presence {
	return Each(of, func(owner.Holder) owner.Presence { return owner.Absent })
}

type noLivePods struct{ noPods }

func (n noLivePods) Node(_ context.Context, name string) (owner.Presence, error) {
	return n.noPods.Node(name), nil
}

func (noLivePods) Owner(context.Context, owner.Holder) (owner.Presence, error) {
	return owner.Absent, nil
}

// A Runner activates a new pool within seconds, and releases a leak within its grace period and two
// passes. It restarts a broken watch. After the end nothing is left running.
func TestRunner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem := memstore.New(memstore.Options{ActivateLater: true})
		s, faults := mem.Client("collector")
		saw := &told{}
		hurry := make(chan struct{}, 1)
		client := ipam.New(s, ipam.Options{Clock: clock.RealClock{}})
		r := NewRunner(Options{Store: s, Client: client, Owners: noPods{}, Live: noLivePods{}, Observer: saw, Hurry: hurry})
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- r.Run(ctx) }()
		after(time.Minute)
		spec := pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/24")}.WithDefaults()
		if _, err := mem.Store().Pools.Create(t.Context(), "v4", pool.Pool{Name: "v4", Spec: spec}); err != nil {
			t.Fatal(err)
		}
		after(2 * time.Second)
		if e, err := mem.Store().Pools.Get(t.Context(), "v4"); err != nil || !e.Value.Status.Allocatable {
			t.Errorf("after two seconds the pool is %+v, %v", e.Value.Status, err)
		}
		faults.ResetWatches()
		o := block.Owner{Network: "net", Namespace: "shop", Pod: "web", PodUID: "u1", ContainerID: "c1", IfName: "eth0", Node: "node-a"}
		got, err := ipam.New(mem.Store(), ipam.Options{}).Attach(t.Context(), ipam.AttachRequest{AutoAssignRequest: ipam.AutoAssignRequest{
			Num4: 1, Host: pool.Node{Name: o.Node}, Use: pool.UseWorkload, Owner: o,
		}})
		if err != nil {
			t.Fatal(err)
		}
		grace := datastore.ConfigDefaults().LeakGracePeriod
		after(grace - time.Second)
		saw.mu.Lock()
		if len(saw.reclaimed) != 0 {
			t.Errorf("%v went within the grace period", saw.reclaimed)
		}
		saw.mu.Unlock()
		after(2 * passInterval(grace))
		cancel()
		if err := <-ended; !errors.Is(err, context.Canceled) {
			t.Errorf("ended with %v", err)
		}
		if want := []netip.Addr{got.V4[0].Addr}; !slices.Equal(saw.reclaimed, want) || len(saw.failed) != 0 {
			t.Errorf("reclaimed %v, want %v; failed %v", saw.reclaimed, want, saw.failed)
		}
		if len(saw.last.Pools) != 1 || saw.last.Pools[0].Usage.Allocated.Int64() != 0 {
			t.Errorf("last snapshot: %+v", saw.last)
		}
	})
}

// after lets time pass in a synctest bubble.
func after(d time.Duration) { <-time.After(d) }

// slowPods takes an hour to answer that a pod is gone.
type slowPods struct{ noLivePods }

func (s slowPods) Owner(ctx context.Context, h owner.Holder) (owner.Presence, error) {
	<-time.After(time.Hour)
	return s.noLivePods.Owner(ctx, h)
}

// A release of leaks may take long. Meanwhile new pools are active, and Snapshots show the
// present use (case E8).
func TestRunnerAtWorkIsNotBlind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem := memstore.New(memstore.Options{ActivateLater: true})
		client := ipam.New(mem.Store(), ipam.Options{Clock: clock.RealClock{}})
		saw := &told{}
		r := NewRunner(Options{Store: mem.Store(), Client: client, Owners: noPods{}, Live: slowPods{}, Observer: saw})
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- r.Run(ctx) }()
		create := func(name, cidr string) {
			t.Helper()
			spec := pool.Spec{CIDR: netip.MustParsePrefix(cidr)}.WithDefaults()
			if _, err := mem.Store().Pools.Create(t.Context(), name, pool.Pool{Name: name, Spec: spec}); err != nil {
				t.Fatal(err)
			}
			<-time.After(3 * time.Second)
			if e, err := mem.Store().Pools.Get(t.Context(), name); err != nil || !e.Value.Status.Allocatable {
				t.Errorf("after three seconds the pool is %+v, %v", e.Value.Status, err)
			}
		}
		create("a", "10.0.0.0/24")
		o := block.Owner{Network: "net", Namespace: "shop", Pod: "web", PodUID: "u1", ContainerID: "c1", IfName: "eth0", Node: "node-a"}
		if _, err := client.Attach(t.Context(), ipam.AttachRequest{AutoAssignRequest: ipam.AutoAssignRequest{
			Num4: 1, Host: pool.Node{Name: o.Node}, Use: pool.UseWorkload, Owner: o,
		}}); err != nil {
			t.Fatal(err)
		}
		<-time.After(time.Hour)                                                                    // the read that starts the grace period
		<-time.After(datastore.ConfigDefaults().LeakGracePeriod + 2*maxPassInterval - time.Minute) // the release is under way
		create("b", "10.0.1.0/24")
		<-time.After(maxPassInterval)
		saw.mu.Lock()
		if len(saw.last.Pools) != 2 || len(saw.reclaimed) != 0 {
			t.Errorf("while a leak is released it sees %d pools; released are %v", len(saw.last.Pools), saw.reclaimed)
		}
		saw.mu.Unlock()
		<-time.After(time.Hour)
		cancel()
		if err := <-ended; !errors.Is(err, context.Canceled) || len(saw.reclaimed) != 1 {
			t.Errorf("%v; released are %v", err, saw.reclaimed)
		}
	})
}

func TestTick(t *testing.T) {
	for grace, want := range map[time.Duration]time.Duration{
		0: 5 * time.Minute, time.Second: 10 * time.Second, time.Minute: 30 * time.Second, time.Hour: 5 * time.Minute,
	} {
		if got := passInterval(grace); got != want {
			t.Errorf("grace %v: a pass every %v, want %v", grace, got, want)
		}
	}
}

// While the configured grace period cannot be read, leaks and empty blocks stay, and the log says
// why.
func TestUnknownGraceKeeps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem := memstore.New(memstore.Options{ActivateLater: true})
		s := mem.Store()
		client := ipam.New(s, ipam.Options{Clock: clock.RealClock{}})
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		spec := pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/24")}.WithDefaults()
		_, err := s.Pools.Create(t.Context(), "v4", pool.Pool{Name: "v4", Spec: spec})
		must(err)
		_, err = client.ReconcilePools(t.Context())
		must(err)
		_, err = client.Attach(t.Context(), ipam.AttachRequest{AutoAssignRequest: ipam.AutoAssignRequest{
			Num4: 1, Host: pool.Node{Name: "node-a"}, Use: pool.UseWorkload,
			Owner: block.Owner{Network: "net", ContainerID: "c", IfName: "eth0", Namespace: "shop", Pod: "web", PodUID: "u"},
		}})
		must(err)
		must(mem.Update(t.Context(), func(tx kv.Tx) error {
			return tx.Put(kv.Config, datastore.DefaultConfig, []byte(`{"metadata":{"name":"default","uid":"u","resourceVersion":"1"},"spec":{"leakGracePeriod":"soon"}}`))
		}))
		saw, log := &told{}, new(bytes.Buffer)
		r := NewRunner(Options{
			Store: s, Client: client, Owners: noPods{}, Live: noLivePods{}, Observer: saw, Log: slog.New(slog.NewTextHandler(log, nil)),
		})
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- r.Run(ctx) }()
		released := func(want int) {
			t.Helper()
			saw.mu.Lock()
			defer saw.mu.Unlock()
			if len(saw.reclaimed) != want || saw.passes == 0 {
				t.Errorf("released %v in %d passes; want %d", saw.reclaimed, saw.passes, want)
			}
		}
		after(24 * time.Hour)
		released(0)
		must(client.SetConfig(t.Context(), datastore.ConfigDefaults()))
		after(time.Hour)
		released(1)
		cancel()
		if err := <-ended; !errors.Is(err, context.Canceled) {
			t.Errorf("ended with %v", err)
		}
		if !strings.Contains(log.String(), `spec.leakGracePeriod: \"soon\" is no duration such as 15m`) {
			t.Errorf("the log does not name the field:\n%s", log)
		}
	})
}

// Cooldowns are judged by the clock that stamps the store, because the clock of the collector's
// machine may be hours off (case C10).
func TestCollectorWithAnotherClock(t *testing.T) {
	c := newCluster(t) // its clock does not agree with this machine's
	c.config(func(cfg *datastore.Config) { cfg.IPCooldown = 10 * time.Minute })
	c.pool("v4", "10.0.0.0/24", 28)
	c.del(c.run("node-a", "web"))
	c.hear()
	var seen told
	r := NewRunner(Options{Store: c.mem.Store(), Client: c.client(), Clock: c.clock, Owners: c.seen, Observer: &seen})
	for _, cooling := range []int64{1, 0} {
		plan := r.scan(c.state)
		if got := seen.last.Pools[0].Usage.Cooling.Int64(); got != cooling || (len(plan.Collect) == 0) != (cooling == 1) {
			t.Errorf("%d addresses cool, and %v is to be collected; want %d", got, plan.Collect, cooling)
		}
		c.wait(12 * time.Minute)
	}
}

// No pass runs while a kind is unread. Without the configuration, for example, it would use a shorter grace period
// than the operator has chosen (INV-14).
func TestNoPassOnPartialState(t *testing.T) {
	for _, table := range []string{kv.Blocks, kv.Affinities, kv.Pools, kv.Reservations, kv.Config} {
		synctest.Test(t, func(t *testing.T) {
			_, saw := running(t, noLivePods{}, failsFor(table))
			saw.mu.Lock()
			defer saw.mu.Unlock()
			if saw.passes > 0 {
				t.Errorf("%d passes without %s", saw.passes, table)
			}
		})
	}
}

// failsFor returns a hook that fails every call for a table.
func failsFor(table string) func(context.Context, memstore.Op) error {
	return func(_ context.Context, op memstore.Op) error {
		if op.Table == table {
			return errNoAnswer
		}
		return nil
	}
}

// Once waits for the longest grace period and then releases the leaks. It releases nothing if it cannot read the
// whole store.
func TestOnce(t *testing.T) {
	for _, unread := range []string{"", kv.Config} {
		g := newGuest(t, 2*time.Hour)
		g.remove()
		g.run("node-a", "web")
		g.sees()
		s, faults := g.mem.Client("collector")
		faults.Hook(failsFor(unread))
		r := NewRunner(Options{Store: s, Client: g.client(), Clock: g.clock, Owners: g.seen, Live: live{g.cluster}})
		if err := r.Once(t.Context(), g.wait); unread != "" {
			if g.has(g.addr); !errors.Is(err, errNoAnswer) {
				t.Errorf("without %s: %v", unread, err)
			}
		} else {
			g.must(err)
			g.has()
			g.must(g.verify())
		}
	}
}
