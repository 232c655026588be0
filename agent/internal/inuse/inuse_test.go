// SPDX-License-Identifier: Apache-2.0

package inuse

import (
	"context"
	"iter"
	"maps"
	"net/netip"
	"slices"
	"testing"

	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/kubefacts"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

// onePod are the Facts of a cluster with one pod.
type onePod struct {
	Facts
	pod kubefacts.Pod
}

func (f onePod) Used() iter.Seq[kubefacts.Pod]          { return slices.Values([]kubefacts.Pod{f.pod}) }
func (onePod) NodesOfPodsWithClaims() map[string]string { return nil }
func (onePod) NodeUID(string) string                    { return "" }

func (f onePod) Reported(func(netip.Addr) bool) (iter.Seq[gc.Holder], bool) {
	var holders []gc.Holder
	for _, addr := range f.pod.Addrs {
		holders = append(holders, gc.Holder{Type: block.Workload, Addr: addr, Owner: block.Owner{PodUID: f.pod.UID}})
	}
	return slices.Values(holders), true
}

// A report that can be forged, or that may be of another address space, must not displace an owner (INV-2).
func TestWhichReportsAreUncertain(t *testing.T) {
	store := memstore.New(memstore.Options{}).Store()
	blue := pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/26"), AddressSpace: "blue", AssignmentMode: pool.Manual}
	if _, err := store.Spaces.Pools.Create(t.Context(), "blue", pool.Pool{Name: "blue", Spec: blue.WithDefaults()}); err != nil {
		t.Fatal(err)
	}
	inStatus, inBoth, annotated := netip.MustParseAddr("10.0.0.100"), netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("10.0.0.101")
	facts := onePod{pod: kubefacts.Pod{UID: "u1", Addrs: []netip.Addr{inStatus, inBoth, annotated}, Annotated: 1}}
	c := Cluster{Spaces: store.Spaces, Facts: func(context.Context) (Facts, error) { return facts, nil }}
	bookings, err := c.Find(t.Context(), []pool.Pool{{Spec: pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/24")}.WithDefaults()}})
	if err != nil {
		t.Fatal(err)
	}
	got := map[netip.Addr]bool{}
	for b := range bookings {
		got[b.Addr] = b.IsUncertain
	}
	if want := map[netip.Addr]bool{inStatus: false, inBoth: true, annotated: true}; !maps.Equal(got, want) {
		t.Errorf("uncertain: %v, want %v", got, want)
	}
}
