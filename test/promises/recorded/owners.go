// SPDX-License-Identifier: Apache-2.0

package recorded

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

// OwnerKind says which operations find and release an address.
type OwnerKind string

// The kinds of owners.
const (
	Pod          OwnerKind = "pod"
	StickyPod    OwnerKind = "sticky pod"
	Claim        OwnerKind = "IPAMClaim"
	VM           OwnerKind = "VM"
	MigratingVM  OwnerKind = "migrating VM"
	Service      OwnerKind = "Service"
	SharingGroup OwnerKind = "sharing group"
	Tunnel       OwnerKind = "tunnel"
	Device       OwnerKind = "device"      // of DRANET
	Stranger     OwnerKind = "stranger"    // a machine that has answered a probe
	Other        OwnerKind = "other owner" // a program that uses the library has chosen the handle
)

func classifyOwner(addr netip.Addr, s block.Slot) OwnerKind {
	switch {
	case ipam.SandboxOwns(s):
		return Pod
	case s.IsSticky() && s.Active.Keeper.IsClaim():
		return Claim
	case s.IsSticky():
		return StickyPod
	case s.OfVM() && s.Alternate.HasPod():
		return MigratingVM
	case s.OfVM():
		return VM
	case s.OfService() && s.Active.SharingKey != "":
		return SharingGroup
	case s.OfService():
		return Service
	case s.Type == block.DRA:
		return Device
	case s.IsForeign():
		return Stranger
	case tunnel.Allocation{Addr: addr, Slot: s}.IsTunnelAddress():
		return Tunnel
	}
	return Other
}

// place is an address in an address space.
type place struct {
	space string
	addr  netip.Addr
}

func comparePlaces(a, b place) int {
	return cmp.Or(cmp.Compare(a.space, b.space), a.addr.Compare(b.addr))
}

// owner has the addresses of one handle in one address space, and one of their slots as the release read it.
type owner struct {
	kind  OwnerKind
	space string
	slot  block.Slot
	addrs []netip.Addr // in order
	pools []string     // the IPv4 pools that its requests name
}

func (o owner) String() string {
	return fmt.Sprintf("the %s with the handle %s in the address space %q", o.kind, o.slot.Handle, o.space)
}

// parseListings reads the output of testdata/reader and testdata/spacereader.
func parseListings(listings [][]byte) ([]owner, []pool.Pool, error) {
	slots, pools := map[place]block.Slot{}, map[string]pool.Pool{}
	for _, listing := range listings {
		var records []struct {
			Space, Kind string
			Value       json.RawMessage
			Slots       map[netip.Addr]block.Slot
		}
		if err := json.Unmarshal(listing, &records); err != nil {
			return nil, nil, fmt.Errorf("parse the recorded listing: %w", err)
		}
		for _, r := range records {
			for addr, s := range r.Slots {
				slots[place{r.Space, addr}] = s
			}
			if r.Kind == "IPPool" {
				var p pool.Pool
				if err := json.Unmarshal(r.Value, &p); err != nil {
					return nil, nil, fmt.Errorf("parse a recorded pool: %w", err)
				}
				pools[p.Name] = p
			}
		}
	}
	sortedPools := slices.SortedFunc(maps.Values(pools), func(a, b pool.Pool) int { return cmp.Compare(a.Name, b.Name) })
	return groupByOwner(slots, sortedPools), sortedPools, nil
}

func groupByOwner(slots map[place]block.Slot, pools []pool.Pool) (owners []owner) {
	for _, at := range slices.SortedFunc(maps.Keys(slots), comparePlaces) {
		s := slots[at]
		if s.State != block.Allocated || s.Type == block.WindowsReserved { // the block owns the latter
			continue
		}
		i := slices.IndexFunc(owners, func(o owner) bool { return o.space == at.space && o.slot.Handle == s.Handle })
		if i < 0 {
			i = len(owners)
			owners = append(owners, owner{kind: classifyOwner(at.addr, s), space: at.space, slot: s})
		}
		owners[i].addrs = append(owners[i].addrs, at.addr)
		// The pools of an address space are Manual, so the plugin names them in each request.
		for _, p := range pools {
			if at.space != "" && p.Spec.AddressSpace == at.space && p.Spec.CIDR.Contains(at.addr) {
				owners[i].pools = append(owners[i].pools, p.Name)
			}
		}
	}
	return owners
}

