// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/internal/storecache"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

// load is the size of a node and its cluster.
type load struct{ pods, dels, nodes int }

// loadedNode is an agent's backend with its cache, on a store in memory.
type loadedNode struct {
	*backend
	tb     testing.TB
	blocks *plainBlocks
}

// plainBlocks is a table of one node's blocks. It encodes nothing, so its own cost hides none of the agent's.
type plainBlocks struct {
	datastore.Table[netip.Prefix, block.Block]
	callTime time.Duration

	mu      sync.Mutex
	entries map[netip.Prefix]datastore.Entry[netip.Prefix, block.Block]
	calls   int
}

func (t *plainBlocks) beginCall() (end func()) {
	if t.callTime > 0 {
		<-time.After(t.callTime)
	}
	t.mu.Lock()
	t.calls++
	return t.mu.Unlock
}

func (t *plainBlocks) List(context.Context, datastore.Query) ([]datastore.Entry[netip.Prefix, block.Block], error) {
	defer t.beginCall()()
	return slices.Collect(maps.Values(t.entries)), nil
}

func (t *plainBlocks) Create(ctx context.Context, cidr netip.Prefix, b block.Block) (datastore.Entry[netip.Prefix, block.Block], error) {
	return t.Update(ctx, datastore.Entry[netip.Prefix, block.Block]{Key: cidr, Value: b, UID: cidr.String()})
}

func (t *plainBlocks) Update(_ context.Context, e datastore.Entry[netip.Prefix, block.Block]) (datastore.Entry[netip.Prefix, block.Block], error) {
	defer t.beginCall()()
	if e.Rev != t.entries[e.Key].Rev {
		return e, datastore.ErrConflict
	}
	e.Rev = datastore.Rev(fmt.Sprint(t.calls))
	t.entries[e.Key] = e
	return e, nil
}

func newLoadedNode(tb testing.TB, l load) *loadedNode {
	tb.Helper()
	must := func(_ any, err error) {
		tb.Helper()
		if err != nil {
			tb.Fatal(err)
		}
	}
	ctx, cancel := context.WithCancel(tb.Context())
	mem := memstore.New(memstore.Options{})
	spec := pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/8"), BlockSize: 26}.WithDefaults()
	must(mem.Store().Pools.Create(ctx, "v4", pool.Pool{Name: "v4", Spec: spec}))
	config := datastore.ConfigDefaults()
	config.MaxBlocksPerHost = 100
	must(mem.Store().Config.Create(ctx, datastore.DefaultConfig, config))
	for i := range l.nodes {
		cidr := netip.PrefixFrom(netip.AddrFrom4([4]byte{10, byte(i >> 8), byte(i), 0}), spec.BlockSize)
		key := datastore.AffinityKey{Owner: block.Host(fmt.Sprint("other-", i)), CIDR: cidr}
		must(mem.Store().Affinities.Create(ctx, key, datastore.Affinity{State: datastore.Confirmed, Pool: "v4"}))
	}
	blocks := &plainBlocks{entries: map[netip.Prefix]datastore.Entry[netip.Prefix, block.Block]{}}
	store := mem.Store()
	store.Blocks = blocks
	cache := storecache.New(store, "node-a", storecache.Options{})
	var running sync.WaitGroup
	running.Go(func() { _ = cache.Run(ctx) })
	tb.Cleanup(func() { cancel(); running.Wait() })
	must(nil, cache.WaitSynced(ctx))
	lib := ipam.New(cache.Store(), ipam.Options{Warm: &ipam.Warm{Known: cache.Known, Gather: writeInterval}})
	n := &loadedNode{tb: tb, blocks: blocks}
	n.backend = newBackend(&plainNode{IPAM: lib, Node: pool.Node{Name: "node-a"}}, tb.TempDir(), cache.Invalidate)
	for i := range l.pods {
		n.addPod(i)
	}
	for i := range l.dels {
		n.dels.add(numberedSandbox(-1-i), time.Now(), true)
	}
	return n
}

func numberedSandbox(i int) agentapi.DelRequest {
	id := fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, i)))
	return agentapi.DelRequest{Attachment: attachment(id), Pod: agentapi.Pod{Namespace: "shop", Name: fmt.Sprint("web-", i), UID: id[:36]}}
}

func (n *loadedNode) addPod(i int) {
	s := numberedSandbox(i)
	if _, err := n.Add(n.tb.Context(), agentapi.AddRequest{Attachment: s.Attachment, Pod: s.Pod, Num4: 1}); err != nil {
		n.tb.Error(err)
	}
}

func (n *loadedNode) deletePod(i int) {
	if err := n.Del(n.tb.Context(), numberedSandbox(i)); err != nil {
		n.tb.Error(err)
	}
}

// newPods is the number of the first pod that is not part of a load.
const newPods = 1 << 20

