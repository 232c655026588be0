// SPDX-License-Identifier: Apache-2.0

package storecache_test

import (
	"context"
	"errors"
	"iter"
	"net/netip"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/allod/allod/internal/fixtures/storetest"
	"github.com/allod/allod/internal/storecache"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// A store with a cache passes the conformance suite.
func TestConformance(t *testing.T) {
	storetest.Run(t, func(*testing.T) datastore.Store {
		return storecache.New(memstore.New(memstore.Options{}).Store(), "node-a", storecache.Options{}).Store()
	})
}

const node = "node-a"

var (
	cidr  = netip.MustParsePrefix("10.0.0.0/30")
	mine  = datastore.Query{Node: node, MayBeStale: true}
	epoch = time.Date(2026, 12, 1, 10, 0, 0, 0, time.UTC)
)

// rig is a store with one block of the node, in which an address is in use.
type rig struct {
	t      *testing.T
	mem    *memstore.Store
	faults *memstore.Faults
	memory *storecache.Store
	tables datastore.Store

	mu     sync.Mutex
	forgot []netip.Prefix
}

func newRig(t *testing.T) *rig {
	r := &rig{t: t, mem: memstore.New(memstore.Options{})}
	b := r.block(1)
	if _, err := r.mem.Store().Blocks.Create(t.Context(), cidr, b); err != nil {
		t.Fatal(err)
	}
	s, f := r.mem.Client(node)
	r.faults = f
	r.memory = storecache.New(s, node, storecache.Options{Forgot: func(was datastore.Entry[netip.Prefix, block.Block]) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.forgot = append(r.forgot, was.Key)
	}})
	r.tables = r.memory.Store()
	return r
}

// block returns the node's block with n addresses in use.
func (r *rig) block(n int) block.Block {
	r.t.Helper()
	b, err := block.New(cidr, block.Host(node), 1, epoch)
	if err != nil {
		r.t.Fatal(err)
	}
	b, _ = b.Allocate(block.Request{N: n, Handle: "h", Type: block.Workload, Owner: block.Owner{Node: node, ContainerID: "c"}, Now: epoch})
	return b
}

// known lists the node's blocks from the cache, and returns the number of calls to the store.
func (r *rig) known() (list []datastore.Entry[netip.Prefix, block.Block], calls int) {
	r.t.Helper()
	before := len(r.faults.Ops())
	list, err := r.tables.Blocks.List(r.t.Context(), mine)
	if err != nil {
		r.t.Fatal(err)
	}
	return list, len(r.faults.Ops()) - before
}

func (r *rig) wantCalls(what string, want int) datastore.Entry[netip.Prefix, block.Block] {
	r.t.Helper()
	list, calls := r.known()
	if len(list) != 1 || calls != want {
		r.t.Fatalf("%s: %d blocks by %d calls, want 1 by %d: %v", what, len(list), calls, want, r.faults.Ops())
	}
	return list[0]
}

func TestMemoryFollowsItsOwnWrites(t *testing.T) {
	r := newRig(t)
	e := r.wantCalls("first", 1)
	r.wantCalls("again", 0)
	next, _ := e.Value.ReleaseHandle("h", epoch)
	e.Value = next
	if _, err := r.tables.Blocks.Update(t.Context(), e); err != nil {
		t.Fatal(err)
	}
	if got := r.wantCalls("after a write", 0); got.Value.Counts().Cooling != 1 {
		t.Errorf("memory has %+v", got.Value.Counts())
	}
	r.memory.Invalidate()
	r.wantCalls("after another process", 1)
}

// unlabelled is a table of blocks whose labels were removed, so that no list has the blocks.
type unlabelled struct {
	datastore.Table[netip.Prefix, block.Block]
}

func (unlabelled) List(context.Context, datastore.Query) ([]datastore.Entry[netip.Prefix, block.Block], error) {
	return nil, nil
}

// A block that is missing in a list is read before it counts as deleted (INV-10).
func TestBlockWithoutLabels(t *testing.T) {
	r := newRig(t)
	s := r.mem.Store()
	s.Blocks = unlabelled{s.Blocks}
	m := storecache.New(s, node, storecache.Options{Forgot: func(datastore.Entry[netip.Prefix, block.Block]) { t.Error("it is taken for lost") }})
	tables := m.Store()
	if _, err := tables.Blocks.Get(t.Context(), cidr); err != nil {
		t.Fatal(err)
	}
	for _, q := range []datastore.Query{{Node: node}, mine} {
		if list, err := tables.Blocks.List(t.Context(), q); len(list) != 1 || err != nil {
			t.Errorf("%+v: %d blocks, %v; want the one that there is", q, len(list), err)
		}
	}
}

