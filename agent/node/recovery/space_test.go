// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"errors"
	"log/slog"
	"net/netip"
	"testing"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/datastore/warm"
	"github.com/allod/allod/ipam/pool"
)

func openSpace(store datastore.Store) *Space {
	return New(Agent{Node: "node-a", Cluster: struct{ Cluster }{}}).OpenSpace(store, Options{Log: slog.New(slog.DiscardHandler)})
}

// Another node has lost the affinity of a block. Its pods may have addresses there, or in blocks of this node (INV-1).
func TestVanishedAffinityIsASignOfALoss(t *testing.T) {
	s, cidr := openSpace(memstore.New(memstore.Options{}).Store()), netip.MustParsePrefix("10.0.0.0/29")
	s.watchForLosses(warm.Options{}).Vanished(cidr)
	if !s.others.takeLoss() || !s.newGuard(nil).WasUsed(cidr) {
		t.Error("the pods of other nodes would not be compared again, or the block would be created")
	}
}

// The cache has a block of a pool that has just been created again, so the node may use its addresses (INV-1).
func TestCachedBlockHoldsUpItsPool(t *testing.T) {
	store, p := memstore.New(memstore.Options{}).Store(), activePool("a", "10.0.0.0/24")
	_, err := store.Pools.Create(t.Context(), "a", pool.Pool{Name: "a", Spec: p.Spec.WithDefaults()})
	s := openSpace(store)
	b := ipam.Booking{Addr: netip.MustParseAddr("10.0.0.1"), Type: block.Workload, Handle: "net.u1", Owner: sandboxOwner("u1")}
	if err := errors.Join(err, s.IPAM.Book(t.Context(), pool.Node{Name: "node-a"}, []ipam.Booking{b})[0]); err != nil {
		t.Fatal(err)
	}
	if inside, outside := s.listCachedBlocks(p.Spec.CIDR), s.listCachedBlocks(netip.MustParsePrefix("10.1.0.0/24")); len(inside) != 1 || len(outside) != 0 {
		t.Errorf("got %v in the pool, and %v outside", inside, outside)
	}
}
