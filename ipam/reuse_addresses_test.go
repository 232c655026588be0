// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"errors"
	"net/netip"
	"slices"
	"testing"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
)

// The cache still shows the address of a sandbox as it was. An ADD must answer with what the store has, or it would
// return an address that is free or another pod's (INV-1), or take a second one (INV-3).
func TestADDDoesNotTrustACachedRecord(t *testing.T) {
	first, other, addr := pod("node-a", "u1", "c1"), pod("node-a", "u2", "c2"), addrOf("10.0.0.0")
	for name, tt := range map[string]struct {
		change  func(*world)
		commits int
		isKept  bool
	}{
		"released":              {func(w *world) { w.mustDetach(first) }, 1, false},
		"the block is deleted":  {(*world).loseBlocks, 1, true},
		"the block is restored": {(*world).recreateBlocks, 2, true},
		"it has a new sequence": {func(w *world) { w.setOwner(addr, block.OwnerUpdate{Handle: new(block.HandleID("renamed"))}) }, 1, true},
		"another pod has it": {func(w *world) {
			w.setOwner(addr, block.OwnerUpdate{Active: &other})
			w.ledger[other.Attachment()] = []netip.Addr{addr}
		}, 1, false},
	} {
		for _, o := range []block.Owner{first, pod("node-a", "u1", "new")} {
			t.Run(name+", sandbox "+o.ContainerID, func(t *testing.T) {
				w := smallWorld(t)
				w.mustAttach(first, 1, 0)
				tt.change(w)
				s, f := w.mem.Client("agent")
				f.StaleBy(tt.commits)
				got, err := New(s, Options{Clock: w.clock, Warm: &Warm{}}).Attach(t.Context(), request(o, 1, 0))
				w.create(nil, err)
				a := got.V4[0]
				if (a.Addr == addr) != tt.isKept || a.Seq != w.slot(a.Addr).Seq || a.BlockUID != w.blocks()[0].UID {
					t.Errorf("got %s with the sequence %d in block %s; the store has %+v", a.Addr, a.Seq, a.BlockUID, w.slot(a.Addr))
				}
				delete(w.ledger, first.Attachment())
				w.ledger[o.Attachment()] = []netip.Addr{a.Addr}
				w.verify()
			})
		}
	}
}

// Owners with one handle are different owners if their type, network or interface differs (INV-1).
func TestOneHandleWithSeveralOwners(t *testing.T) {
	for name, change := range map[string]func(*AssignRequest){
		"handle":    func(r *AssignRequest) { r.Handle = "other" },
		"type":      func(r *AssignRequest) { r.Type = block.DRA },
		"network":   func(r *AssignRequest) { r.Owner.Network = "blue" },
		"interface": func(r *AssignRequest) { r.Owner.IfName = "net1" },
	} {
		w, r := smallWorld(t), service("web", 1, 0)
		r.Owner.PodUID = "u1"
		first, err := w.c.Assign(t.Context(), r)
		w.create(nil, err)
		change(&r)
		if second, err := w.c.Assign(t.Context(), r); err != nil || second.V4[0].Addr == first.V4[0].Addr || len(second.Surplus) > 0 {
			t.Errorf("another %s: %v with the surplus %v, %v", name, addrs(second.All()), second.Surplus, err)
		}
	}
}

// An address that the node itself has got since does not pass to the pod's next sandbox (INV-1).
func TestAddressOfTheHostIsNotTakenOver(t *testing.T) {
	w, older, r := smallWorld(t), pod("node-a", "u1", "c1"), request(pod("node-a", "u1", "c2"), 1, 0)
	r.HostAddrs = w.mustAttach(older, 1, 0)
	if got := w.mustGet(w.c, r); slices.Equal(got, r.HostAddrs) {
		t.Errorf("got %v, which the node has", got)
	}
	delete(w.ledger, older.Attachment())
	w.verify()
}

