// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"errors"
	"net/netip"
	"testing"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

// withSiblings returns r for a pod with these other interfaces.
func withSiblings(r AttachRequest, names ...string) AttachRequest {
	r.Sticky = new(*r.Sticky)
	r.Sticky.ListSiblings = func(context.Context, netip.Addr) ([]string, error) { return names, nil }
	return r
}

func TestStickyAddressOnAnotherInterface(t *testing.T) {
	for name, tt := range map[string]struct {
		siblings []string
		change   func(r *AttachRequest, had netip.Addr)
		isKept   bool
	}{
		"a new name":                      {nil, func(*AttachRequest, netip.Addr) {}, true},
		"a second attachment":             {[]string{"net1"}, func(*AttachRequest, netip.Addr) {}, false},
		"another pool":                    {nil, func(r *AttachRequest, _ netip.Addr) { r.Pools4 = []string{"blue"} }, false},
		"its pool has moved to a sibling": {[]string{"net2"}, func(r *AttachRequest, _ netip.Addr) { r.Owner.IfName, r.Pools4 = "net1", []string{"blue"} }, false},
		"another network":                 {nil, func(r *AttachRequest, _ netip.Addr) { r.Owner.Network = "new" }, false},
		"named, on another network":       {nil, func(r *AttachRequest, had netip.Addr) { r.Owner.Network, r.Addrs = "new", []netip.Addr{had} }, true},
	} {
		w, first, next := stickyWorld(t), inSet("node-a", 1), inSet("node-b", 2)
		first.Owner.IfName, next.Owner.IfName = "net1", "net2"
		had := w.left(first)[0]
		tt.change(&next, had)
		got, err := w.c.Attach(t.Context(), withSiblings(next, tt.siblings...))
		if err != nil || (got.V4[0].Addr == had) != tt.isKept {
			t.Errorf("%s: got %v after %s: %v", name, got.V4, had, err)
		}
		if now, err := w.c.AssignmentAttributes(t.Context(), had); err != nil || now.Retained() == tt.isKept {
			t.Errorf("%s: %s is %+v, %v", name, had, now, err)
		}
	}
}

func TestRenamedInterfaceWaitsForThePreviousPod(t *testing.T) {
	w, next := stickyWorld(t), inSet("node-b", 2)
	had := w.mustGet(w.c, inSet("node-a", 1))
	next.Owner.IfName = "net2"
	if _, err := w.c.Attach(t.Context(), withSiblings(next)); !errors.Is(err, ErrAddressInUse) {
		t.Errorf("got %v", err)
	}
	w.onlySticky("c1", had...)
}

// The pod asks for another pool now. Its old address stays only if another interface may want it (INV-2, INV-3).
func TestUnusedStickyAddressWaitsForASibling(t *testing.T) {
	for name, tt := range map[string]struct {
		first, next AttachRequest
		stays       bool
	}{
		"the siblings are unknown": {inSet("node-a", 1), withUnknownSiblings(inSet("node-b", 2)), true},
		"there is no sibling":      {inSet("node-a", 1), withSiblings(inSet("node-b", 2)), false},
		"it is a claim's":          {claimant("node-a", 1), withSiblings(claimant("node-b", 2), "net2"), false},
		"the pod itself has it":    {inSet("node-a", 1), withSiblings(inSet("node-a", 1), "net2"), false},
	} {
		w := stickyWorld(t)
		had := w.mustGet(w.c, tt.first)[0]
		if tt.first.Owner != tt.next.Owner {
			w.mustDetach(tt.first.Owner)
		}
		tt.next.Pools4, tt.next.Owner.ContainerID = []string{"blue"}, "next"
		_, err := w.c.Attach(t.Context(), tt.next)
		if now, _ := w.c.AssignmentAttributes(t.Context(), had); err != nil || (now.State == block.Allocated) != tt.stays {
			t.Errorf("%s: %s is %+v, %v", name, had, now, err)
		}
	}
}

