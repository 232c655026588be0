// SPDX-License-Identifier: Apache-2.0

package serve

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"testing"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

var allSpaces = []string{"", "blue", "red"}

// twins is node-a on a store with the pool 10.0.0.0/28 in each of allSpaces.
type twins struct {
	*Server
	access  *SpaceAccess
	permits func(context.Context, ipam.Assignment) error
	t       *testing.T
	store   *datastore.Spaces
	down    string // the space whose blocks cannot be listed
	errList error  // of the list of the node's spaces
}

type unlistedBlocks struct {
	datastore.Table[netip.Prefix, block.Block]
}

func (unlistedBlocks) List(context.Context, datastore.Query) ([]datastore.Entry[netip.Prefix, block.Block], error) {
	return nil, memstore.ErrUnreachable
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func createTwinPools(t *testing.T, store *datastore.Spaces) {
	for _, space := range allSpaces {
		spec := pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/28"), AddressSpace: space}
		if space != "" {
			spec.AssignmentMode, spec.AllowedUses = pool.Manual, []pool.Use{pool.UseWorkload}
		}
		_, err := store.Pools.Create(t.Context(), "lan"+space, pool.Pool{Name: "lan" + space, Spec: spec.WithDefaults()})
		must(t, err)
	}
}

func newTwins(t *testing.T) *twins {
	n := &twins{t: t, store: memstore.New(memstore.Options{}).Store().Spaces, down: "none"}
	createTwinPools(t, n.store)
	faulty := *n.store
	faulty.Open = func(name string) datastore.Store {
		store := n.store.Open(name)
		if name == n.down {
			store.Blocks = unlistedBlocks{store.Blocks}
		}
		return store
	}
	n.access, n.Server = NewSpaceAccess(&faulty), newTestNode(t, "node-a", nil).Server
	n.Spaces = n
	return n
}

func (n *twins) Open(name string) *Space {
	lib := ipam.New(n.access.Store.Open(name), ipam.Options{})
	return &Space{Name: name, Self: pool.Node{Name: n.Node}, IPAM: lib, Pods: Containers{lib}, Ledger: &fakeLedger{}, Others: n.access, Permits: n.permits}
}

func (n *twins) ListUsed(context.Context, *agentapi.DelRequest) ([]string, error) {
	return allSpaces, n.errList
}

// book records 10.0.0.5 in a space. Without a container ID the record is one from a pod's report.
func (n *twins) book(space, network, containerID string) {
	o := block.Owner{Network: network, ContainerID: containerID, IfName: "eth0", Namespace: "shop", Pod: "web", PodUID: "u1", Node: "node-a"}
	b := ipam.Booking{Addr: netip.MustParseAddr("10.0.0.5"), Type: block.Workload, Handle: ipam.SandboxHandle(network, containerID), Owner: o}
	if containerID == "" {
		b.Handle = ipam.WorkloadHandle(o.Namespace, o.Pod)
	}
	must(n.t, ipam.New(n.store.Open(space), ipam.Options{}).Book(n.t.Context(), pool.Node{Name: n.Node}, []ipam.Booking{b})[0])
}

// countHeld returns the number of the node's addresses in each of allSpaces.
func (n *twins) countHeld() (counts []int) {
	for _, space := range allSpaces {
		held, err := ipam.New(n.store.Open(space), ipam.Options{}).HostAllocations(n.t.Context(), "node-a")
		must(n.t, err)
		counts = append(counts, len(held))
	}
	return counts
}

// A release visits every space, and succeeds only if it could read them all (INV-3, INV-10).
func TestReleaseInAllSpaces(t *testing.T) {
	for verb, release := range map[string]func(*twins) error{
		"DEL": func(n *twins) error { return n.Release(t.Context(), del("c1")) },
		"GC": func(n *twins) error {
			return n.GC(t.Context(), agentapi.GCRequest{Network: "net", Valid: []agentapi.Attachment{}})
		},
	} {
		for _, tt := range []struct {
			down    string
			errList error
			want    []int
		}{
			{"none", nil, []int{0, 0, 0}},
			{"", nil, []int{1, 0, 0}},
			{"blue", nil, []int{0, 1, 0}},
			{"none", memstore.ErrUnreachable, []int{0, 0, 0}},
		} {
			n := newTwins(t)
			for _, space := range allSpaces {
				n.book(space, "net", "c1")
			}
			n.down, n.errList = tt.down, tt.errList
			if err := release(n); (err == nil) != (tt.down == "none" && tt.errList == nil) || !slices.Equal(n.countHeld(), tt.want) {
				t.Errorf("%s with %+v: %v, and %v are left", verb, tt, err, n.countHeld())
			}
		}
	}
}

// In another space, a record from the pod's report may be the only record of another pod's address (INV-2).
func TestDelReleasesAGuessOnlyInItsSpace(t *testing.T) {
	n := newTwins(t)
	for _, space := range allSpaces {
		n.book(space, "net", "")
	}
	r := agentapi.DelRequest{Attachment: attachment("c1"), Pod: agentapi.Pod{Namespace: "shop", Name: "web", UID: "u1"}, AddressSpace: "blue"}
	if err := n.Release(t.Context(), r); err != nil || !slices.Equal(n.countHeld(), []int{1, 0, 1}) {
		t.Errorf("%v, and %v are left", err, n.countHeld())
	}
}

// Two spaces would give the same address to two sandboxes of one network (INV-1).
func TestAddInASpace(t *testing.T) {
	for name, tt := range map[string]struct {
		prepare  func(*twins)
		isServed bool
	}{
		"the network is new":            {func(*twins) {}, true},
		"another network is in red":     {func(n *twins) { n.book("red", "other", "c0") }, true},
		"red has only a guess":          {func(n *twins) { n.book("red", "net", "") }, true},
		"it is in red":                  {func(n *twins) { n.book("red", "net", "c0") }, false},
		"it is in the default space":    {func(n *twins) { n.book("", "net", "c0") }, false},
		"the same, with a guess here":   {func(n *twins) { n.book("", "net", "c0"); n.book("blue", "net", "") }, false},
		"the same, beside another here": {func(n *twins) { n.book("", "net", "c0"); n.book("blue", "other", "c0") }, false},
		"red cannot be read":            {func(n *twins) { n.down = "red" }, false},
		"the pools cannot be read": {func(n *twins) {
			n.access.ListPools = func(context.Context, datastore.Query) ([]datastore.Entry[string, pool.Pool], error) {
				return nil, memstore.ErrUnreachable
			}
		}, false},
		"another check refuses it": {func(n *twins) {
			n.permits = func(context.Context, ipam.Assignment) error { return errors.ErrUnsupported }
		}, false},
	} {
		n := newTwins(t)
		tt.prepare(n)
		want := n.countHeld()
		if tt.isServed {
			want[1]++
		}
		reply, err := n.Add(t.Context(), agentapi.AddRequest{Attachment: attachment("c1"), Num4: 1, AddressSpace: "blue"})
		if (err == nil) != tt.isServed || !slices.Equal(n.countHeld(), want) {
			t.Fatalf("%s: %v, and the spaces have %v addresses, want %v", name, err, n.countHeld(), want)
		}
		if tt.isServed {
			must(t, n.Check(t.Context(), agentapi.CheckRequest{Attachment: attachment("c1"), Addrs: []netip.Addr{reply.Addresses[0].Addr}, AddressSpace: "blue"}))
		}
	}
}

// A space that cannot be read may have the sandbox's first interface (INV-14).
func TestSandboxHasInAnySpace(t *testing.T) {
	n := newTwins(t)
	n.book("blue", "net", "c1")
	for _, down := range []string{"none", ""} {
		n.down = down
		for id, want := range map[string]bool{"c1": true, "c2": false} {
			if got, err := (Sandboxes{n}).SandboxHas(t.Context(), "node-a", id, "eth0"); got != want || (err != nil) != (!want && down == "") {
				t.Errorf("%s while %q is down: %t, %v", id, down, got, err)
			}
		}
	}
}

// Only a consistent list proves that a pool does not exist (INV-14).
func TestKeptPoolsAnswerOnlyOneStaleList(t *testing.T) {
	store := memstore.New(memstore.Options{}).Store().Spaces
	for _, queries := range [][]datastore.Query{{{}}, {{MayBeStale: true}, {MayBeStale: true}}} {
		pools := &sharedPools{Table: store.Pools}
		pools.kept.Store(new([]datastore.Entry[string, pool.Pool]{{Key: "deleted"}}))
		var got []datastore.Entry[string, pool.Pool]
		for _, q := range queries {
			got, _ = pools.List(t.Context(), q)
		}
		if len(got) > 0 {
			t.Errorf("%+v: got %v", queries, got)
		}
	}
}

// countedPools counts the lists.
type countedPools struct {
	datastore.Table[string, pool.Pool]
	lists int
}

func (c *countedPools) List(ctx context.Context, q datastore.Query) ([]datastore.Entry[string, pool.Pool], error) {
	c.lists++
	return c.Table.List(ctx, q)
}

func TestFurtherStaleListsCostNoCall(t *testing.T) {
	store := memstore.New(memstore.Options{}).Store().Spaces
	createTwinPools(t, store)
	counted := &countedPools{Table: store.Pools}
	store.Pools = counted
	access := NewSpaceAccess(store)
	for i, tt := range []struct {
		mayBeStale bool
		wantLists  int
	}{{true, 1}, {true, 1}, {false, 2}, {true, 2}} {
		got, err := access.ListPools(t.Context(), datastore.Query{MayBeStale: tt.mayBeStale})
		if err != nil || len(got) == 0 || counted.lists != tt.wantLists {
			t.Errorf("query %d: got %d pools after %d lists, %v", i, len(got), counted.lists, err)
		}
	}
}