// After a write of unknown outcome the block is settled before the cache answers (INV-7).
func TestMemoryInDoubt(t *testing.T) {
	for _, tt := range []struct {
		fault memstore.Fault
		calls int // a read; and a write with the same value if the lost write was not applied
	}{{memstore.LostReply, 1}, {memstore.LostRequest, 2}, {memstore.LateRequest, 2}, {memstore.Conflict, 1}} {
		t.Run(tt.fault.String(), func(t *testing.T) {
			r := newRig(t)
			e := r.wantCalls("first", 1)
			r.faults.Plan(1, tt.fault)
			e.Value, _ = e.Value.ReleaseHandle("h", epoch)
			if _, err := r.tables.Blocks.Update(t.Context(), e); err == nil {
				t.Fatal("the write was to fail")
			}
			r.wantCalls("after the fault", tt.calls)
			r.faults.Deliver()
			want, err := r.mem.Store().Blocks.Get(t.Context(), cidr)
			if err != nil {
				t.Fatal(err)
			}
			if got := r.wantCalls("later", 0); got.Rev != want.Rev || got.Value.Counts() != want.Value.Counts() {
				t.Errorf("memory has revision %s, %+v; the store %s, %+v", got.Rev, got.Value.Counts(), want.Rev, want.Value.Counts())
			}
		})
	}
}

// If a write to a block was lost and the store refuses further writes to it, the other blocks
// can still be used (case E5). The block is fenced as soon as the store accepts writes again.
func TestFrozenBlock(t *testing.T) {
	r := newRig(t)
	other := netip.MustParsePrefix("10.0.0.4/30")
	b, err := block.New(other, block.Host(node), 1, epoch)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := r.mem.Store().Blocks.Create(t.Context(), other, b); err != nil {
		t.Fatal(err)
	}
	list, _ := r.known()
	frozen := true
	r.faults.Plan(1, memstore.LateRequest)
	if _, err := r.tables.Blocks.Update(t.Context(), list[0]); err == nil {
		t.Fatal("the write was to get lost")
	}
	r.faults.Hook(func(_ context.Context, op memstore.Op) error {
		if frozen && op.Verb == memstore.Update {
			return datastore.Refused(errors.New("frozen"))
		}
		return nil
	})
	for _, calls := range []int{2, 0} { // a read and a write, then no call
		if list, n := r.known(); len(list) != 2 || n != calls {
			t.Errorf("%d blocks by %d calls, want 2 by %d", len(list), n, calls)
		}
	}
	frozen = false
	if _, err := r.tables.Blocks.List(t.Context(), datastore.Query{Node: node}); err != nil {
		t.Fatal(err)
	}
	r.known()
	if late := r.faults.Deliver(); !errors.Is(late[0], datastore.ErrConflict) {
		t.Errorf("the lost write has landed: %v", late)
	}
}

// A throttled write has changed nothing, so the cache stays valid. A throttled fence is not given up (INV-7).
func TestThrottledWrite(t *testing.T) {
	r := newRig(t)
	list, _ := r.known()
	throttle := func(_ context.Context, op memstore.Op) error {
		if op.Verb == memstore.Update || op.Verb == memstore.Create {
			return datastore.ErrBusy
		}
		return nil
	}
	r.faults.Hook(throttle)
	_, errUpdate := r.tables.Blocks.Update(t.Context(), list[0])
	_, errCreate := r.tables.Blocks.Create(t.Context(), list[0].Key, list[0].Value)
	if _, calls := r.known(); calls != 0 || !errors.Is(errUpdate, datastore.ErrBusy) || !errors.Is(errCreate, datastore.ErrBusy) {
		t.Errorf("%d calls after %v and %v", calls, errUpdate, errCreate)
	}

	r.faults.Hook(nil)
	r.faults.Plan(3, memstore.LateRequest)
	if _, err := r.tables.Blocks.Update(t.Context(), list[0]); err == nil {
		t.Fatal("the write was to get lost")
	}
	r.faults.Hook(throttle)
	if _, err := r.tables.Blocks.List(t.Context(), datastore.Query{Node: node, MayBeStale: true}); !errors.Is(err, datastore.ErrBusy) {
		t.Errorf("the cache answers while a lost write can still land: %v", err)
	}
}