func withUnknownSiblings(r AttachRequest) AttachRequest {
	r.Sticky = new(*r.Sticky)
	r.Sticky.ListSiblings = func(context.Context, netip.Addr) ([]string, error) { return nil, memstore.ErrUnreachable }
	return r
}

func TestInterfaceTakesOnlyTheSpareAddressesThatItLacks(t *testing.T) {
	w, own, gone, next := stickyWorld(t), inSet("node-a", 1), inSet("node-a", 1), inSet("node-b", 2)
	own.Num6, gone.Owner.IfName = 0, "net1"
	had, spare := w.left(own), w.left(gone)
	if _, err := w.c.Attach(t.Context(), withUnknownSiblings(next)); !errors.Is(err, memstore.ErrUnreachable) {
		t.Fatalf("while the siblings are unknown: %v", err)
	}
	if got, err := w.c.Attach(t.Context(), withSiblings(next)); err != nil || got.V4[0].Addr != had[0] || got.V6[0].Addr != spare[1] {
		t.Errorf("got %v, %v", got, err)
	}
	if now, err := w.c.AssignmentAttributes(t.Context(), spare[0]); err != nil || !now.Retained() {
		t.Errorf("%s is %+v, %v", spare[0], now, err)
	}
}

func TestOnlyTheSameInterfaceKeepsAnAddressThatIsReservedForAnotherMAC(t *testing.T) {
	const own, other = "02:00:00:00:00:01", "02:00:00:00:00:02"
	for name, tt := range map[string]struct {
		lastName, reservedFor string
		siblings              []string
		isKept                bool
	}{
		"the same name":            {"net2", other, nil, true},
		"another position":         {"net1", other, nil, true},
		"one of two interfaces":    {"net1", other, []string{"net3"}, false},
		"a removed interface":      {"backup", other, nil, false},
		"reserved for its own MAC": {"backup", own, nil, true},
	} {
		w, first, next := stickyWorld(t), inSet("node-a", 1), inSet("node-b", 2)
		first.Owner.IfName, next.Owner.IfName, next.MAC = tt.lastName, "net2", own
		had := w.left(first)[0]
		reservation := pool.Reservation{Hosts: []pool.MACReservation{{MAC: tt.reservedFor, Addrs: []netip.Addr{had}}}}
		if _, err := w.mem.Store().Reservations.Create(t.Context(), "vms", reservation); err != nil {
			t.Fatal(err)
		}
		if got := w.mustGet(w.c, withSiblings(next, tt.siblings...)); (got[0] == had) != tt.isKept {
			t.Errorf("%s: got %v after %s", name, got, had)
		}
	}
}

func TestKeptAddressIsLeftToTheInterfaceThatIsToGetIt(t *testing.T) {
	ordinary := func(container string) AttachRequest { return request(pod("node-a", "u1", container), 1, 1) }
	for name, tt := range map[string]struct {
		first, next         AttachRequest
		isKept, isAllocated bool
	}{
		"the next sticky pod":         {inSet("node-a", 1), inSet("node-b", 2), false, true},
		"the next pod with the claim": {claimant("node-a", 1), claimant("node-b", 2), false, false},
		"a repeated ADD":              {inSet("node-a", 1), inSet("node-a", 1), true, true},
		"an ordinary pod's sandbox":   {ordinary("c1"), ordinary("c2"), true, true},
	} {
		w := stickyWorld(t)
		had := w.mustGet(w.c, tt.first)[0]
		if tt.first.Owner.PodUID != tt.next.Owner.PodUID {
			w.mustDetach(tt.first.Owner)
		}
		next := tt.next.ToRequest()
		next.ForOtherInterfaces = []netip.Prefix{netip.PrefixFrom(had, had.BitLen())}
		assigned, err := w.c.AttachInterface(t.Context(), next)
		if err != nil {
			t.Fatal(err)
		}
		got := addrs(assigned.All())
		if (got[0] == had) != tt.isKept || (w.slot(had).State == block.Allocated) != tt.isAllocated {
			t.Errorf("%s: got %v, and %s is %+v", name, got, had, w.slot(had))
		}
	}
}
