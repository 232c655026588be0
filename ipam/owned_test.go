// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

var loadBalancers = block.Affinity{Type: block.VirtualAffinity, Name: "load-balancer"}

func service(name string, n4, n6 int) AssignRequest {
	return AssignRequest{Home: loadBalancers, AutoAssignRequest: AutoAssignRequest{
		Num4: n4, Num6: n6, Handle: block.HandleID("lb-" + name), Type: block.LoadBalancer,
		Owner: block.Owner{Network: "net", Namespace: "shop", Pod: name}, Use: pool.UseWorkload,
	}}
}

// An owner gets the same addresses again, and the present Owner is recorded. Surplus addresses are
// returned, and stay until the caller releases them.
func TestAssignIsIdempotent(t *testing.T) {
	w := newWorld(t)
	dualStack(w)
	r := service("web", 2, 1)
	first, err := w.c.Assign(t.Context(), r)
	if err != nil || len(first.V4) != 2 || len(first.V6) != 1 || len(first.Surplus) != 0 {
		t.Fatalf("got %+v, %v", first, err)
	}
	r.Owner.PodUID = "u1"
	again, err := w.c.Assign(t.Context(), r)
	had, has := addrs(first.All()), addrs(again.All())
	slices.SortFunc(had, netip.Addr.Compare)
	slices.SortFunc(has, netip.Addr.Compare)
	if err != nil || !slices.Equal(had, has) {
		t.Errorf("had %v, got %v, %v", had, has, err)
	}
	for _, a := range again.All() {
		if at, err := w.c.AssignmentAttributes(t.Context(), a.Addr); err != nil || at.Active != r.Owner {
			t.Errorf("%s is recorded for %+v, %v", a.Addr, at.Active, err)
		}
	}
	r.Num4 = 1
	less, err := w.c.Assign(t.Context(), r)
	if err != nil || len(less.V4) != 1 || len(less.Surplus) != 1 {
		t.Fatalf("got %+v, %v", less, err)
	}
	held, err := w.c.IPsByHandle(t.Context(), r.Handle, "")
	if err != nil || len(held) != 3 {
		t.Errorf("it holds %v, %v; want 3 addresses", held, err)
	}
	if got, err := w.c.ReleaseIPs(t.Context(), less.Surplus); err != nil || got.Outcomes[0] != block.Released {
		t.Errorf("release the surplus: %+v, %v", got, err)
	}
}

// A virtual home has no node, no block limit, and takes no notice of strictAffinity.
func TestAssignForAVirtualHome(t *testing.T) {
	w := newWorld(t)
	w.pool("v4", "10.0.0.0/28", size(30))
	w.config(func(c *datastore.Config) { c.StrictAffinity, c.MaxBlocksPerHost = true, 1 })
	w.mustAttach(pod("node-a", "u1", "c1"), 1, 0)
	var got []netip.Addr
	for i := range 15 {
		r, err := w.c.Assign(t.Context(), service(fmt.Sprint(i), 1, 0))
		if err != nil {
			t.Fatalf("after %d: %v", i, err)
		}
		got = append(got, addrs(r.All())...)
	}
	w.ledger[block.Attachment{Network: "net"}] = got
	w.verify()
	w.claims()
	if _, err := w.c.Assign(t.Context(), service("one more", 1, 0)); !errors.Is(err, ErrExhausted) {
		t.Error(err)
	}
	for _, e := range w.blocks() {
		if e.Value.Affinity != loadBalancers && e.Value.Affinity != block.Host("node-a") {
			t.Errorf("block %s is of %v", e.Key, e.Value.Affinity)
		}
	}
}

// Addresses that another product gave out are recorded with one write for each block, under any
// configuration. A booking that fails does not keep the others.
func TestBook(t *testing.T) {
	w := newWorld(t)
	w.pool("v4", "10.0.0.0/28", size(29))
	w.config(func(c *datastore.Config) { c.StrictAffinity, c.IPCooldown = true, 10*time.Minute })
	w.create(w.attach(w.c, with(request(pod("node-b", "u0", "c0"), 0, 0), "10.0.0.9")))
	w.create(w.attach(w.c, with(request(pod("node-b", "cold", "cold"), 0, 0), "10.0.0.10")))
	w.mustDetach(pod("node-b", "cold", "cold"))
	var bs []Booking
	for i := range 12 {
		o := pod("node-a", fmt.Sprint("u", i+1), fmt.Sprint("c", i+1))
		bs = append(bs, Booking{Addr: netip.AddrFrom4([4]byte{10, 0, 0, byte(i)}), Handle: SandboxHandle("net", o.ContainerID), Type: block.Workload, Owner: o})
	}
	bs = append(bs, Booking{Addr: netip.MustParseAddr("192.0.2.1"), Handle: "h", Type: block.Workload}, Booking{Addr: netip.MustParseAddr("10.0.0.15")})
	for _, repeated := range []bool{false, true} {
		c, faults := w.process("import")
		for i, err := range c.Book(t.Context(), pool.Node{Name: "node-a"}, bs) {
			want := map[int]error{9: ErrAddressInUse, 12: ErrNotInPool, 13: ErrInvalid}[i]
			if !errors.Is(err, want) {
				t.Errorf("%s: %v, want %v", bs[i].Addr, err, want)
			}
			if err == nil {
				w.ledger[bs[i].Owner.Attachment()] = []netip.Addr{bs[i].Addr}
			}
		}
		writes := 0
		for _, op := range faults.Ops() {
			if op.Write > 0 && op.Table == "blocks" {
				writes++
			}
		}
		if want := map[bool]int{false: 3, true: 0}[repeated]; writes != want { // one block is created first
			t.Errorf("%d writes of blocks, want %d", writes, want)
		}
		w.verify()
		w.claims()
	}
}

