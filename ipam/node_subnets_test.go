// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

func withNodeSubnets(s *pool.Spec) { s.BlockSize, s.NodeSubnets = 30, true }

// fillNode starts pods on a node until one is refused, and returns their number and the refusal.
func (w *world) fillNode(node string, change func(*AttachRequest)) (int, error) {
	for n := 0; ; n++ {
		r := request(pod(node, fmt.Sprint(node, n), fmt.Sprint(node, n)), 1, 0)
		change(&r)
		if _, err := w.attach(w.c, r); err != nil {
			return n, err
		}
	}
}

func fromPools(pools ...string) func(*AttachRequest) {
	return func(r *AttachRequest) { r.Pools4 = pools }
}

func TestNodeSubnetsAffectOnlyTheirPool(t *testing.T) {
	w := newWorld(t)
	w.pool("rail", "10.0.0.0/29", withNodeSubnets)
	w.pool("lan", "10.1.0.0/29", size(30))
	if n, err := w.fillNode("node-a", fromPools("rail")); n != 4 || !errors.Is(err, ErrExhausted) || !strings.Contains(err.Error(), "/30 of node node-a is full") ||
		strings.Contains(err.Error(), "strictAffinity") {
		t.Errorf("%d pods, then %v", n, err)
	}
	idle := request(pod("node-b", "idle", "idle"), 1, 0)
	idle.Pools4 = []string{"rail"}
	free := w.mustGet(w.c, idle)
	w.mustDetach(idle.Owner)
	w.pass(time.Hour)
	if n, err := w.fillNode("node-c", fromPools("rail")); n != 0 || !strings.Contains(err.Error(), "other nodes have all its blocks") {
		t.Errorf("a third node has started %d pods, then %v", n, err)
	}
	for _, node := range []string{"node-a", "node-c"} {
		static := request(pod(node, "static", "static"), 0, 0)
		static.Addrs = free
		if _, err := w.attach(w.c, static); !errors.Is(err, ErrStrictAffinity) || !strings.Contains(err.Error(), "nodeSubnets") {
			t.Errorf("%s asks for an address of node-b: %v", node, err)
		}
	}
	other := request(pod("node-e", "lan", "lan"), 1, 0)
	other.Pools4 = []string{"lan"}
	w.mustGet(w.c, other)
	if n, _ := w.fillNode("node-d", fromPools("lan")); n != 7 {
		t.Errorf("in the other pool a node has got %d of the 7 free addresses", n)
	}
	w.verify()
}

func TestStaticAddressGetsNoSecondSubnet(t *testing.T) {
	w := newWorld(t)
	w.pool("rail", "10.0.0.0/28", withNodeSubnets)
	for i, addr := range []string{"10.0.0.1", "10.0.0.9"} {
		r := request(pod("node-a", addr, addr), 0, 0)
		r.Addrs = []netip.Addr{addrOf(addr)}
		if _, err := w.attach(w.c, r); errors.Is(err, ErrStrictAffinity) != (i == 1) {
			t.Errorf("%s: %v", addr, err)
		}
	}
}

// Each process asks for an address of another block, so only the affinities can tell them of each other.
func TestConcurrentRequestsGetOneSubnet(t *testing.T) {
	for range 20 {
		w := newWorld(t)
		w.pool("rail", "10.0.0.0/27", withNodeSubnets)
		var requests sync.WaitGroup
		for i := range 8 {
			c, _ := w.process(fmt.Sprint("p", i))
			r := request(pod("node-a", fmt.Sprint(i), fmt.Sprint(i)), 0, 0)
			r.Addrs = []netip.Addr{netip.AddrFrom4([4]byte{10, 0, 0, byte(4 * i)})}
			requests.Go(func() { _, _ = c.Attach(t.Context(), r) }) // at most one can succeed
		}
		requests.Wait()
		if n := len(w.blocks()); n > 1 {
			t.Fatalf("the node has %d blocks", n)
		}
	}
}

