// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/utils/clock"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

// same gives one answer for every node, and one for every owner.
type same struct{ node, owner owner.Presence }

func (s same) Node(string) owner.Presence { return s.node }

func (s same) Owners(of ...owner.Holder) []owner.Presence {
	return Each(of, func(owner.Holder) owner.Presence { return s.owner })
}

// sameLive gives the answers of same as LiveLookup.
type sameLive struct{ same }

func (s sameLive) Node(context.Context, string) (owner.Presence, error) { return s.node, nil }

func (s sameLive) Owner(context.Context, owner.Holder) (owner.Presence, error) { return s.owner, nil }

// backSoon is a cluster with one node, which is missing only in the first live read. Its pods are
// static.
type backSoon struct{ reads int }

func (b *backSoon) Node(context.Context, string) (owner.Presence, error) {
	b.reads++
	return presence(b.reads > 1), nil
}

func (*backSoon) Owner(context.Context, owner.Holder) (owner.Presence, error) {
	return owner.NodeBound, nil
}

// Case D5: a node comes back while a Plan is carried out, which takes minutes. From then on the
// node keeps its addresses and blocks.
func TestNodeIsBackAmidReleases(t *testing.T) {
	c := newCluster(t)
	c.pool("v4", "10.0.0.0/24", 26)
	for range releaseBatch + 50 {
		c.run("node-a", "web")
	}
	c.hear()
	plan, _ := c.state.Scan(same{owner.Absent, owner.NodeBound}, c.clock.Now())
	NewRunner(Options{Store: c.mem.Store(), Client: c.client(), Live: &backSoon{}}).carryOut(t.Context(), plan)
	held := 0
	for _, b := range c.blocks() {
		held += b.Counts().Allocated
		if b.Affinity.IsZero() {
			t.Errorf("block %v was taken from it", b.CIDR)
		}
	}
	if held != 50 {
		t.Errorf("%d addresses are left, want 50", held)
	}
}

// The grace period belongs to the owner. If the node was gone before, the period is not shorter. A
// watch that breaks now and then does not make the period endless.
func TestGraceIsOfTheOwner(t *testing.T) {
	for name, tc := range map[string]struct {
		seen []same // every five minutes
		want int    // leaks in the end
	}{
		"the node was gone before":           {[]same{{owner.Absent, owner.Present}, {owner.Absent, owner.Present}, {owner.Absent, owner.Present}, {owner.Absent, owner.Present}, {owner.Present, owner.Absent}}, 0},
		"the watch breaks":                   {[]same{{owner.Present, owner.Absent}, {owner.Present, owner.Unknown}, {owner.Present, owner.Absent}, {owner.Present, owner.Absent}}, 1},
		"it is broken for long":              {[]same{{owner.Present, owner.Absent}, {owner.Present, owner.Unknown}, {owner.Present, owner.Unknown}, {owner.Present, owner.Unknown}, {owner.Present, owner.Absent}}, 0}, // the node may have been silent
		"the pod was seen again":             {[]same{{owner.Present, owner.Absent}, {owner.Present, owner.Absent}, {owner.Present, owner.Present}, {owner.Present, owner.Absent}}, 0},
		"the node is unknown, and then back": {[]same{{owner.Absent, owner.Absent}, {owner.Absent, owner.Absent}, {owner.Unknown, owner.Absent}, {owner.Present, owner.Absent}}, 0},
		"the node stays unknown":             {[]same{{owner.Absent, owner.Absent}, {owner.Unknown, owner.Absent}, {owner.Unknown, owner.Absent}, {owner.Unknown, owner.Absent}}, 1},
		"it was a node that breaks":          {[]same{{owner.Absent, owner.Unknown}, {owner.Present, owner.Unknown}, {owner.Present, owner.Unknown}, {owner.Present, owner.Absent}}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			c.pool("v4", "10.0.0.0/24", 26)
			c.run("node-a", "web")
			c.hear()
			var plan Plan
			for _, lookup := range tc.seen {
				plan, _ = c.state.Scan(lookup, c.clock.Now())
				c.wait(5 * time.Minute)
			}
			if len(plan.Leaks) != tc.want {
				t.Errorf("leaks: %+v", plan.Leaks)
			}
		})
	}
}

