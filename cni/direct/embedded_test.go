// SPDX-License-Identifier: Apache-2.0

//go:build linux

package direct

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/containers"
	"github.com/allod/allod/cni/delqueue"
	"github.com/allod/allod/cni/plugin"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/boltstore"
	"github.com/allod/allod/ipam/datastore/kv"
	"github.com/allod/allod/ipam/pool"
)

// embeddedWith returns a backend whose store has n addresses of a network in an address space.
func embeddedWith(t *testing.T, space, network string, n int) *embeddedBackend {
	t.Helper()
	dir := t.TempDir()
	c := plugin.Conf{NodeName: "one-host", LockFile: filepath.Join(dir, "host.lock")}
	c.Datastore.Path = filepath.Join(dir, "ipam.db")
	if err := boltstore.Create(t.Context(), c.Datastore.Path); err != nil {
		t.Fatal(err)
	}
	store := kv.New(boltstore.New(c.Datastore.Path, boltstore.Options{}), kv.Options{}).Spaces.Open(space)
	spec := pool.Spec{CIDR: netip.MustParsePrefix("10.201.0.0/24"), AddressSpace: space, AssignmentMode: pool.Manual}
	_, err := store.Pools.Create(t.Context(), "lan", pool.Pool{Spec: spec})
	r := ipam.AutoAssignRequest{Num4: n, Pools4: []string{"lan"}, Host: pool.Node{Name: c.NodeName}, Use: pool.UseWorkload}
	r.Owner.Network, r.Owner.ContainerID, r.Owner.IfName = network, "c", "eth0"
	_, errAttach := ipam.New(store, ipam.Options{SoleHost: true}).Attach(t.Context(), ipam.AttachRequest{AutoAssignRequest: r})
	if err := errors.Join(err, errAttach); err != nil {
		t.Fatal(err)
	}
	return Embedded(c).(*embeddedBackend)
}

// serverOn returns a server for node-a that has no embedded store, and so no recovered addresses.
func serverOn(t *testing.T, store *datastore.Spaces) *serve.Server {
	dir := t.TempDir()
	queue := delqueue.New(serve.QueueDir(dir), "node-a", newStderrLogger())
	return &serve.Server{
		Node: "node-a", Locks: serve.Exclusive{Host: serve.HostLock{Path: filepath.Join(dir, "lock")}}, Ledger: nothingRecovered{}, Queue: queue,
		Spaces: &embeddedSpaces{node: "node-a", access: serve.NewSpaceAccess(store), queue: queue},
	}
}

type nothingRecovered struct{ recoveredLedger }

func (nothingRecovered) BeginDel(context.Context, agentapi.DelRequest) (bool, error) {
	return false, nil
}

// The backend knows only the network namespace of its own request, whose recovered address another DEL must not get (INV-2).
func TestQueuedDelLooksForNoRecoveredAddress(t *testing.T) {
	b := embeddedWith(t, "", "net", 1)
	b.db = unreadableDB{}
	if err := b.server.Release(t.Context(), del("c")); err != nil || len(listEmbedded(t, b, "")) > 0 {
		t.Errorf("%v, and left are %v", err, listEmbedded(t, b, ""))
	}
}

type unreadableDB struct{ kv.DB }

func (unreadableDB) View(context.Context, func(kv.Tx) error) error { return errors.ErrUnsupported }

func TestMayHaveRecovered(t *testing.T) {
	for _, space := range []string{"", "blue"} {
		for network, want := range map[string]bool{"podman": false, recoveredNetwork: true} {
			t.Run(fmt.Sprintf("network %s in space %q", network, space), func(t *testing.T) {
				if got, err := mayHaveRecovered(t.Context(), embeddedWith(t, space, network, 1).db); got != want || err != nil {
					t.Errorf("got %t, %v", got, err)
				}
			})
		}
	}
}

// Before a DEL, a store without recovered addresses has none of its blocks decoded.
func TestLookForRecoveredDecodesNoBlock(t *testing.T) {
	allocations := func(held int) float64 {
		b := embeddedWith(t, "", "podman", held)
		del := agentapi.DelRequest{Attachment: agentapi.Attachment{Network: "podman", ContainerID: "c", IfName: "eth0"}}
		return testing.AllocsPerRun(10, func() {
			if err := b.assignRecovered(t.Context(), del); err != nil {
				t.Fatal(err)
			}
		})
	}
	if few, many := allocations(1), allocations(60); many > few+30 {
		t.Errorf("%.0f allocations with 60 addresses, and %.0f with one", many, few)
	}
}