func TestLateBlockIsNoSecondSubnet(t *testing.T) {
	w := newWorld(t)
	w.pool("rail", "10.0.0.0/28", withNodeSubnets)
	first := request(pod("node-a", "first", "first"), 0, 0)
	first.Addrs = []netip.Addr{addrOf("10.0.0.1")}
	w.mustGet(w.c, first)
	w.putBlock("10.0.0.8/30", block.Host("node-a"))
	if n, _ := w.fillNode("node-a", fromPools()); n != 3 {
		t.Errorf("%d more pods have started in a subnet with 3 free addresses", n)
	}
}

func TestBridgeStaysInThePoolOfItsSubnet(t *testing.T) {
	for isBridge, want := range map[bool]int{true: 2, false: 6} {
		w := newWorld(t)
		for i, cidr := range []string{"10.0.0.0/28", "10.0.1.0/28"} {
			w.pool(fmt.Sprint("part-", i), cidr, func(s *pool.Spec) { withNodeSubnets(s); s.Gateway.First = true })
		}
		if n, err := w.fillNode("node-a", func(r *AttachRequest) { r.BlockMask, r.Segment = true, isBridge }); n != want {
			t.Errorf("a bridge: %t; %d pods, then %v", isBridge, n, err)
		}
	}
}

func TestStaticAddressStaysInThePoolOfTheBridge(t *testing.T) {
	w := newWorld(t)
	for i, addr := range []string{"10.0.1.2", "10.0.0.2"} {
		w.pool(fmt.Sprint("part-", i), addr[:len(addr)-1]+"0/28", func(s *pool.Spec) { withNodeSubnets(s); s.Gateway.First = true })
		r := request(pod("node-a", addr, addr), 0, 0)
		r.Addrs, r.BlockMask, r.Segment = []netip.Addr{addrOf(addr)}, true, true
		if _, err := w.attach(w.c, r); errors.Is(err, ErrNoPool) != (i == 1) {
			t.Errorf("%s: %v", addr, err)
		}
	}
}

// A request of another network can give the node a second subnet, in a pool that would go first.
func TestBridgeStaysInItsOldestSubnet(t *testing.T) {
	w := newWorld(t)
	for _, n := range []int{1, 0} {
		name := fmt.Sprint("part-", n)
		w.pool(name, fmt.Sprintf("10.0.%d.0/28", n), func(s *pool.Spec) { withNodeSubnets(s); s.Gateway.First = true })
		r := request(pod("node-a", name, name), 1, 0)
		r.Pools4 = []string{name}
		w.mustGet(w.c, r)
		w.pass(time.Minute)
	}
	r := request(pod("node-a", "u", "c"), 1, 0)
	r.BlockMask, r.Segment = true, true
	if got, err := w.attach(w.c, r); err != nil || !netip.MustParsePrefix("10.0.1.0/28").Contains(got[0]) {
		t.Errorf("got %v, %v", got, err)
	}
}

func TestStickyPodAvoidsNodeSubnets(t *testing.T) {
	w := newWorld(t)
	w.pool("a-rail", "10.0.0.0/28", withNodeSubnets)
	r := inSet("node-a", 1)
	r.Num6 = 0
	if _, err := w.attach(w.c, r); !errors.Is(err, ErrCannotStay) || !strings.Contains(err.Error(), "nodeSubnets") {
		t.Fatalf("with only that pool: %v", err)
	}
	lan := w.pool("lan", "10.1.0.0/28", nil)
	had := w.mustGet(w.c, r)
	w.mustDetach(r.Owner)
	next := inSet("node-b", 2)
	next.Num6 = 0
	if got := w.mustGet(w.c, next); !lan.Spec.CIDR.Contains(had[0]) || !slices.Equal(got, had) {
		t.Errorf("the pod had %v, and has %v on the next node", had, got)
	}
}