// If a read begins before a write and is answered after the write, the answer is ignored. The
// same holds if the write released the node's last allocation in the block.
func TestLateAnswerIsNotBelieved(t *testing.T) {
	for owner, want := range map[string]int{node: 1, "node-b": 0} {
		t.Run("block of "+owner, func(t *testing.T) {
			r := newRig(t)
			late := &lateBlocks{Table: r.mem.Store().Blocks, meanwhile: func() {}}
			s := r.mem.Store()
			s.Blocks = late
			r.tables = storecache.New(s, node, storecache.Options{Forgot: func(datastore.Entry[netip.Prefix, block.Block]) {
				t.Error("the store is said to have forgotten")
			}}).Store()
			e := r.wantCalls("first", 0)
			e.Value = e.Value.WithAffinity(block.Host(owner), epoch)
			e, err := r.tables.Blocks.Update(t.Context(), e)
			if err != nil {
				t.Fatal(err)
			}
			late.meanwhile = sync.OnceFunc(func() {
				e.Value, _ = e.Value.ReleaseHandle("h", epoch)
				if _, err := r.tables.Blocks.Update(t.Context(), e); err != nil {
					t.Error(err)
				}
			})
			old, err := r.tables.Blocks.List(t.Context(), datastore.Query{Node: node})
			if err != nil || old[0].Value.Counts().Allocated != 1 {
				t.Fatalf("the answer was to be from before the write: %v, %v", old, err)
			}
			got, _ := r.known()
			if len(got) != want || want > 0 && got[0].Value.Counts().Cooling != 1 {
				t.Errorf("memory went back to %+v", got)
			}
			if _, err := r.tables.Blocks.List(t.Context(), datastore.Query{Node: node}); err != nil {
				t.Fatal(err)
			}
		})
	}
}

// The answer to a write is ignored if another node has written the block since, and that state
// was read.
func TestLateAcknowledgement(t *testing.T) {
	r := newRig(t)
	late := &lateWrites{Table: r.mem.Store().Blocks, meanwhile: func() {}}
	s := r.mem.Store()
	s.Blocks = late
	r.tables = storecache.New(s, node, storecache.Options{Forgot: func(datastore.Entry[netip.Prefix, block.Block]) {
		t.Error("the store is said to have forgotten")
	}}).Store()
	e := r.wantCalls("first", 0)
	late.meanwhile = sync.OnceFunc(func() {
		e, err := r.mem.Store().Blocks.Get(t.Context(), cidr)
		if err != nil {
			t.Error(err)
		}
		e.Value, _ = e.Value.Allocate(block.Request{N: 1, Handle: "h2", Type: block.Workload, Owner: block.Owner{Node: "node-b"}, Now: epoch})
		if _, err = r.mem.Store().Blocks.Update(t.Context(), e); err != nil {
			t.Error(err)
		}
		if _, err = r.tables.Blocks.Get(t.Context(), cidr); err != nil {
			t.Error(err)
		}
	})
	if _, err := r.tables.Blocks.Update(t.Context(), e); err != nil {
		t.Fatal(err)
	}
	if got := r.wantCalls("later", 0); got.Value.Counts().Allocated != 2 {
		t.Errorf("memory went back to %+v", got.Value.Counts())
	}
	if _, err := r.tables.Blocks.Get(t.Context(), cidr); err != nil {
		t.Fatal(err)
	}
}

// A list can lack a block that this node has just given up, while the answer to that write is
// on its way.
func TestListBeforeAcknowledgement(t *testing.T) {
	r := newRig(t)
	late := &lateWrites{Table: r.mem.Store().Blocks, meanwhile: func() {}}
	s := r.mem.Store()
	s.Blocks = late
	r.tables = storecache.New(s, node, storecache.Options{Forgot: func(datastore.Entry[netip.Prefix, block.Block]) {
		t.Error("the store is said to have forgotten")
	}}).Store()
	e := r.wantCalls("first", 0)
	e.Value = e.Value.WithAffinity(block.Host("node-b"), epoch)
	e, err := r.tables.Blocks.Update(t.Context(), e)
	if err != nil {
		t.Fatal(err)
	}
	late.meanwhile = func() {
		if list, err := r.tables.Blocks.List(t.Context(), datastore.Query{Node: node}); err != nil || len(list) != 0 {
			t.Errorf("%v, %v, want nothing", list, err)
		}
	}
	e.Value, _ = e.Value.ReleaseHandle("h", epoch)
	if _, err := r.tables.Blocks.Update(t.Context(), e); err != nil {
		t.Fatal(err)
	}
	if list, calls := r.known(); len(list) != 0 || calls != 0 {
		t.Errorf("memory has %v by %d calls", list, calls)
	}
}