func BenchmarkAddAndDel(b *testing.B) {
	// Each load leaves 25 pods in the node's last block, so that the writes are of the same size.
	for _, l := range []load{{pods: 25, nodes: 50}, {pods: 2521, nodes: 50}, {pods: 25, nodes: 50, dels: 120_000}, {pods: 25, nodes: 5000}} {
		b.Run(fmt.Sprintf("%+v", l), func(b *testing.B) {
			n := newLoadedNode(b, l)
			b.ReportAllocs()
			for i := newPods; b.Loop(); i++ {
				n.addPod(i)
				n.deletePod(i)
			}
		})
	}
}

// An ADD and its DEL make one write each. They copy the node's list of blocks, but not its pods, and start no
// attempt on a full block.
func TestCostOfAddAndDel(t *testing.T) {
	measure := func(l load) (objects, bytes float64) {
		const rounds = 50
		n := newLoadedNode(t, l)
		callsBefore := n.blocks.calls
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		for i := range rounds {
			n.addPod(newPods + i)
			n.deletePod(newPods + i)
		}
		runtime.ReadMemStats(&after)
		if calls := n.blocks.calls - callsBefore; calls != 2*rounds {
			t.Errorf("%+v: %d calls for %d requests", l, calls, 2*rounds)
		}
		return float64(after.Mallocs-before.Mallocs) / rounds, float64(after.TotalAlloc-before.TotalAlloc) / rounds
	}
	const morePods, bytesPerPod = 10 * 64, 100 // one copy of a record takes over 400
	fewObjects, fewBytes := measure(load{pods: 25})
	objects, bytes := measure(load{pods: 25 + morePods})
	if objects > 1.15*fewObjects || bytes > fewBytes+morePods*bytesPerPod {
		t.Errorf("%.0f objects of %.0f bytes with many pods, %.0f of %.0f with few", objects, bytes, fewObjects, fewBytes)
	}
}

// While pods come and go all over the node's blocks, an ADD does not queue for one block after the other. The
// clock is simulated, so the time of an ADD counts the calls and pauses that it has waited for.
func TestAddWaitsForFewWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const pods, replaced, interval, callTime = 1000, 200, 5 * time.Millisecond, 20 * time.Millisecond
		n := newLoadedNode(t, load{pods: pods})
		n.blocks.callTime = callTime
		took := make([]time.Duration, replaced)
		var requests sync.WaitGroup
		for i, old := range rand.New(rand.NewPCG(1, 2)).Perm(pods)[:replaced] {
			requests.Go(func() { n.deletePod(old) })
			requests.Go(func() {
				began := time.Now()
				n.addPod(newPods + i)
				took[i] = time.Since(began)
			})
			<-time.After(interval)
		}
		requests.Wait()
		slices.Sort(took)
		if calls := took[replaced*99/100] / callTime; calls > 6 {
			t.Errorf("one ADD of a hundred has waited for %d calls or more", calls)
		}
	})
}

// Many DELs are remembered, and leave nothing behind when they expire. If each request looked at all of them,
// this test would take a minute.
func TestManyDels(t *testing.T) {
	const count = 30_000
	var dels servedDels
	now := time.Now()
	sandbox := func(i int) agentapi.DelRequest {
		return agentapi.DelRequest{Attachment: attachment(strconv.Itoa(i)), Pod: agentapi.Pod{UID: strconv.Itoa(i)}}
	}
	for i := range count {
		s := sandbox(i)
		dels.markAllUncertain()
		dels.forget(s.Attachment, s.Pod.UID)
		dels.add(s, now, true)
	}
	if !dels.hadDel(podOwner(sandbox(0).Attachment, sandbox(0).Pod)) || dels.isComplete(sandbox(0)) || !dels.isComplete(sandbox(count-1)) {
		t.Error("the first DEL must be remembered as uncertain, and the last as certain")
	}
	for range 3 {
		dels.add(sandbox(count), now.Add(rememberDelsFor+time.Second), false)
	}
	if sizes := []int{dels.byAge.Len(), len(dels.byContainer), len(dels.byPod)}; !slices.Equal(sizes, []int{1, 1, 1}) {
		t.Errorf("the list and its indexes have %v entries, want only the last DEL", sizes)
	}
}

// The first checks run while the cache is still listing.
func TestCheckOfBridgesMakesNoCall(t *testing.T) {
	onWiredNode(t, func(n *wiredNode) {
		n.start()
		n.stop()
		store, faults := n.mem.Client("next agent")
		store.Spaces = n.store.Spaces
		store.Spaces.Pools = store.Pools // the agent lists the pools of all spaces
		faults.Hook(func(_ context.Context, o memstore.Op) error {
			t.Errorf("the check has made the call %s", o)
			return nil
		})
		n.buildAllocator(store, nil) // nothing runs its cache
		n.must(n.checkBridges(t.Context()))
	})
}
