// SPDX-License-Identifier: Apache-2.0

package inuse

import (
	"context"
	"errors"
	"iter"
	"net/netip"
	"slices"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/ownerlookup"
	"github.com/allod/allod/internal/rules/withheld"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

// onePod is the PodLookup of a cluster with one pod.
type onePod struct {
	PodLookup
	pod          ownerlookup.Pod
	lacksSandbox bool
	isStale      bool
	node, owner  owner.Presence
}

func (f onePod) Node(string) owner.Presence              { return f.node }
func (f onePod) Owners(...owner.Holder) []owner.Presence { return []owner.Presence{f.owner} }
func (onePod) NodesOfPodsWithClaims() map[string]string  { return nil }
func (f onePod) MayLackSandbox(_, _ string) bool         { return f.lacksSandbox }
func (onePod) NodeUID(string) string                     { return "" }
func (onePod) Fault() error                              { return nil }

func (f onePod) Reported(isWanted func(netip.Addr) bool) (iter.Seq[owner.Holder], bool) {
	var holders []owner.Holder
	for _, addr := range f.pod.Addrs {
		if isWanted(addr) {
			holders = append(holders, owner.Holder{Type: block.Workload, Addr: addr, Owner: block.Owner{PodUID: f.pod.UID}})
		}
	}
	return slices.Values(holders), !f.isStale
}

func clusterOf(lookup *onePod) Finder {
	return Finder{Spaces: memstore.New(memstore.Options{}).Store().Spaces, Pods: func(context.Context) (PodLookup, error) { return lookup, nil }}
}

// find returns the addresses that inUse books in the pool.
func find(t *testing.T, inUse ipam.InUseFunc, spec pool.Spec) (addrs []netip.Addr) {
	t.Helper()
	bookings, err := inUse(t.Context(), []pool.Pool{{Spec: spec.WithDefaults()}})
	if err != nil {
		t.Fatal(err)
	}
	for b := range bookings {
		if !b.IsUncertain {
			t.Errorf("the record of %s could open a lost block", b.Addr)
		}
		addrs = append(addrs, b.Addr)
	}
	return addrs
}

// Only a pool's activation records a report, whatever the selectors say. The gateway gets no record.
func TestReportInAnAddressSpace(t *testing.T) {
	gateway, addr := netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("10.0.0.2")
	c := clusterOf(&onePod{pod: ownerlookup.Pod{UID: "u1", Addrs: []netip.Addr{gateway, addr}}})
	for _, space := range []string{"", "blue"} {
		spec := pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/24"), Gateway: pool.Gateway{Addr: gateway}, AddressSpace: space, NamespaceSelector: "team=a"}
		if got := find(t, c.Find, spec); !slices.Equal(got, []netip.Addr{addr}) {
			t.Errorf("space %q: the activation records %v", space, got)
		}
		if got := find(t, c.FindInSources, spec); len(got) > 0 {
			t.Errorf("space %q: after a loss, %v are recorded", space, got)
		}
	}
}

// A pod without a sandbox goes on reporting its last address, which may be another pod's by now (INV-2).
func TestReportOfAPodWithoutASandbox(t *testing.T) {
	for _, tt := range []struct {
		node, owner owner.Presence
		want        int
	}{{owner.Present, owner.Present, 0}, {owner.Silent, owner.Present, 1}, {owner.Present, owner.Terminating, 1}} {
		c := clusterOf(&onePod{pod: ownerlookup.Pod{Addrs: []netip.Addr{reported.Addr}}, lacksSandbox: true, node: tt.node, owner: tt.owner})
		if got := find(t, c.Find, lan().Spec); len(got) != tt.want {
			t.Errorf("%+v: got %v", tt, got)
		}
	}
}

// A rebuilt record may be in the wrong address space, so the others must still record the report (INV-1).
func TestOnlyAnAddKeepsAReportFromOtherSpaces(t *testing.T) {
	owner := block.Owner{Network: "blue", ContainerID: "c1", IfName: "net1", Namespace: "shop", Pod: "web", PodUID: "u1", Node: "node-a"}
	for handle, want := range map[block.HandleID]bool{"blue.c1": true, "shop.web": false} {
		spaces := memstore.New(memstore.Options{}).Store().Spaces
		store := spaces.Open("blue")
		spec := pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/26"), AddressSpace: "blue", AssignmentMode: pool.Manual}.WithDefaults()
		_, err := store.Pools.Create(t.Context(), "p", pool.Pool{Name: "p", Spec: spec})
		booking := ipam.Booking{Addr: netip.MustParseAddr("10.0.0.5"), Type: block.Workload, Handle: handle, Owner: owner}
		err = errors.Join(err, ipam.New(store, ipam.Options{}).Book(t.Context(), pool.Node{Name: "node-a"}, []ipam.Booking{booking})[0])
		pod := block.Owner{Namespace: "shop", PodUID: "u1", IfName: "net1", Node: "node-a"}
		left, errList := CompareElsewhere(t.Context(), spaces, []string{"blue"}, []withheld.Report{{Addr: booking.Addr, Pod: pod}, {Addr: booking.Addr.Next(), Pod: pod}})
		if err != nil || errList != nil || (left[0].Addr != booking.Addr) != want || left[0].HasOtherAddress != want {
			t.Errorf("handle %s: %v is left: %v", handle, left, errors.Join(err, errList))
		}
	}
}

// The collector judges a tunnel address by the UID of its Node, so none is recorded without that (INV-2).
func TestTunnelUsesNeedTheNode(t *testing.T) {
	n := NodeSources{ReadUID: func(context.Context) (string, error) { return "", memstore.ErrUnreachable }}
	if got, err := n.ListOwn(t.Context(), "", nil); err == nil {
		t.Errorf("got %+v", got)
	}
}

// A record would outlast the pod of another plugin, and make that plugin's next pod look like a second user.
func TestActivationRecordsOnlyWhatThePoolCanGive(t *testing.T) {
	spec := lan().Spec
	spec.Ranges = []pool.AddressRange{{Addresses: []pool.Interval{"10.0.0.80/28"}}}
	inRange, ofMAC, outside := netip.MustParseAddr("10.0.0.81"), netip.MustParseAddr("10.0.0.20"), netip.MustParseAddr("10.0.0.30")
	c := clusterOf(&onePod{pod: ownerlookup.Pod{Addrs: []netip.Addr{inRange, ofMAC, outside}}})
	if _, err := c.Spaces.Open("").Reservations.Create(t.Context(), "vms", reservationFor(ofMAC)); err != nil {
		t.Fatal(err)
	}
	if got := find(t, c.Find, spec); !slices.Equal(got, []netip.Addr{inRange, ofMAC}) {
		t.Errorf("the activation records %v", got)
	}
	if !MayBeRecorded(outside, pool.Pool{Spec: spec}) {
		t.Error("a ledger's entry from before the ranges gets no record after a loss")
	}
}

func reservationFor(addr netip.Addr) pool.Reservation {
	return pool.Reservation{Name: "vms", Hosts: []pool.MACReservation{{MAC: "02:00:00:00:00:01", Addrs: []netip.Addr{addr}}}}
}

func TestActivationNeedsAllCurrentReports(t *testing.T) {
	lookup := &onePod{pod: ownerlookup.Pod{Addrs: []netip.Addr{reported.Addr, reported.Addr.Next()}}}
	c := clusterOf(lookup)
	if got := find(t, c.Find, lan().Spec); !slices.Equal(got, lookup.pod.Addrs) {
		t.Errorf("got %v", got)
	}
	lookup.isStale = true
	if _, err := c.Find(t.Context(), []pool.Pool{lan()}); err == nil {
		t.Error("an interrupted watch was enough")
	}
}

// An outage must neither activate a pool nor end a reservation (INV-14). A space that serves no ADD stops nothing.
func TestUnreadableOtherSpace(t *testing.T) {
	for fault, want := range map[error]error{
		memstore.ErrUnreachable:                                 memstore.ErrUnreachable,
		apierrors.NewForbidden(schema.GroupResource{}, "", nil): nil,
		apierrors.NewNotFound(schema.GroupResource{}, ""):       nil,
	} {
		c, blue := clusterOf(&onePod{pod: ownerlookup.Pod{Addrs: []netip.Addr{reported.Addr}}, node: owner.Present}), lan()
		blue.Spec = pool.Spec{CIDR: blue.Spec.CIDR, AddressSpace: "blue", AssignmentMode: pool.Manual}.WithDefaults()
		if _, err := c.Spaces.Open("blue").Pools.Create(t.Context(), blue.Name, blue); err != nil {
			t.Fatal(err)
		}
		broken, faults := memstore.New(memstore.Options{}).Client("blue")
		faults.Hook(func(context.Context, memstore.Op) error { return fault })
		stores := map[string]datastore.Store{"": c.Spaces.Open(""), "blue": broken}
		c.Spaces.Open = func(name string) datastore.Store { return stores[name] }
		if _, err := c.Find(t.Context(), []pool.Pool{lan()}); !errors.Is(err, want) {
			t.Errorf("the activation after %v: %v", fault, err)
		}
		r := Reserver{Finder: c}
		if err := r.Reserve(t.Context(), withheld.Findings{Reports: []withheld.Report{reported}}); !errors.Is(err, want) {
			t.Errorf("the reservation after %v: %v", fault, err)
		}
	}
}

func TestSingleSpaceLeavesReportsUnchanged(t *testing.T) {
	reports := []withheld.Report{{Addr: reported.Addr, HasOtherAddress: true}}
	if got, err := CompareElsewhere(t.Context(), nil, ListOtherSpaces([]pool.Pool{lan()}, ""), reports); err != nil || !slices.Equal(got, reports) {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestOtherSpacesHaveNoTunnelUses(t *testing.T) {
	if got, err := (NodeSources{}).ListOwn(t.Context(), "blue", nil); err != nil || len(got) > 0 {
		t.Errorf("got %+v, %v", got, err)
	}
}
