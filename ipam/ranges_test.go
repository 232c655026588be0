// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/internal/home"
	"github.com/allod/allod/ipam/pool"
)

func withRanges(blockSize int, rs ...pool.AddressRange) func(*pool.Spec) {
	return func(s *pool.Spec) { s.BlockSize, s.Ranges = blockSize, rs }
}

func rangeOf(name string, addresses ...pool.Interval) pool.AddressRange {
	return pool.AddressRange{Name: name, Addresses: addresses}
}

// edit changes the spec of a pool as an operator does.
func (w *world) edit(name string, change func(*pool.Spec)) error {
	pools := w.mem.Store().Pools
	e, err := pools.Get(w.t.Context(), name)
	if err != nil {
		return err
	}
	s := e.Value.Written()
	change(&s)
	e.Value = e.Value.WithSpec(s.WithDefaults())
	_, err = pools.Update(w.t.Context(), e)
	return err
}

func toCIDR(cidr string) func(*pool.Spec) {
	return func(s *pool.Spec) { s.CIDR = netip.MustParsePrefix(cidr) }
}

// exhaust starts pods on three nodes that ask for a pool or a range, until a request fails. It returns their
// addresses, sorted, and the error.
func (w *world) exhaust(want string, family pool.Family) ([]netip.Addr, error) {
	var all []netip.Addr
	for i := 0; ; i++ {
		id := fmt.Sprint("p", len(w.ledger))
		r := request(pod(fmt.Sprint("node-", i%3), id, id), 1, 0)
		r.Pools4 = []string{want}
		if family == pool.V6 {
			r.Num4, r.Num6, r.Pools4, r.Pools6 = 0, 1, nil, r.Pools4
		}
		got, err := w.attach(w.c, r)
		if err != nil {
			slices.SortFunc(all, netip.Addr.Compare)
			return all, err
		}
		all = append(all, got...)
	}
}

// inBothStores runs a test on a store that decides activation with each write, and on one where it is a step
// of its own, as on a cluster.
func inBothStores(t *testing.T, test func(*testing.T, *world)) {
	t.Run("embedded", func(t *testing.T) { test(t, newWorld(t)) })
	t.Run("cluster", func(t *testing.T) {
		w := newWorld(t)
		w.activateLater()
		test(t, w)
	})
}

func TestRangesGiveExactlyTheirAddresses(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		cidr := netip.MustParsePrefix(rapid.SampledFrom([]string{"10.0.0.64/26", "fd00::ffc0/122"}).Draw(rt, "CIDR"))
		rs := []pool.AddressRange{{}, {Name: "a"}, {Name: "b"}}
		want := make([][]netip.Addr, len(rs))
		for a := cidr.Addr(); cidr.Contains(a); a = a.Next() {
			first, i := a, rapid.IntRange(-1, len(rs)-1).Draw(rt, "range")
			run := []netip.Addr{a}
			for n := rapid.IntRange(0, 11).Draw(rt, "length"); n > 0 && cidr.Contains(a.Next()); n-- {
				a = a.Next()
				run = append(run, a)
			}
			if i >= 0 {
				rs[i].Addresses = append(rs[i].Addresses, pool.Interval(fmt.Sprintf("%v-%v", first, a)))
				want[i] = append(want[i], run...)
			}
		}
		used := slices.DeleteFunc(slices.Clone(rs), func(r pool.AddressRange) bool { return len(r.Addresses) == 0 })
		if len(used) == 0 {
			return
		}
		w := newWorld(t)
		w.config(func(c *datastore.Config) { c.MaxBlocksPerHost = 64 }) // a block can be a single address
		p := w.pool("lan", cidr.String(), withRanges(cidr.Addr().BitLen()-rapid.IntRange(0, 6).Draw(rt, "block bits"), used...))
		for i, r := range rs {
			got, err := w.exhaust(strings.TrimSuffix("lan/"+r.Name, "/"), p.Family())
			if !slices.Equal(got, want[i]) || len(got) > 0 && !errors.Is(err, ErrExhausted) {
				rt.Fatalf("range %q gave %v, and then %v; want %v", r.Name, got, err, want[i])
			}
		}
		if wrong := w.wrong(); len(wrong) > 0 {
			rt.Fatal(wrong)
		}
	})
}