// A new address needs an open pool and the end of its cooldown. A booking takes an allocation over only
// with its sequence, and then outdates the releases that were planned before (INV-8).
func TestBookVirtual(t *testing.T) {
	w := newWorld(t)
	w.pool("v4", "10.0.0.0/29", size(29))
	w.pool("off", "10.0.1.0/29", func(s *pool.Spec) { s.BlockSize, s.Disabled = 29, true })
	addr, off := netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("10.0.1.1")
	book := func(k Booking, name string, want error) {
		t.Helper()
		k.Type, k.Owner = block.LoadBalancer, block.Owner{Namespace: "shop", Service: name, ServiceUID: name}
		k.Handle = ServiceHandle(k.Owner)
		if err := w.c.BookVirtual(t.Context(), loadBalancers.Name, []Booking{k})[0]; !errors.Is(err, want) {
			t.Fatalf("%+v: %v, want %v", k, err, want)
		}
	}
	allocation := func() Allocation {
		t.Helper()
		found, err := w.c.Locate(t.Context(), addr)
		if err != nil || len(found) != 1 {
			t.Fatal(found, err)
		}
		return found[0].Allocation
	}
	released := func(h Allocation) bool {
		got, err := w.c.ReleaseIPs(t.Context(), []Release{h.Release()})
		return err == nil && got.Outcomes[0] == block.Released
	}
	book(Booking{Addr: off, New: true}, "a", ErrNoPool)
	book(Booking{Addr: off}, "a", nil)

	book(Booking{Addr: addr, New: true}, "a", nil)
	first := allocation()
	book(Booking{Addr: addr, Replaces: first.Seq}, "a", nil)
	if released(first) {
		t.Fatal("an outdated release freed the address: breaks INV-2")
	}
	book(Booking{Addr: addr, Replaces: first.Seq}, "b", ErrAddressInUse)
	book(Booking{Addr: addr, Replaces: allocation().Seq}, "b", nil)

	if !released(allocation()) {
		t.Fatal("the address was not released")
	}
	w.pass(block.ServiceCooldown - time.Second)
	book(Booking{Addr: addr, New: true}, "a", ErrAddressCooling)
	w.pass(time.Second)
	book(Booking{Addr: addr, New: true}, "a", nil)
}

// ownedScenarios are of the methods for owners that are no sandbox.
func ownedScenarios() []scenario {
	book := []Booking{
		{Addr: netip.MustParseAddr("10.0.0.1"), Handle: "lb-1", Type: block.LoadBalancer, Owner: block.Owner{Node: "node-a"}},
		{Addr: netip.MustParseAddr("10.0.0.9"), Handle: "lb-1", Type: block.LoadBalancer, Owner: block.Owner{Node: "node-a"}},
	}
	return []scenario{
		{method: "Assign", name: "a Service, dual stack", setup: dualStack, run: handleRun(func(w *world, c *Client) ([]netip.Addr, error) {
			r := service("1", 9, 1)
			r.Owner.Network = "" // as the ledger enters a handle
			got, err := c.Assign(w.t.Context(), r)
			return addrs(got.All()), err
		})},
		{method: "Book", name: "two blocks", setup: dualStack, run: handleRun(func(w *world, c *Client) ([]netip.Addr, error) {
			err := errors.Join(c.Book(w.t.Context(), pool.Node{Name: "node-a"}, book)...)
			return []netip.Addr{book[0].Addr, book[1].Addr}, err
		})},
		{method: "RecordInUse", name: "two blocks", setup: dualStack, run: handleRun(func(w *world, c *Client) ([]netip.Addr, error) {
			return []netip.Addr{book[0].Addr, book[1].Addr}, errors.Join(c.RecordInUse(w.t.Context(), book)...)
		})},
		{method: "BookVirtual", name: "two new addresses", setup: dualStack, run: handleRun(func(w *world, c *Client) ([]netip.Addr, error) {
			fresh := slices.Clone(book)
			for i := range fresh {
				fresh[i].New, fresh[i].Owner = true, block.Owner{}
			}
			return []netip.Addr{book[0].Addr, book[1].Addr}, errors.Join(c.BookVirtual(w.t.Context(), loadBalancers.Name, fresh)...)
		})},
	}
}