// CheckOwners uses up a store that holds the records of the release. listings are what the programs of
// [Release.Listings] printed for these records with the library of the release.
//
// First every address is looked up by its block's labels. That must precede all writes, because a write
// replaces the labels of the release with today's. Then new pods get addresses, also from ranges, widened pools
// and address spaces, and none of them may be in use. Then each recorded owner makes its usual request, which
// must return the recorded addresses. Then it releases them, and every other address of every space must stay. The
// requests are built from the owner's identity, so a change in how a handle is derived from it makes the check fail.
func (r Release) CheckOwners(t *testing.T, store datastore.Store, listings ...[]byte) {
	t.Helper()
	owners, pools, err := parseListings(listings)
	if err != nil {
		t.Fatal(err)
	}
	names := listPoolNames(pools)
	reservations, err := store.Reservations.List(t.Context(), datastore.Query{Strict: true})
	if err != nil {
		t.Fatal(err)
	}
	r.checkComplete(t, owners, names, reservations)

	want := map[place]block.HandleID{}
	for _, o := range owners {
		if err := newClient(store, o.space).findByLabels(t.Context(), o); err != nil {
			t.Fatalf("the addresses of %s, stored by %s, are not found today: %v", o, r.Commit, err)
		}
		for _, addr := range o.addrs {
			want[place{o.space, addr}] = o.slot.Handle
		}
	}
	if err := addNewPods(t.Context(), store, owners, names, want); err != nil {
		t.Fatalf("ADD of a new pod to the records of %s: %v", r.Commit, err)
	}
	for _, o := range owners {
		if err := newClient(store, o.space).requestAndRelease(t.Context(), o); err != nil {
			t.Fatalf("%s, stored by %s, cannot use its addresses %v today: %v", o, r.Commit, o.addrs, err)
		}
		for _, addr := range o.addrs {
			delete(want, place{o.space, addr})
		}
		got, err := listAllocated(t.Context(), store)
		if err != nil {
			t.Fatal(err)
		}
		if diff := gocmp.Diff(want, got); diff != "" {
			t.Fatalf("%s, stored by %s, has released its addresses. A missing address breaks INV-2, an extra one breaks INV-3 (-want +got):\n%s",
				o, r.Commit, diff)
		}
	}
}

// checkComplete fails the test if the records lack something that the release is said to have.
func (r Release) checkComplete(t *testing.T, owners []owner, names []poolName, reservations []datastore.Entry[string, pool.Reservation]) {
	t.Helper()
	hasHosts := func(e datastore.Entry[string, pool.Reservation]) bool { return len(e.Value.Hosts) > 0 }
	if r.Has(Hosts) && !slices.ContainsFunc(reservations, hasHosts) {
		t.Errorf("none of the records of %s is recognized as %s", r.Commit, Hosts)
	}
	for _, kind := range r.Owners {
		if !slices.ContainsFunc(owners, func(o owner) bool { return o.kind == kind }) {
			t.Errorf("no address in the records of %s is recognized as that of a %s", r.Commit, kind)
		}
	}
	for _, f := range []Feature{Ranges, WidenedPool, AddressSpaces, NodeSubnets, RangesOnly} {
		hasOwner := func(n poolName) bool {
			return n.feature == f && slices.ContainsFunc(owners, func(o owner) bool { return o.space == n.space && n.contains(o.addrs[0]) })
		}
		if r.Has(f) && !slices.ContainsFunc(names, hasOwner) {
			t.Errorf("no address in the records of %s is recognized as one in %s", r.Commit, f)
		}
	}
}