func TestRangesAreTriedInTheRequestedOrder(t *testing.T) {
	for _, order := range [][]string{{"lan/a", "lan/b"}, {"lan/b", "lan/a"}} {
		w := newWorld(t)
		w.pool("lan", "10.0.0.0/24", withRanges(26, rangeOf("a", "10.0.0.10"), rangeOf("b", "10.0.0.20")))
		for _, name := range order {
			r := request(pod("node-a", name[4:], name[4:]), 1, 0)
			r.Pools4 = order
			got, err := w.attach(w.c, r)
			if want := map[string]string{"lan/a": "[10.0.0.10]", "lan/b": "[10.0.0.20]"}[name]; err != nil || fmt.Sprint(got) != want {
				t.Errorf("%v gave %v, %v; want %s", order, got, err, want)
			}
		}
	}
}

func TestStaticAddressStaysOutOfOtherRanges(t *testing.T) {
	for _, c := range []struct {
		asks, addr string
		isAllowed  bool
	}{{"lan/a", "10.0.0.10", true}, {"lan/a", "10.0.0.20", false}, {"lan/a", "10.0.0.30", false}, {"lan", "10.0.0.20", true}} {
		w := newWorld(t)
		w.pool("lan", "10.0.0.0/24", withRanges(26, rangeOf("a", "10.0.0.10"), rangeOf("b", "10.0.0.20")))
		r := request(pod("node-a", "web", "web"), 1, 0)
		r.Pools4, r.Addrs = []string{c.asks}, []netip.Addr{netip.MustParseAddr(c.addr)}
		if _, err := w.attach(w.c, r); (err == nil) != c.isAllowed {
			t.Errorf("%s from %s: %v; want it allowed: %v", c.addr, c.asks, err, c.isAllowed)
		}
	}
}

func TestAddFromARangeIsOneWrite(t *testing.T) {
	w := newWorld(t)
	w.pool("lan", "10.0.0.0/24", withRanges(26, rangeOf("", "10.0.0.70-10.0.0.80")))
	w.mustAttach(pod("node-a", "a", "a"), 1, 0)
	c, f := w.process("agent")
	if _, err := w.attach(c, request(pod("node-a", "b", "b"), 1, 0)); err != nil {
		t.Fatal(err)
	}
	if writes := slices.DeleteFunc(f.Ops(), func(op memstore.Op) bool { return op.Write == 0 }); len(writes) != 1 {
		t.Errorf("writes: %v, want one", writes)
	}
}

func TestEditOfRangesTakesNoAddressAway(t *testing.T) {
	inBothStores(t, func(t *testing.T, w *world) {
		w.pool("lan", "10.0.0.0/24", withRanges(28, rangeOf("", "10.0.0.10")))
		w.reconcile()
		holder := pod("node-a", "a", "a")
		held := w.mustAttach(holder, 1, 0)

		if err := w.edit("lan", withRanges(28, rangeOf("", "10.0.0.11-10.0.0.12"))); err != nil {
			t.Fatal(err)
		}
		w.reconcile()
		if again := w.mustAttach(holder, 1, 0); !slices.Equal(again, held) {
			t.Errorf("a repeated ADD gives %v, want %v", again, held)
		}
		w.verify()
		w.mustDetach(holder)
		got, err := w.exhaust("lan", pool.V4)
		if fmt.Sprint(got) != "[10.0.0.11 10.0.0.12]" || !errors.Is(err, ErrExhausted) {
			t.Errorf("the edited pool gave %v, and then %v", got, err)
		}
	})
}