// An interface may have several addresses of a family, but the pod reports only one. None of the
// addresses is a candidate.
func TestSeveralAddressesOfAnInterface(t *testing.T) {
	c := newCluster(t)
	c.pool("v4", "10.0.0.0/24", 26)
	o := block.Owner{Network: "net", Namespace: "shop", Pod: "web", PodUID: "u", ContainerID: "c", IfName: "eth0", Node: "node-a"}
	r := autoAssign(o)
	r.Num4 = 2
	got, err := c.client().Attach(t.Context(), ipam.AttachRequest{AutoAssignRequest: r})
	c.must(err)
	c.hear()
	for _, a := range got.V4 {
		lookup := &reports{c, a.Addr}
		c.state.Scan(lookup, c.clock.Now())
		c.wait(time.Hour)
		if _, seen := c.state.Scan(lookup, c.clock.Now()); len(seen.Suspects) != 0 {
			t.Errorf("%v is reported: %+v", a.Addr, seen.Suspects)
		}
	}
}

// Case D15: if there are more claims than a Plan can have, each claim gets its turn in a later
// Plan.
func TestManyClaimsTakeTurns(t *testing.T) {
	s := NewState()
	s.ApplyAffinity(datastore.Change[datastore.AffinityKey, datastore.Affinity]{})
	for i := range 2*Batch + 500 {
		k := datastore.AffinityKey{Owner: block.Host("node-a"), CIDR: netip.PrefixFrom(netip.AddrFrom4([4]byte{10, byte(i >> 8), byte(i), 0}), 26)}
		s.ApplyAffinity(datastore.Change[datastore.AffinityKey, datastore.Affinity]{
			Kind: datastore.Put, Entry: datastore.Entry[datastore.AffinityKey, datastore.Affinity]{Key: k, Value: datastore.Affinity{State: datastore.Confirmed}},
		})
	}
	now, planned := time.Now(), map[datastore.AffinityKey]bool{}
	s.Scan(same{owner.Present, owner.Present}, now)
	for range 3 {
		now = now.Add(time.Hour)
		plan, _ := s.Scan(same{owner.Present, owner.Present}, now)
		for _, k := range plan.Claims {
			planned[k] = true
		}
		s.Scan(same{owner.Present, owner.Present}, now) // only looks
		s.plans++                                       // in vain
		if !plan.Cut || len(plan.Claims) != Batch {
			t.Errorf("%d claims, cut %t", len(plan.Claims), plan.Cut)
		}
	}
	if len(planned) != 2*Batch+500 {
		t.Errorf("%d claims had their turn", len(planned))
	}
}

// running is a Runner at work in a synctest bubble, on a store with one pool.
func running(t *testing.T, live LiveLookup, hook func(context.Context, memstore.Op) error) (*memstore.Store, *told) {
	t.Helper()
	mem := memstore.New(memstore.Options{ActivateLater: true})
	s, faults := mem.Client("collector")
	faults.Hook(hook)
	saw := &told{}
	r := NewRunner(Options{Store: s, Client: ipam.New(s, ipam.Options{Clock: clock.RealClock{}}), Owners: noPods{}, Live: live, Observer: saw})
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- r.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-ended; !errors.Is(err, context.Canceled) {
			t.Errorf("ended with %v", err)
		}
	})
	spec := pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/24")}.WithDefaults()
	if _, err := mem.Store().Pools.Create(t.Context(), "v4", pool.Pool{Name: "v4", Spec: spec}); err != nil {
		t.Fatal(err)
	}
	after(time.Minute)
	return mem, saw
}