// A request finds no address. The sandbox may be running, and keeps those that it has (INV-2).
func TestExhaustedRequestReleasesNothingInUse(t *testing.T) {
	w, o := smallWorld(t), pod("node-a", "u1", "c1")
	w.pool("v6", "fd00::/128", size(128))
	w.mustAttach(pod("node-a", "u0", "c0"), 0, 1)
	w.mustAttach(o, 1, 0)
	next := request(pod("node-a", "u1", "c2"), 0, 1).AutoAssignRequest
	next.Type, next.Handle = block.Workload, "net.c2"
	for name, err := range map[string]error{
		"Attach":                      errorOf(w.attach(w.c, request(o, 0, 1))),
		"Assign for the next sandbox": errorOf(w.c.Assign(t.Context(), AssignRequest{AutoAssignRequest: next})),
	} {
		if !errors.Is(err, ErrExhausted) {
			t.Errorf("%s: %v", name, err)
		}
	}
	w.verify()
}

// The surplus of a request changes before it is released, and stays (INV-8).
func TestChangedSurplusIsNotReleased(t *testing.T) {
	w, o, other := smallWorld(t), pod("node-a", "u1", "c1"), pod("node-a", "u2", "c2")
	had := w.mustAttach(o, 2, 0)
	r := request(o, 1, 0)
	r.Accept = func(Assigned) error {
		w.setOwner(had[0], block.OwnerUpdate{Active: &other})
		w.ledger[other.Attachment()] = had[:1]
		return nil
	}
	w.mustGet(w.c, r)
	w.verify()
}

// A pod that becomes sticky keeps its own address, and takes nobody else's (INV-1, INV-3).
func TestPodBecomesSticky(t *testing.T) {
	w, r := smallWorld(t), inSet("node-a", 1)
	r.Num6 = 0
	older, otherInterface := r.Owner, r.Owner
	older.ContainerID, older.Keeper = "c0", ""
	otherInterface.IfName, otherInterface.Keeper = "net1", ""
	w.mustAttach(otherInterface, 1, 0)
	had := w.mustAttach(older, 1, 0)
	if got := w.mustGet(w.c, r); !slices.Equal(got, had) || !w.slot(got[0]).IsSticky() || w.slot(got[0]).Handle != "shop.web-0" {
		t.Errorf("got %v as %+v, want %v as a sticky address", got, w.slot(got[0]), had)
	}
	delete(w.ledger, older.Attachment())
	w.verify()
}

// Without these names, different pods would share one sticky handle or count as one pod (INV-1).
func TestStickyRequestNeedsItsWholeOwner(t *testing.T) {
	w := stickyWorld(t)
	for name, omit := range map[string]func(*block.Owner){
		"keeper":    func(o *block.Owner) { o.Keeper = "" },
		"namespace": func(o *block.Owner) { o.Namespace = "" },
		"pod":       func(o *block.Owner) { o.Pod = "" },
		"pod UID":   func(o *block.Owner) { o.PodUID = "" },
	} {
		r := inSet("node-a", 1)
		omit(&r.Owner)
		if _, err := w.attach(w.c, r); !errors.Is(err, ErrInvalid) {
			t.Errorf("without the %s: %v", name, err)
		}
	}
}

// A claim that a VM has on a network serves no pod there (INV-1). The VM's address is found by the claim and by the VM.
func TestClaimOfAVM(t *testing.T) {
	for network, want := range map[string]error{"net": ErrInvalid, "blue": nil} {
		w, r, addr := smallWorld(t), claimant("node-b", 1), addrOf("10.0.0.3")
		r.Num6 = 0
		vm := block.Owner{Network: network, IfName: "eth0", Namespace: "shop", VM: "db", VMUID: "vm1", Keeper: r.Owner.Keeper}
		w.record(addr, block.Slot{Type: block.VM, Handle: "db", Active: vm})
		w.record(addr.Prev(), block.Slot{Type: block.VM, Handle: "web", Active: block.Owner{Namespace: "shop", VM: "web", VMUID: "vm2"}})
		for _, key := range []block.HandleID{vm.VMKey(), vm.StickyHandle()} {
			if got, err := w.c.StickyAddrs(t.Context(), key); err != nil || len(got) != 1 || got[0].Addr != addr {
				t.Errorf("%s has %v, %v", key, got, err)
			}
		}
		if got, err := w.attach(w.c, r); !errors.Is(err, want) || slices.Contains(got, addr) {
			t.Errorf("the VM is on %s: got %v, %v; want %v", network, got, err, want)
		}
	}
}