func listEmbedded(t *testing.T, b *embeddedBackend, space string) []ipam.Allocation {
	t.Helper()
	held, err := b.server.Spaces.Open(space).IPAM.HostAllocations(t.Context(), b.server.Node)
	must(t, err)
	return held
}

// A recovered address names only a network namespace and an interface. Their DEL releases it (INV-3), and no other
// DEL does (INV-2). The test's own namespace stands for the container's.
func TestRecoveredAddressEndsWithItsInterface(t *testing.T) {
	synctest.Test(t, testRecoveredAddressEndsWithItsInterface)
}

func testRecoveredAddressEndsWithItsInterface(t *testing.T) {
	const netns = "/proc/self/ns/net"
	namespace, err := containers.NamespaceAt(netns)
	must(t, err)
	for _, space := range []string{"", "blue"} {
		b := embeddedWith(t, space, "net", 1)
		b.netns = netns
		own := netip.MustParseAddr("10.201.0.10")
		var mismatches []Mismatch
		for i, owner := range []block.Attachment{
			recoveredAttachment(namespace, "eth0"), recoveredAttachment(namespace, "eth1"), recoveredAttachment(namespace+1, "eth0"),
		} {
			mismatches = append(mismatches, Mismatch{Addr: netip.AddrFrom4([4]byte{10, 201, 0, byte(10 + i)}), AddressSpace: space, owner: owner})
		}
		must(t, b.db.Update(t.Context(), func(tx kv.Tx) error { return recordMismatches(t.Context(), tx, b.server.Node, mismatches) }))

		s := twoStores{Backend: serve.Refusing{Why: errors.ErrUnsupported, Release: func(context.Context, agentapi.DelRequest) error { return nil }}, embedded: b}
		for addr, matches := range map[netip.Addr]bool{own: true, own.Next(): false} {
			r := agentapi.CheckRequest{Attachment: attachment("c1"), Addrs: []netip.Addr{addr}, AddressSpace: space}
			if err := s.Check(t.Context(), r); (err == nil) != matches {
				t.Errorf("space %q: CHECK of %s: %v", space, addr, err)
			}
		}
		g := b.db.(*RecoveringDB)
		writable := g.DB
		g.DB = readOnlyDB{writable}
		if b.assignRecovered(t.Context(), del("c1")) == nil {
			t.Errorf("space %q: a DEL goes on without its recovered address", space)
		}
		g.DB = writable
		must(t, s.Del(t.Context(), del("c1")))
		if left := listEmbedded(t, b, space); len(left) != 3 || slices.ContainsFunc(left, func(h ipam.Allocation) bool { return h.Addr == own }) {
			t.Errorf("space %q: left after the DEL: %v", space, left)
		}
	}
}

type readOnlyDB struct{ kv.DB }

func (readOnlyDB) Update(context.Context, func(kv.Tx) error) error { return errors.ErrUnsupported }

type threeSpaces struct{ serve.Spaces }

func (threeSpaces) ListUsed(context.Context, *agentapi.DelRequest) ([]string, error) {
	return []string{"", "blue", "red"}, nil
}

// The DEL would go to the cluster's store if a later space hid the address (INV-3).
func TestAddressInAnySpaceCounts(t *testing.T) {
	b := embeddedWith(t, "blue", "net", 1)
	b.netns = filepath.Join(t.TempDir(), "ended")
	b.server.Spaces = threeSpaces{b.server.Spaces}
	if has, err := b.hasAddresses(t.Context(), attachment("c")); !has || err != nil {
		t.Errorf("got %t, %v", has, err)
	}
	if got, ok := b.findRecovered("eth0"); ok {
		t.Errorf("a namespace that has ended stands for %v", got)
	}
}

// An ordinary address is on no interface between its ADD and the end of the main plugin (INV-2).
func TestOrdinaryAddressNeedsNoInterface(t *testing.T) {
	b := embeddedWith(t, "", "net", 1)
	must(t, b.releaseUnusedRecovered(t.Context()))
	if len(listEmbedded(t, b, "")) != 1 {
		t.Error("the address was released")
	}
	if b.server.Spaces.Open("").HostAddrs == nil || b.server.Queue.(*delqueue.Queue).Holds == nil || !b.db.(*RecoveringDB).isPlugin {
		t.Error("the backend would ignore the host's addresses, the DELs of older versions, or a replaced store")
	}
}
