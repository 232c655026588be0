// SPDX-License-Identifier: Apache-2.0

package inuse

import (
	"context"
	"errors"
	"iter"
	"maps"
	"net/netip"
	"slices"
	"testing"

	"go4.org/netipx"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/kubefacts"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

// onePod are the Facts of a cluster with one pod.
type onePod struct {
	Facts
	pod          kubefacts.Pod
	lacksSandbox bool
}

func (f onePod) Used() iter.Seq[kubefacts.Pod]          { return slices.Values([]kubefacts.Pod{f.pod}) }
func (onePod) NodesOfPodsWithClaims() map[string]string { return nil }
func (f onePod) MayLackSandbox(_, _ string) bool        { return f.lacksSandbox }
func (onePod) NodeUID(string) string                    { return "" }

func (f onePod) Reported(func(netip.Addr) bool) (iter.Seq[gc.Holder], bool) {
	var holders []gc.Holder
	for _, addr := range f.pod.Addrs {
		holders = append(holders, gc.Holder{Type: block.Workload, Addr: addr, Owner: block.Owner{PodUID: f.pod.UID}})
	}
	return slices.Values(holders), true
}

// find returns whether each booking that Find makes for the pool is uncertain.
func find(t *testing.T, c Cluster, spec pool.Spec) map[netip.Addr]bool {
	t.Helper()
	bookings, err := c.Find(t.Context(), []pool.Pool{{Spec: spec.WithDefaults()}})
	if err != nil {
		t.Fatal(err)
	}
	got := map[netip.Addr]bool{}
	for b := range bookings {
		got[b.Addr] = b.IsUncertain
	}
	return got
}

// The pod may have the address from another CNI plugin, although no other pool has it (INV-2). The gateway gets no record.
func TestReportInAnAddressSpace(t *testing.T) {
	gateway, addr := netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("10.0.0.2")
	facts := onePod{pod: kubefacts.Pod{UID: "u1", Addrs: []netip.Addr{gateway, addr}}}
	c := Cluster{Spaces: memstore.New(memstore.Options{}).Store().Spaces, Facts: func(context.Context) (Facts, error) { return facts, nil }}
	for _, space := range []string{"", "blue"} {
		got := find(t, c, pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/24"), Gateway: pool.Gateway{Addr: gateway}, AddressSpace: space})
		if want := map[netip.Addr]bool{addr: space != ""}; !maps.Equal(got, want) {
			t.Errorf("space %q: uncertain: %v, want %v", space, got, want)
		}
	}
}

// A pod without a sandbox goes on reporting its last address, which may be retained for another pod by now (INV-2).
func TestStatusOfAPodWithoutASandboxIsAGuess(t *testing.T) {
	for _, tt := range []struct {
		lacksSandbox bool
		sandbox      string
		want         bool
	}{{false, "", false}, {true, "", true}, {true, "ready", false}} {
		p := kube.PodState{IPs: []netip.Addr{netip.MustParseAddr("10.0.0.2")}, LacksSandbox: tt.lacksSandbox}
		if got := OfPod(p, "net", tt.sandbox); len(got) != 1 || got[0].IsUncertain() != tt.want {
			t.Errorf("%+v: got %+v", tt, got)
		}
	}
}

// A report that can be forged, be outdated or be of another address space, must not displace an owner (INV-2).
func TestWhichReportsAreUncertain(t *testing.T) {
	store := memstore.New(memstore.Options{}).Store()
	blue := pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/26"), AddressSpace: "blue", AssignmentMode: pool.Manual}
	if _, err := store.Spaces.Pools.Create(t.Context(), "blue", pool.Pool{Name: "blue", Spec: blue.WithDefaults()}); err != nil {
		t.Fatal(err)
	}
	inStatus, inBoth, annotated := netip.MustParseAddr("10.0.0.100"), netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("10.0.0.101")
	facts := onePod{pod: kubefacts.Pod{UID: "u1", Addrs: []netip.Addr{inStatus, inBoth, annotated}, Annotated: 1}}
	c := Cluster{Spaces: store.Spaces, Facts: func(context.Context) (Facts, error) { return facts, nil }}
	for _, facts.lacksSandbox = range []bool{false, true} {
		got := find(t, c, pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/24")})
		if want := map[netip.Addr]bool{inStatus: facts.lacksSandbox, inBoth: true, annotated: true}; !maps.Equal(got, want) {
			t.Errorf("uncertain: %v, want %v", got, want)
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
		var ranges netipx.IPSetBuilder
		ranges.AddPrefix(spec.CIDR)
		set, _ := ranges.IPSet()
		report := gc.Holder{Addr: booking.Addr, Owner: block.Owner{Namespace: "shop", PodUID: "u1", IfName: "net1"}}
		left, _, errList := withoutOtherSpaces(t.Context(), spaces, "", set, slices.Values([]gc.Holder{report}))
		if err != nil || errList != nil || (len(slices.Collect(left)) == 0) != want {
			t.Errorf("handle %s: %v is left: %v", handle, slices.Collect(left), errors.Join(err, errList))
		}
	}
}

// The collector judges a tunnel address by the UID of its Node, so none is recorded without that (INV-2).
func TestTunnelUsesNeedTheNode(t *testing.T) {
	n := Node{ReadUID: func(context.Context) (string, error) { return "", memstore.ErrUnreachable }}
	if got, err := n.ListOwn(t.Context(), "", nil); err == nil {
		t.Errorf("got %+v", got)
	}
}

func TestPoolForServicesLeavesTheRestToOthers(t *testing.T) {
	spec := pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/24"), AllowedUses: []pool.Use{pool.UseLoadBalancer}}
	spec.Ranges = []pool.AddressRange{{Addresses: []pool.Interval{"10.0.0.80/28"}}}
	inRange, outside := netip.MustParseAddr("10.0.0.81"), netip.MustParseAddr("10.0.0.30")
	if !MayBeRecorded(inRange, pool.Pool{Spec: spec}) || MayBeRecorded(outside, pool.Pool{Spec: spec}) {
		t.Error("exactly the address that a Service could get must be recorded")
	}
	spec.Ranges[0].AllowedUses = []pool.Use{pool.UseWorkload}
	if !MayBeRecorded(outside, pool.Pool{Spec: spec}) {
		t.Error("a pool with pods must record all its addresses")
	}
}