// Another pod gets a retained address while a request waits for its block. That pod runs, and must keep the
// address (INV-1).
func TestRetainedAddressIsTakenDuringTheADD(t *testing.T) {
	for _, verb := range []memstore.Verb{memstore.Get, memstore.Update} {
		w, first, slow, quick := smallWorld(t), inSet("node-a", 1), inSet("node-b", 2), inSet("node-b", 3)
		first.Num6, slow.Num6, quick.Num6 = 0, 0, 0
		had := w.left(first)
		w.config(func(c *datastore.Config) { c.StrictAffinity = true })
		w.releaseAffinity("node-a", "10.0.0.0/30")
		c := w.interrupted(verb, "blocks", func() { w.mustGet(w.c, quick) })
		if got, err := w.attach(c, slow); !errors.Is(err, ErrAddressInUse) {
			t.Errorf("got %v, %v", got, err)
		}
		w.onlySticky("c3", had...)
	}
}

// These owners resemble one that has an address in the same block, and must get another (INV-1).
func TestSimilarOwnerGetsItsOwnAddress(t *testing.T) {
	sticky := inSet("node-a", 1)
	sticky.Num6 = 0
	secondInterface := sticky
	secondInterface.Owner.IfName = "net1"
	for name, pair := range map[string][2]AttachRequest{
		"the same pod UID on another node":  {request(pod("node-b", "u1", "c1"), 1, 0), request(pod("node-a", "u1", "c2"), 1, 0)},
		"another interface of a sticky pod": {sticky, secondInterface},
	} {
		t.Run(name, func(t *testing.T) {
			w := smallWorld(t)
			w.mustAttach(pod("node-a", "u0", "c0"), 1, 0)
			w.mustGet(w.c, pair[0])
			w.mustGet(w.c, pair[1])
			w.verify()
		})
	}
}

// A pod without a container ID is known by its handle, so a repeated call takes no second address (INV-3).
func TestAssignForAPodWithoutASandbox(t *testing.T) {
	w, r := smallWorld(t), AssignRequest{AutoAssignRequest: auto("node-a", "shop.web", 1, 0)}
	r.Type = block.Workload
	for range 2 {
		w.create(w.c.Assign(t.Context(), r))
	}
	if n := w.block("10.0.0.0/30").Counts().Allocated; n != 1 {
		t.Errorf("%d addresses are allocated", n)
	}
}

// A Service may ask from any host, and must get the address that it has instead of a second one (INV-3).
func TestServiceIsFoundFromAnotherHost(t *testing.T) {
	w := newWorld(t)
	w.pool("v4", "10.0.0.0/29", size(30))
	first, err := w.c.Assign(t.Context(), AssignRequest{AutoAssignRequest: auto("node-a", "web", 1, 0)})
	w.create(nil, err)
	s, f := w.mem.Client("agent")
	f.StaleBy(60)
	again, err := New(s, Options{Clock: w.clock, Warm: &Warm{}}).Assign(t.Context(), AssignRequest{AutoAssignRequest: auto("node-b", "web", 1, 0)})
	if err != nil || again.V4[0].Addr != first.V4[0].Addr {
		t.Errorf("it had %v and gets %v, %v", addrs(first.All()), addrs(again.All()), err)
	}
}

// A pod is no rival of its own claim when it repeats its ADD.
func TestRepeatedADDWithAClaim(t *testing.T) {
	w := stickyWorld(t)
	had := w.mustGet(w.c, claimant("node-a", 1))
	w.mustGet(w.c, claimant("node-a", 1))
	w.onlySticky("c1", had...)
}