func TestFullPoolIsWidened(t *testing.T) {
	inBothStores(t, func(t *testing.T, w *world) {
		w.pool("lan", "10.0.0.8/29", size(30))
		w.reconcile()
		w.mustAttach(pod("node-a", "a", "a"), 1, 0)
		if err := w.edit("lan", toCIDR("10.0.0.0/27")); err != nil {
			t.Fatal(err)
		}
		w.mustAttach(pod("node-b", "b", "b"), 1, 0) // on a cluster, activation has not run yet
		w.reconcile()

		got, err := w.exhaust("10.0.0.8/29", pool.V4)
		all := slices.Concat(got, w.ledger[pod("", "", "a").Attachment()], w.ledger[pod("", "", "b").Attachment()])
		for a := netip.MustParseAddr("10.0.0.0"); a.Less(netip.MustParseAddr("10.0.0.32")); a = a.Next() {
			isFormerEnd := a.String() == "10.0.0.8" || a.String() == "10.0.0.15"
			if isFormerEnd && slices.Contains(got, a) || !isFormerEnd && !slices.Contains(all, a) {
				t.Errorf("%v: the widened pool gave %v, and then %v", a, got, err)
			}
		}
		w.verify()
	})
}

func TestPoolIsNarrowedOnceNothingLiesOutside(t *testing.T) {
	inBothStores(t, func(t *testing.T, w *world) {
		w.pool("lan", "10.0.0.0/28", size(30))
		w.reconcile()
		outside := pod("node-a", "a", "a")
		if _, err := w.attach(w.c, with(request(outside, 0, 0), "10.0.0.9")); err != nil {
			t.Fatal(err)
		}
		narrow := func() netip.Prefix {
			_ = w.edit("lan", toCIDR("10.0.0.0/29")) // an embedded store refuses at once
			w.reconcile()
			e, err := w.mem.Store().Pools.Get(t.Context(), "lan")
			if err != nil {
				t.Fatal(err)
			}
			return e.Value.Spec.CIDR
		}
		if got := narrow(); got.Bits() != 28 {
			t.Fatalf("the pool is %v, and a pod has 10.0.0.9", got)
		}
		w.mustDetach(outside)
		w.pass(2 * home.MinTenure)
		if got := narrow(); got.Bits() != 29 {
			t.Fatalf("the pool is still %v", got)
		}
		affinities, err := w.mem.Store().Affinities.List(t.Context(), datastore.Query{})
		if left := len(w.blocks()) + len(affinities); left > 0 || err != nil {
			t.Errorf("%d blocks and affinities are left outside: %v", left, err)
		}
	})
}

func TestAddressSpacesHaveTheSameAddresses(t *testing.T) {
	w := newWorld(t)
	holder := pod("node-a", "a", "a")
	clients := map[string]*Client{}
	for _, space := range []string{"", "blue", "red"} {
		w.pool("lan"+space, "10.0.0.0/24", func(s *pool.Spec) {
			s.AddressSpace, s.AssignmentMode, s.AllowedUses = space, pool.Manual, []pool.Use{pool.UseWorkload}
			s.Ranges = []pool.AddressRange{rangeOf("", "10.0.0.7")}
		})
		clients[space] = New(w.mem.Store().Spaces.Open(space), Options{Clock: w.clock})
		r := request(holder, 1, 0)
		r.Pools4 = []string{"10.0.0.0/24"}
		if got, err := w.attach(clients[space], r); err != nil || got[0].String() != "10.0.0.7" {
			t.Fatalf("space %q gave %v, %v", space, got, err)
		}
	}
	if err := w.detach(clients["blue"], holder); err != nil {
		t.Fatal(err)
	}
	for space, want := range map[string]int{"": 1, "blue": 0, "red": 1} {
		if got, err := clients[space].AttachmentIPs(t.Context(), holder.Attachment(), "node-a"); err != nil || len(got) != want {
			t.Errorf("after a DEL in blue, the pod has %v in space %q, %v; want %d addresses", got, space, err, want)
		}
	}
	r := request(holder, 1, 0)
	r.Pools4 = []string{"lanred"}
	if got, err := w.attach(clients["blue"], r); !errors.Is(err, ErrNoPool) {
		t.Errorf("a request in blue for the pool of red gave %v, %v", got, err)
	}
}
