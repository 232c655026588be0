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

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// After a change of blockSize, an address in use is recorded in the block that has it. No block is created
// that would overlap another (INV-1).
func TestAddressesInUseAfterAChangeOfBlockSize(t *testing.T) {
	for _, bits := range []int{28, 25} {
		t.Run(fmt.Sprint(bits), func(t *testing.T) {
			w := newWorld(t)
			w.pool("v4", "10.0.0.0/24", size(26))
			web := pod("node-a", "u1", "c1")
			had := w.mustAttach(web, 1, 0)[0]
			pools := w.mem.Store().Pools
			e, err := pools.Get(t.Context(), "v4")
			if err != nil {
				t.Fatal(err)
			}
			e.Value.Spec.BlockSize = bits
			if _, err := pools.Update(t.Context(), e); err != nil {
				t.Fatal(err)
			}
			old := w.blocks()[0].Key
			free := old.Addr().Next()
			if free == had {
				free = free.Next()
			}
			other := pod("node-b", "u2", "c2")
			given := AssignIPRequest{Addr: had, InUse: true, AutoAssignRequest: AutoAssignRequest{
				Handle: "h", Type: block.Workload, Owner: other, Host: pool.Node{Name: "node-b"},
			}}
			if got, err := w.c.AssignIP(t.Context(), given); !errors.Is(err, ErrAddressInUse) {
				t.Errorf("another's address: %+v, %v", got, err)
			}
			// The buddy of the old block is in the same block of 25 bits as the old block.
			buddy := netip.AddrFrom4([4]byte{10, 0, 0, old.Addr().As4()[3] ^ 64})
			booking := func(a netip.Addr) Booking { return Booking{Addr: a, Handle: "h", Type: block.Workload, Owner: other} }
			errs := w.c.Book(t.Context(), pool.Node{Name: "node-b"}, []Booking{booking(had), booking(free), booking(buddy)})
			wantBuddy := map[int]error{25: ErrNoPool}[bits]
			if !errors.Is(errs[0], ErrAddressInUse) || errs[1] != nil || !errors.Is(errs[2], wantBuddy) {
				t.Errorf("book: %v", errs)
			}
			w.ledger[other.Attachment()] = []netip.Addr{free}
			if wantBuddy == nil {
				w.ledger[other.Attachment()] = []netip.Addr{free, buddy}
			}
			w.verify()
			if at, err := w.c.AssignmentAttributes(t.Context(), had); err != nil || at.Active != web {
				t.Errorf("%s is recorded for %+v, %v", had, at.Active, err)
			}
			if got, err := w.c.ReleaseIPs(t.Context(), []Release{{Release: block.Release{Addr: had}}}); err != nil || got.Outcomes[0] != block.Released {
				t.Errorf("release %s: %+v, %v", had, got, err)
			}
			delete(w.ledger, web.Attachment())
			w.verify()
		})
	}
}

// A repeated call finds the owner's addresses also if Home or Owner.Node is another than the host.
func TestAssignFindsAddressesOfAnotherHome(t *testing.T) {
	for name, set := range map[string]func(*AssignRequest){
		"home of another host": func(r *AssignRequest) { r.Home = block.Host("node-c") },
		"home without a type":  func(r *AssignRequest) { r.Home = block.Affinity{Name: "node-b"} },
		"owner on another":     func(r *AssignRequest) { r.Owner.Node = "node-c" },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.pool("v4", "10.0.0.0/29", size(29))
			w.mustAttach(pod("node-a", "u1", "c1"), 1, 0) // has the only block
			o := pod("node-b", "u2", "c2")
			r := AssignRequest{AutoAssignRequest: AutoAssignRequest{Num4: 3, Handle: "h", Type: block.Workload, Owner: o, Host: pool.Node{Name: "node-b"}}}
			set(&r)
			first, err := w.c.Assign(t.Context(), r)
			if err != nil {
				t.Fatal(err)
			}
			w.ledger[o.Attachment()] = addrs(first.All())
			for range 2 {
				again, err := w.c.Assign(t.Context(), r)
				if err != nil || !slices.Equal(addrs(again.All()), addrs(first.All())) {
					t.Errorf("had %v, got %v, %v", addrs(first.All()), addrs(again.All()), err)
				}
			}
			w.verify()
			w.claims()
		})
	}
}