// A release that fails for days is tried and reported once in each pass, not all the time.
func TestFailuresAreTriedLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem, saw := running(t, noLivePods{}, func(_ context.Context, o memstore.Op) error {
			if o.Table == "blocks" && o.Write > 0 {
				return fmt.Errorf("%w: by a policy", datastore.ErrRefused)
			}
			return nil
		})
		o := block.Owner{Network: "net", Namespace: "shop", Pod: "web", PodUID: "u1", ContainerID: "c1", IfName: "eth0", Node: "node-a"}
		if _, err := ipam.New(mem.Store(), ipam.Options{}).Attach(t.Context(), ipam.AttachRequest{AutoAssignRequest: autoAssign(o)}); err != nil {
			t.Fatal(err)
		}
		const days = 2
		after(days * 24 * time.Hour)
		saw.mu.Lock()
		defer saw.mu.Unlock()
		if most := days*24*int(time.Hour/maxPassInterval) + 20; len(saw.failed) < most/2 || saw.passes > most {
			t.Errorf("%d failures in %d passes, want at most %d", len(saw.failed), saw.passes, most)
		}
	})
}

// Frequent changes of a pool do not delay the passes.
func TestPoolChangesPutNothingOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem, saw := running(t, noLivePods{}, nil)
		saw.mu.Lock()
		before := saw.passes
		saw.mu.Unlock()
		for i := range 100 {
			e, err := mem.Store().Pools.Get(t.Context(), "v4")
			if err != nil {
				t.Fatal(err)
			}
			e.Value.Spec.NATOutgoing = i%2 == 0
			if _, err := mem.Store().Pools.Update(t.Context(), e); err != nil && !errors.Is(err, datastore.ErrConflict) {
				t.Fatal(err)
			}
			after(changeDelay - 100*time.Millisecond)
		}
		saw.mu.Lock()
		defer saw.mu.Unlock()
		if saw.passes < before+20 {
			t.Errorf("%d passes in 90 seconds", saw.passes-before)
		}
	})
}

// An operator creates many pools while leaks are released. Only one activation runs beside the
// release, because each activation reads every block.
func TestActivationsDoNotPileUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lists, most atomic.Int64
		mem, _ := running(t, slowPods{}, func(_ context.Context, o memstore.Op) error {
			if o.Table == "blocks" && o.Verb == memstore.List {
				most.Store(max(most.Load(), lists.Add(1)))
				after(20 * time.Second)
				lists.Add(-1)
			}
			return nil
		})
		o := block.Owner{Network: "net", Namespace: "shop", Pod: "web", PodUID: "u1", ContainerID: "c1", IfName: "eth0", Node: "node-a"}
		if _, err := ipam.New(mem.Store(), ipam.Options{}).Attach(t.Context(), ipam.AttachRequest{AutoAssignRequest: autoAssign(o)}); err != nil {
			t.Fatal(err)
		}
		after(datastore.ConfigDefaults().LeakGracePeriod + 2*maxPassInterval - time.Minute) // the release is under way
		for i := range 30 {
			spec := pool.Spec{CIDR: netip.PrefixFrom(netip.AddrFrom4([4]byte{10, 1, byte(i), 0}), 24)}.WithDefaults()
			name := fmt.Sprintf("p%d", i)
			if _, err := mem.Store().Pools.Create(t.Context(), name, pool.Pool{Name: name, Spec: spec}); err != nil {
				t.Fatal(err)
			}
			after(2 * time.Second)
		}
		after(2 * time.Minute)
		if n := most.Load(); n != 1 {
			t.Errorf("%d lists of all blocks at the same time", n)
		}
		pools, err := mem.Store().Pools.List(t.Context(), datastore.Query{})
		if err != nil {
			t.Fatal(err)
		}
		for _, p := range pools {
			if !p.Value.Status.Allocatable {
				t.Errorf("pool %s is not admitted", p.Key)
			}
		}
		after(2 * time.Hour) // the release ends
	})
}