// lateBlocks calls a function between the answer to a list and its return.
type lateBlocks struct {
	datastore.Table[netip.Prefix, block.Block]
	meanwhile func()
}

// lateWrites does the same for updates.
type lateWrites struct {
	datastore.Table[netip.Prefix, block.Block]
	meanwhile func()
}

func (b *lateWrites) Update(ctx context.Context, e datastore.Entry[netip.Prefix, block.Block]) (datastore.Entry[netip.Prefix, block.Block], error) {
	written, err := b.Table.Update(ctx, e)
	b.meanwhile()
	return written, err
}

func (b *lateBlocks) List(ctx context.Context, q datastore.Query) ([]datastore.Entry[netip.Prefix, block.Block], error) {
	list, err := b.Table.List(ctx, q)
	b.meanwhile()
	return list, err
}

// In a store that was restored from a backup the block has a lower sequence or another UID, or
// does not exist.
func TestStoreThatForgets(t *testing.T) {
	for name, lose := range map[string]func(*rig) error{
		"lower sequence": func(r *rig) error {
			before := r.mem.Snapshot()
			e, err := r.mem.Store().Blocks.Get(r.t.Context(), cidr)
			if err != nil {
				return err
			}
			e.Value, _ = e.Value.Allocate(block.Request{N: 1, Handle: "h2", Type: block.Workload, Owner: block.Owner{Node: node}, Now: epoch.Add(time.Hour)})
			if _, err = r.tables.Blocks.Update(r.t.Context(), e); err != nil {
				return err
			}
			r.mem.Restore(before)
			return nil
		},
		"a lower revision, where another has written since": func(r *rig) error {
			before := r.mem.Snapshot()
			for range 3 {
				e, err := r.tables.Blocks.Get(r.t.Context(), cidr)
				if err != nil {
					return err
				}
				if _, err = r.tables.Blocks.Update(r.t.Context(), e); err != nil {
					return err
				}
			}
			r.mem.Restore(before)
			e, err := r.mem.Store().Blocks.Get(r.t.Context(), cidr)
			if err != nil {
				return err
			}
			e.Value, _ = e.Value.Allocate(block.Request{N: 1, Handle: "h2", Type: block.Workload, Owner: block.Owner{Node: "node-b"}, Now: epoch.Add(time.Hour)})
			_, err = r.mem.Store().Blocks.Update(r.t.Context(), e)
			r.memory.Invalidate()
			return err
		},
		"another object": func(r *rig) error {
			e, err := r.mem.Store().Blocks.Get(r.t.Context(), cidr)
			if err != nil {
				return err
			}
			if err := r.mem.Store().Blocks.Delete(r.t.Context(), e); err != nil {
				return err
			}
			_, err = r.mem.Store().Blocks.Create(r.t.Context(), cidr, r.block(0))
			return err
		},
		"none": func(r *rig) error {
			e, err := r.mem.Store().Blocks.Get(r.t.Context(), cidr)
			if err != nil {
				return err
			}
			return r.mem.Store().Blocks.Delete(r.t.Context(), e)
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			r.wantCalls("first", 1)
			if err := lose(r); err != nil {
				t.Fatal(err)
			}
			if len(r.forgot) != 0 {
				t.Fatalf("told of %v before anything was read", r.forgot)
			}
			if _, err := r.tables.Blocks.List(t.Context(), datastore.Query{Node: node}); err != nil {
				t.Fatal(err)
			}
			if len(r.forgot) != 1 || r.forgot[0] != cidr {
				t.Errorf("told of %v", r.forgot)
			}
		})
	}
}

// If another process of the node releases the last address in a block, that is no sign of a
// restored store.
func TestStoreSharedWithTheNode(t *testing.T) {
	r := newRig(t)
	e := r.wantCalls("first", 1)
	e.Value, _ = e.Value.ReleaseHandle("h", epoch)
	e.Value = e.Value.WithAffinity(block.Host("node-b"), epoch)
	if _, err := r.mem.Store().Blocks.Update(t.Context(), e); err != nil {
		t.Fatal(err)
	}
	r.memory.Invalidate()
	if list, _ := r.known(); len(list) != 0 || len(r.forgot) != 0 {
		t.Errorf("memory has %v, told of %v", list, r.forgot)
	}
}

