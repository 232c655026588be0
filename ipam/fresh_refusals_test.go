// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"errors"
	"net/netip"
	"testing"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

var givenAddr = netip.MustParseAddr("10.0.0.2")

func requestGiven(o block.Owner) AttachRequest {
	r := request(o, 0, 0)
	r.Addrs = []netip.Addr{givenAddr}
	return r
}

// The address lies in a block of node-a, whose agent has seen it in use on node-b.
func TestCachedBlockRefusesNoFreeAddress(t *testing.T) {
	w := newWorld(t)
	w.pool("v4", "10.0.0.0/29", size(29))
	w.mustAttach(pod("node-a", "u0", "c0"), 1, 0)
	old, next := pod("node-b", "u1", "c1"), pod("node-a", "u2", "c2")
	w.create(w.attach(w.c, requestGiven(old)))
	agent := w.watching("node-a")
	if _, err := w.attach(agent.Client, requestGiven(next)); !errors.Is(err, ErrAddressInUse) {
		t.Fatalf("got %v", err)
	}
	w.mustDetach(old)
	w.create(w.attach(agent.Client, requestGiven(next)))

	w.create(nil, w.detach(agent.Client, next))
	if reads, writes := agent.calls(func() { w.create(w.attach(agent.Client, requestGiven(pod("node-a", "u3", "c3")))) }); reads != 0 || writes != 1 {
		t.Errorf("a free address costs %d reads and %d writes", reads, writes)
	}
	w.verify()
}

func TestCachedReservationRefusesNoAddress(t *testing.T) {
	for name, r := range map[string]AttachRequest{"given": requestGiven(pod("node-a", "u1", "c1")), "automatic": request(pod("node-a", "u1", "c1"), 1, 0)} {
		w := newWorld(t)
		w.pool("v4", "10.0.0.2/32", size(32))
		reservation := pool.Reservation{Name: "old", Hosts: []pool.MACReservation{{MAC: "02:00:00:00:00:01", Addrs: []netip.Addr{givenAddr}}}}
		e, err := w.mem.Store().Reservations.Create(t.Context(), reservation.Name, reservation)
		w.create(nil, err)
		c, faults := w.process("late")
		if _, err := w.attach(c, r); err == nil {
			t.Fatalf("%s: the reservation has no effect", name)
		}
		w.create(nil, w.mem.Store().Reservations.Delete(t.Context(), e))
		faults.StaleBy(1)
		if _, err := w.attach(c, r); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
