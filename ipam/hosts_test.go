// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"net/netip"
	"slices"
	"testing"

	"github.com/allod/allod/internal/rules/choice"
	"github.com/allod/allod/ipam/block"
)

func withReserved(simple AttachRequest, reserved ...netip.Addr) Request {
	r := simple.ToRequest()
	for _, addr := range reserved {
		r.Fixed = append(r.Fixed, choice.FixedIP{Addr: addr, Source: choice.Reserved})
	}
	return r
}

// The IP of a host replaces only the automatic IP of its own family, also when the pod gets another sandbox.
func TestHostLeavesTheOtherFamilyAutomatic(t *testing.T) {
	for _, sticky := range []*Sticky{nil, {}} {
		w := newWorld(t)
		w.pool("v4", "10.0.0.0/28", size(30))
		w.pool("v6", "fd00::/124", size(126))
		add := func(container string, ofHost ...netip.Addr) []netip.Addr {
			r := request(pod("node-a", "u1", container), 1, 1)
			r.Owner.Keeper, r.Sticky = block.NewKeeper(block.StatefulSetKind, "db"), sticky
			got, err := w.c.AttachInterface(t.Context(), withReserved(r, ofHost...))
			if err != nil || len(got.V4) != 1 || len(got.V6) != 1 {
				t.Fatalf("sticky %t, sandbox %s: got %v, %v", sticky != nil, container, got, err)
			}
			return addrs(got.All())
		}
		fixed := addrOf("10.0.0.14")
		before, first, repeated, next := add("c1"), add("c2", fixed), add("c2", fixed), add("c3", fixed)
		if want := []netip.Addr{fixed, before[1]}; !slices.Equal(first, want) || !slices.Equal(repeated, want) || !slices.Equal(next, want) {
			t.Errorf("sticky %t: got %v, %v and %v, want %v", sticky != nil, first, repeated, next, want)
		}
		if w.slot(before[0]).State == block.Allocated {
			t.Errorf("sticky %t: %s is still allocated", sticky != nil, before[0])
		}
	}
}

func TestRepeatedAddKeepsItsIPBesideANewHost(t *testing.T) {
	for _, sticky := range []*Sticky{nil, {}} {
		w := newWorld(t)
		w.pool("v4", "10.0.0.0/28", size(30))
		r := request(pod("node-a", "u1", "c1"), 1, 0)
		r.Owner.Keeper, r.Sticky = block.NewKeeper(block.StatefulSetKind, "db"), sticky
		first, err := w.c.Attach(t.Context(), r)
		if err != nil {
			t.Fatal(err)
		}
		repeated, err := w.c.AttachInterface(t.Context(), withReserved(r, addrOf("10.0.0.14")))
		if err != nil || !slices.Equal(addrs(repeated.All()), addrs(first.All())) || w.slot(first.V4[0].Addr).State != block.Allocated {
			t.Errorf("sticky %t: got %v after %v, %v", sticky != nil, repeated, first, err)
		}
	}
}

func TestEachAddressHasItsSource(t *testing.T) {
	w := newWorld(t)
	w.pool("v4", "10.0.0.0/28", size(30))
	w.pool("v6", "fd00::/124", size(126))
	named := request(pod("node-a", "u2", "c3"), 0, 0)
	named.Addrs = []netip.Addr{addrOf("10.0.0.13")}
	for _, step := range []struct {
		request Request
		want    []choice.Source
	}{
		{request(pod("node-a", "u1", "c1"), 1, 1).ToRequest(), []choice.Source{choice.Automatic, choice.Automatic}},
		{withReserved(request(pod("node-a", "u1", "c2"), 1, 1), addrOf("10.0.0.14")), []choice.Source{choice.Reserved, choice.Kept}},
		{named.ToRequest(), []choice.Source{choice.Named}},
	} {
		assigned, err := w.c.AttachInterface(t.Context(), step.request)
		var got []choice.Source
		for _, a := range assigned.All() {
			got = append(got, a.Source)
		}
		if err != nil || !slices.Equal(got, step.want) {
			t.Errorf("sandbox %s: got %v, %v, want %v", step.request.Owner.ContainerID, got, err, step.want)
		}
	}
}