// The cache answers lists of watched tables, also while a watch is interrupted. It has this
// node's writes at once. Soon it also has writes of other nodes, and the content of a restored
// store.
func TestWatched(t *testing.T) {
	r := newRig(t)
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	wg.Go(func() {
		if err := r.memory.Run(ctx); !errors.Is(err, context.Canceled) {
			t.Errorf("Run: %v", err)
		}
	})
	defer func() { cancel(); wg.Wait() }()
	if err := r.memory.WaitSynced(ctx); err != nil {
		t.Fatal(err)
	}
	names := func() (out []string) {
		t.Helper()
		list, err := r.tables.Pools.List(ctx, datastore.Query{MayBeStale: true})
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range list {
			out = append(out, e.Key)
		}
		return out
	}
	create := func(s datastore.Store, name, cidr string) datastore.Entry[string, pool.Pool] {
		t.Helper()
		e, err := s.Pools.Create(ctx, name, pool.Pool{Name: name, Spec: pool.Spec{CIDR: netip.MustParsePrefix(cidr)}.WithDefaults()})
		if err != nil {
			t.Fatal(err)
		}
		return e
	}
	state := r.mem.Snapshot()
	own := create(r.tables, "own", "10.1.0.0/24")
	if got := names(); len(got) != 1 {
		t.Errorf("our own write is not known at once: %v", got)
	}
	create(r.mem.Store(), "other", "10.2.0.0/24")
	await(t, func() bool { return len(names()) == 2 })
	if err := r.tables.Pools.Delete(ctx, own); err != nil {
		t.Fatal(err)
	}
	if got := names(); len(got) != 1 || got[0] != "other" {
		t.Errorf("our own deletion is not known at once: %v", got)
	}
	r.faults.ResetWatches()
	create(r.mem.Store(), "later", "10.3.0.0/24")
	await(t, func() bool { return len(names()) == 2 })
	r.mem.Restore(state)
	await(t, func() bool { return len(names()) == 0 })
}

// told is a table of pools whose watch yields the changes that a test sends.
type told struct {
	datastore.Table[string, pool.Pool]
	changes chan datastore.Change[string, pool.Pool]
}

func (t told) Watch(ctx context.Context) iter.Seq2[datastore.Change[string, pool.Pool], error] {
	return func(yield func(datastore.Change[string, pool.Pool], error) bool) {
		for {
			select {
			case c := <-t.changes:
				if !yield(c, nil) {
					return
				}
			case <-ctx.Done():
				return
			}
		}
	}
}

// A watch that yields the creation of an object late does not bring back an object that this
// node has deleted since. Only a later state of the object does: a deleted pool may remain for
// a while.
func TestDeletedBeforeItIsTold(t *testing.T) {
	r := newRig(t)
	s, watch := r.mem.Store(), make(chan datastore.Change[string, pool.Pool])
	s.Pools = told{s.Pools, watch}
	r.memory = storecache.New(s, node, storecache.Options{})
	tables := r.memory.Store()
	go func() { watch <- datastore.Change[string, pool.Pool]{Kind: datastore.Synced} }()
	r.running()
	own, err := tables.Pools.Create(t.Context(), "own", pool.Pool{Name: "own", Spec: pool.Spec{CIDR: netip.MustParsePrefix("10.1.0.0/24")}.WithDefaults()})
	if err != nil {
		t.Fatal(err)
	}
	if err := tables.Pools.Delete(t.Context(), own); err != nil {
		t.Fatal(err)
	}
	later := own
	later.Rev += "0"
	for _, tt := range []struct {
		kind datastore.ChangeKind
		e    datastore.Entry[string, pool.Pool]
		want int
	}{{datastore.Put, own, 0}, {datastore.Put, later, 1}, {datastore.Deleted, later, 0}} {
		watch <- datastore.Change[string, pool.Pool]{Kind: tt.kind, Entry: tt.e}
		watch <- datastore.Change[string, pool.Pool]{Kind: datastore.Deleted} // an empty change; it returns when the one before has been applied
		if list, err := tables.Pools.List(t.Context(), datastore.Query{MayBeStale: true}); err != nil || len(list) != tt.want {
			t.Errorf("told %v at revision %s: %v, %v; want %d", tt.kind, tt.e.Rev, list, err, tt.want)
		}
	}
}

func await(t *testing.T, ok func() bool) {
	t.Helper()
	deadline := time.Now().Add(2 * time.Minute)
	for !ok() {
		if time.Now().After(deadline) {
			t.Fatal("it has not come to that")
		}
		<-time.After(time.Millisecond)
	}
}
