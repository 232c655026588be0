// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"errors"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
)

func otherMachineScenarios() []scenario {
	a := pod("node-a", "u1", "c1")
	var report OtherMachineReport
	attach := func(n int) func(*world) {
		return func(w *world) {
			w.pool("v4", "10.0.0.0/30", size(30))
			report = OtherMachineReport{Attachment: a.Attachment(), Node: a.Node, MACs: map[netip.Addr]string{}}
			for _, addr := range w.mustAttach(a, n, 0) {
				report.MACs[addr] = "02:00:00:00:00:01"
			}
			delete(w.ledger, a.Attachment()) // the plugin has not answered yet
		}
	}
	record := func(w *world, c *Client) error { return c.RecordOtherMachines(w.t.Context(), report) }
	recordAndRelease := func(w *world, c *Client) error {
		if err := record(w, c); err != nil {
			return err
		}
		_, err := c.releaseWhere(w.t.Context(), datastore.Query{}, releaseFilter{released: block.Slot.IsForeign})
		return err
	}
	return []scenario{
		{method: "RecordOtherMachines", name: "two addresses", setup: attach(2), run: recordAndRelease},
		{
			method: "RecordOtherMachines", name: "a proxy", setup: attach(3), run: record, want: ErrProxyARP,
			refused: func(w *world, c *Client) error { return w.detach(c, a) },
		},
	}
}

const someMAC, otherMAC = "02:00:00:00:00:01", "02:00:00:00:00:02"

// otherMachine records a machine at addr, which must be free.
func (w *world) otherMachine(addr, mac string) {
	w.t.Helper()
	o := pod("node-a", "probe", "probe")
	w.create(w.c.Attach(w.t.Context(), with(request(o, 0, 0), addr)))
	w.create(nil, w.c.RecordOtherMachines(w.t.Context(), OtherMachineReport{
		Attachment: o.Attachment(), Node: o.Node, MACs: map[netip.Addr]string{addrOf(addr): mac},
	}))
}

// A report changes only the addresses that its sandbox has (INV-2). The address of another machine stays allocated, also
// after the DEL of that sandbox (INV-1).
func TestOtherMachineGetsOnlyTheAddressOfTheReport(t *testing.T) {
	w, running, o := smallWorld(t), pod("node-a", "u0", "c0"), pod("node-a", "u1", "c1")
	inUse, probed := w.mustAttach(running, 1, 0)[0], w.mustAttach(o, 1, 0)[0]
	w.create(nil, w.c.RecordOtherMachines(t.Context(), OtherMachineReport{
		Attachment: o.Attachment(), Node: o.Node, MACs: map[netip.Addr]string{inUse: otherMAC, probed: someMAC},
	}))
	w.mustDetach(o)
	if s := w.slot(probed); !s.IsForeign() || s.Active.MAC != someMAC || w.slot(inUse).Active != running {
		t.Errorf("the probed address is %+v, and that of the running pod %+v", s, w.slot(inUse))
	}
}

// The records of a proxy are freed without a cooldown, so no address in use may be among them (INV-2).
func TestProxyFreesOnlyItsOwnAddresses(t *testing.T) {
	w, running, o := newWorld(t), pod("node-a", "u0", "c0"), pod("node-a", "u1", "c1")
	w.pool("v4", "10.0.0.0/29", size(29))
	w.config(func(c *datastore.Config) { c.IPCooldown = time.Minute })
	w.otherMachine("10.0.0.0", otherMAC)
	w.otherMachine("10.0.0.1", someMAC)
	w.mustGet(w.c, with(request(running, 0, 0), "10.0.0.2"))
	w.mustGet(w.c, with(request(o, 0, 0), "10.0.0.3", "10.0.0.4", "10.0.0.5"))
	err := w.c.RecordOtherMachines(t.Context(), OtherMachineReport{
		Attachment: o.Attachment(), Node: o.Node, Unanswered: []netip.Addr{addrOf("10.0.0.4")},
		MACs: map[netip.Addr]string{addrOf("10.0.0.2"): someMAC, addrOf("10.0.0.3"): someMAC},
	})
	var left []string
	for addr := range w.block("10.0.0.0/29").All() {
		left = append(left, addr.String())
	}
	if want := []string{"10.0.0.0", "10.0.0.2", "10.0.0.5"}; !errors.Is(err, ErrProxyARP) || !slices.Equal(left, want) {
		t.Errorf("%v; the block has %v, want %v", err, left, want)
	}
}

// A sole host has no collector, so an ADD frees the old records of other machines (INV-3), and nothing else (INV-2).
func TestOtherMachinesExpireOnASoleHost(t *testing.T) {
	for name, tt := range map[string]struct {
		isSole  bool
		age     time.Duration
		expires bool
	}{
		"old":             {true, OtherMachineLifetime, true},
		"recent":          {true, OtherMachineLifetime - time.Second, false},
		"from the future": {true, -time.Minute, true},
		"on a cluster":    {false, OtherMachineLifetime, false},
	} {
		w, running := smallWorld(t), pod("node-a", "u0", "c0")
		had := w.mustAttach(running, 3, 0)
		w.otherMachine("10.0.0.3", someMAC)
		w.pass(tt.age)
		_, err := w.attach(New(w.mem.Store(), Options{Clock: w.clock, SoleHost: tt.isSole}), request(pod("node-a", "u1", "c1"), 1, 0))
		if (err == nil) != tt.expires || !w.slot(had[0]).Holds(running.Attachment()) {
			t.Errorf("%s: %v, and the address of the running pod is %+v", name, err, w.slot(had[0]))
		}
	}
}

// Only a caller that probes may ask for the address of another machine, and it learns of each address that is new to the
// pod. Probing gives no permission to the address of another pod (INV-1).
func TestWhichAddressesAProbingRequestGets(t *testing.T) {
	w, o := smallWorld(t), pod("node-a", "u1", "c2")
	w.config(func(c *datastore.Config) { c.IPCooldown = time.Minute })
	w.mustAttach(pod("node-a", "u0", "c0"), 1, 0)
	w.left(request(pod("node-a", "ended", "ended"), 1, 0))
	w.mustAttach(pod("node-a", "u1", "c1"), 1, 0)
	w.otherMachine("10.0.0.3", someMAC)
	if _, err := w.attach(w.c, with(request(o, 0, 0), "10.0.0.3")); !errors.Is(err, ErrAddressInUse) {
		t.Errorf("the stranger's address without a probe: %v", err)
	}
	var probed []netip.Addr
	r := request(o, 0, 0)
	r.WillProbe = func(addr netip.Addr) { probed = append(probed, addr) }
	for addr, want := range map[string]error{"10.0.0.0": ErrAddressInUse, "10.0.0.1": ErrAddressCooling} {
		if _, err := w.attach(w.c, with(r, addr)); !errors.Is(err, want) {
			t.Errorf("%s: %v, want %v", addr, err, want)
		}
	}
	if got := w.mustGet(w.c, with(r, "10.0.0.2", "10.0.0.3")); !slices.Equal(probed, got[1:]) {
		t.Errorf("got %v, and was told to probe %v", got, probed)
	}
}