func TestNobodyTakesTheLastBlockWithAGateway(t *testing.T) {
	for _, gateway := range []pool.Gateway{{First: true}, {Second: true}} {
		w := newWorld(t)
		w.pool("rail", "10.0.0.0/29", func(s *pool.Spec) { s.BlockSize, s.Gateway = 30, gateway })
		for _, addr := range []string{"10.0.0.6", "10.0.0.2"} {
			r := request(pod("node-a", addr, addr), 0, 0)
			r.Addrs = []netip.Addr{addrOf(addr)}
			w.mustGet(w.c, r)
			w.mustDetach(r.Owner)
			w.pass(time.Hour)
		}
		if n, _ := w.fillNode("node-b", fromPools()); n != 6 {
			t.Errorf("the other node has got %d of 6 addresses", n)
		}
		if older, newer := w.block("10.0.0.4/30"), w.block("10.0.0.0/30"); older.Affinity != block.Host("node-a") || newer.Affinity != block.Host("node-b") {
			t.Errorf("the older block is of %v, and the newer one of %v", older.Affinity, newer.Affinity)
		}
	}
}

func TestNodeSubnetsAreRefusedWhileANodeIsSpread(t *testing.T) {
	for node, addr := range map[string]string{"node-a": "10.0.0.9", "node-b": "10.0.0.201"} { // a second block, and a borrowed address
		editInBothStores(t, func(w *world, _ AttachRequest, edit func(func(*pool.Spec)) pool.Pool) {
			spread := request(pod(node, "u2", "c2"), 0, 0)
			spread.Addrs = []netip.Addr{addrOf(addr)}
			w.mustGet(w.c, spread)
			set := func(s *pool.Spec) { s.NodeSubnets = true }
			p := edit(set)
			if p.Spec.NodeSubnets || !p.Status.Allocatable || (p.Edit != nil && !strings.Contains(p.Edit.Message, "node "+node)) {
				w.t.Fatalf("the pool is %+v", p)
			}
			w.mustDetach(spread.Owner)
			_ = w.c.ReleaseAffinity(w.t.Context(), datastore.AffinityKey{Owner: block.Host(node), CIDR: netip.MustParsePrefix("10.0.0.8/29")}, true) // only node-a has it
			if p := edit(set); !p.Spec.NodeSubnets || p.Edit != nil || !slices.Contains(p.Features, pool.FeatureNodeSubnets) {
				w.t.Errorf("without the obstacle the pool is %+v", p)
			}
			if p := edit(func(s *pool.Spec) { s.NodeSubnets = false }); p.Spec.NodeSubnets || len(p.Features) > 0 || !p.Status.Allocatable {
				w.t.Errorf("without the field the pool is %+v", p)
			}
		})
	}
}

// The collector goes on claiming blocks in a pool that has lost its ranges for pods.
func TestBorrowerChecksThePoolOfAVirtualHome(t *testing.T) {
	w := newWorld(t)
	w.pool("lan", "10.0.0.0/30", size(30))
	b := Booking{Addr: addrOf("10.0.0.1"), Handle: "service", Type: block.LoadBalancer}
	w.create(nil, errors.Join(w.c.BookVirtual(t.Context(), "load-balancer", []Booking{b})...))
	stale, err := w.mem.Store().Pools.List(t.Context(), datastore.Query{})
	w.create(stale, err)
	w.changePool("lan", func(s *pool.Spec) { s.AllowedUses = []pool.Use{pool.UseLoadBalancer} })
	store := w.mem.Store()
	store.Pools = stalePools{store.Pools, stale}
	if got, err := New(store, Options{Clock: w.clock}).Attach(t.Context(), request(pod("node-a", "u1", "c1"), 1, 0)); !errors.Is(err, ErrNoPool) {
		t.Errorf("got %v, %v", got.All(), err)
	}
}

// stalePools has a cache that has stopped.
type stalePools struct {
	datastore.Table[string, pool.Pool]
	cached []datastore.Entry[string, pool.Pool]
}

func (t stalePools) List(ctx context.Context, q datastore.Query) ([]datastore.Entry[string, pool.Pool], error) {
	if q.MayBeStale {
		return t.cached, nil
	}
	return t.Table.List(ctx, q)
}