// Requests that cannot be recorded, or not be found again, are refused before anything is written.
func TestAssignRefusesWhatCannotBeRecorded(t *testing.T) {
	mapped := netip.MustParseAddr("::ffff:10.0.0.5")
	for want, set := range map[string]func(*AssignRequest){
		"set Handle":         func(r *AssignRequest) { r.Handle = "" },
		"set Type":           func(r *AssignRequest) { r.Type = "" },
		"set Num4":           func(r *AssignRequest) { r.Num4 = 0 },
		"set Host.Name":      func(r *AssignRequest) { r.Home = block.Affinity{} },
		"set Home.Name":      func(r *AssignRequest) { r.Home.Name = "" },
		`Home is "cluster"`:  func(r *AssignRequest) { r.Home.Type = "cluster" },
		"is not UTF-8":       func(r *AssignRequest) { r.Home.Name = "\xff" },
		"handle is not":      func(r *AssignRequest) { r.Handle = "\xff" },
		"the handle has":     func(r *AssignRequest) { r.Handle = block.HandleID(strings.Repeat("h", 508)) },
		"type has 254 bytes": func(r *AssignRequest) { r.Type = block.Type(strings.Repeat("t", 254)) },
		"use 10.0.0.5":       func(r *AssignRequest) { r.Addrs = []netip.Addr{mapped.Unmap().Next(), mapped} },
	} {
		w := newWorld(t)
		w.pool("v4", "10.0.0.0/28", nil)
		r := service("web", 1, 0)
		set(&r)
		if _, err := w.c.Assign(t.Context(), r); !errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("%v; want %q", err, want)
		}
		if got := w.blocks(); len(got) != 0 {
			t.Errorf("%s: wrote %v", want, got)
		}
	}
	w := newWorld(t)
	w.pool("v4", "10.0.0.0/28", nil)
	host := pool.Node{Name: "node-\xff"}
	if _, _, err := w.c.ClaimAffinity(t.Context(), host, netip.MustParsePrefix("10.0.0.0/28")); !errors.Is(err, ErrInvalid) {
		t.Errorf("ClaimAffinity: %v", err)
	}
	if _, err := w.c.EnsureBlock(t.Context(), EnsureBlockRequest{V4: true, Host: host}); !errors.Is(err, ErrInvalid) {
		t.Errorf("EnsureBlock: %v", err)
	}
	if es, err := w.mem.Store().Affinities.List(t.Context(), datastore.Query{Strict: true}); err != nil || len(es) != 0 {
		t.Errorf("wrote %v, %v", es, err)
	}
}

// A caller whose deadline has passed is told so. An operator who interrupts a command hears something else.
func TestDeadlineIsTold(t *testing.T) {
	for _, want := range []error{context.DeadlineExceeded, context.Canceled} {
		for range 20 { // the caller may find the end by itself, or the leader of the write does
			w := newWorld(t)
			w.pool("v4", "10.0.0.0/30", size(30))
			w.mustAttach(pod("node-a", "u", "c"), 1, 0)
			ctx, cancel := context.WithCancel(t.Context())
			if errors.Is(want, context.DeadlineExceeded) {
				ctx, cancel = context.WithTimeout(t.Context(), 0)
			}
			cancel()
			_, err := w.c.store.ChangeBlock(ctx, w.blocks()[0].Key, nil, func(e blockEntry) (block.Block, bool, error) {
				return e.Value.Fence(w.clock.Now()), true, nil
			})
			if !errors.Is(err, want) {
				t.Fatalf("%v, want %v", err, want)
			}
		}
	}
}

// Many goroutines share a Client without a cache, and all get their addresses from one block.
func TestAssignFromManyGoroutines(t *testing.T) {
	w := newWorld(t)
	w.pool("v4", "10.0.0.0/24", size(24))
	var wg sync.WaitGroup
	got := make([][]Assignment, 200)
	for i := range got {
		wg.Go(func() {
			r, err := w.c.Assign(t.Context(), service(fmt.Sprint(i), 1, 0))
			if err != nil {
				t.Error(err)
			}
			got[i] = r.All()
		})
	}
	wg.Wait()
	w.ledger[block.Attachment{Network: "net"}] = addrs(slices.Concat(got...))
	w.verify()
}

// A pool that is being deleted gets no new block. That is final, so an agent's adoption goes on.
func TestAddressInUseInAPoolThatIsBeingDeleted(t *testing.T) {
	w := newWorld(t)
	w.pool("v4", "10.0.0.0/24", size(26))
	store := w.mem.Store()
	store.Pools = deletingPools{store.Pools}
	_, err := New(store, Options{}).AssignIP(t.Context(), AssignIPRequest{Addr: netip.MustParseAddr("10.0.0.9"), InUse: true, AutoAssignRequest: AutoAssignRequest{
		Handle: "h", Type: block.Workload, Owner: pod("node-a", "u1", "c1"), Host: pool.Node{Name: "node-a"},
	}})
	if !errors.Is(err, ErrNoPool) || len(w.blocks()) > 0 {
		t.Errorf("%v, with the blocks %v", err, w.blocks())
	}
}

// deletingPools shows every pool as marked for deletion.
type deletingPools struct {
	datastore.Table[string, pool.Pool]
}

func (d deletingPools) Get(ctx context.Context, name string) (datastore.Entry[string, pool.Pool], error) {
	e, err := d.Table.Get(ctx, name)
	e.Value.Deleting = true
	return e, err
}

func (d deletingPools) List(ctx context.Context, q datastore.Query) ([]datastore.Entry[string, pool.Pool], error) {
	all, err := d.Table.List(ctx, q)
	for i := range all {
		all[i].Value.Deleting = true
	}
	return all, err
}
