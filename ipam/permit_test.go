// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"errors"
	"net/netip"
	"testing"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// Each row makes 10.0.0.10 unfit after a pod has had it. The columns are the ways to get it: automatically, as a
// static address, from an earlier sandbox, and as the next sticky pod. A pod gets it (=), another (≠), or an error (!).
func TestAllWaysToAnUnfitAddress(t *testing.T) {
	addr := addrOf("10.0.0.10")
	low, high := pool.AddressRange{Addresses: []pool.Interval{"10.0.0.10"}}, pool.AddressRange{Addresses: []pool.Interval{"10.0.0.200-10.0.0.209"}}
	both := pool.AddressRange{Addresses: append(low.Addresses, high.Addresses...)}
	type spoil = func(*world, *AttachRequest)
	ranges := func(first pool.AddressRange, set func(*pool.AddressRange)) spoil {
		return func(w *world, _ *AttachRequest) {
			set(&first)
			w.changePool("lan", func(s *pool.Spec) { s.Ranges = []pool.AddressRange{first, high} })
		}
	}
	widened := func(then spoil) spoil {
		return func(w *world, r *AttachRequest) {
			w.changePool("lan", func(s *pool.Spec) { s.Ranges = []pool.AddressRange{both} })
			then(w, r)
		}
	}
	for name, tt := range map[string]struct {
		spoil spoil
		want  string
	}{
		"nothing is wrong":          {func(*world, *AttachRequest) {}, "===="},
		"outside all ranges":        {ranges(low, func(r *pool.AddressRange) { r.Addresses = []pool.Interval{"10.0.0.11"} }), "≠!≠="},
		"in a range for Services":   {ranges(low, func(r *pool.AddressRange) { r.AllowedUses = []pool.Use{pool.UseLoadBalancer} }), "≠!≠="},
		"in another tenant's range": {ranges(low, func(r *pool.AddressRange) { r.NamespaceSelector = "team=other" }), "≠!≠="},
		"reserved":                  {widened(func(w *world, _ *AttachRequest) { w.reserve("printer", "10.0.0.10/32") }), "≠=≠="},
		"another node's":            {widened(func(w *world, _ *AttachRequest) { w.reserve(pool.ClusterReservation, "10.0.0.10/32") }), "≠!≠!"},
		"this node's":               {widened(func(_ *world, r *AttachRequest) { r.HostAddrs = []netip.Addr{addr} }), "≠!≠!"},
		"another range is named": {func(w *world, r *AttachRequest) {
			own, db := low, high
			own.NamespaceSelector, db.Name, r.Pools4 = "team=shop", "db", []string{"lan/db"}
			w.changePool("lan", func(s *pool.Spec) { s.Ranges = []pool.AddressRange{own, db} })
		}, "≠!≠≠"},
	} {
		got := ""
		for _, way := range []string{"automatic", "static", "new sandbox", "sticky"} {
			w := newWorld(t)
			w.pool("lan", "10.0.0.0/24", func(s *pool.Spec) { s.Ranges = []pool.AddressRange{low} })
			first, next := request(pod("node-a", "u1", "c1"), 1, 0), request(pod("node-a", "u1", "c2"), 1, 0)
			switch way {
			case "static":
				next.Addrs = []netip.Addr{addr}
			case "new sandbox":
				w.mustGet(w.c, first)
			case "sticky":
				first, next = inSet("node-a", 1), inSet("node-a", 2)
				first.Num6, next.Num6 = 0, 0
				w.left(first)
			}
			next.NamespaceLabels = func(context.Context) (map[string]string, error) { return map[string]string{"team": "shop"}, nil }
			tt.spoil(w, &next)
			switch addrs, err := w.attach(w.c, next); {
			case err != nil:
				got += "!"
			case addrs[0] == addr:
				got += "="
			default:
				got += "≠"
			}
		}
		if got != tt.want {
			t.Errorf("%s: got %s, want %s", name, got, tt.want)
		}
	}
}

// A pool that a sticky pod cannot use on every node is left out. The ranges that it names must still count.
func TestStickyPodKeepsToItsRangeBesideAnUnmovablePool(t *testing.T) {
	w := newWorld(t)
	w.pool("lan", "10.0.0.0/24", func(s *pool.Spec) {
		s.Ranges = []pool.AddressRange{{Addresses: []pool.Interval{"10.0.0.10"}}, {Name: "db", Addresses: []pool.Interval{"10.0.0.200"}}}
	})
	w.pool("zonal", "10.1.0.0/24", func(s *pool.Spec) { s.NodeSelector = "name=node-a" })
	r := inSet("node-a", 1)
	r.Num6, r.Pools4 = 0, []string{"zonal", "lan/db"}
	r.Sticky.Outside = func(context.Context, pool.Pool) (string, error) { return "node-b", nil }
	if got := w.mustGet(w.c, r); got[0] != addrOf("10.0.0.200") {
		t.Errorf("got %v", got)
	}
}

func TestServiceGetsNoAddressOutsideTheRanges(t *testing.T) {
	w := newWorld(t)
	w.pool("lan", "10.0.0.0/24", func(s *pool.Spec) {
		s.AllowedUses, s.Ranges = []pool.Use{pool.UseLoadBalancer}, []pool.AddressRange{{Addresses: []pool.Interval{"10.0.0.20-10.0.0.29"}}}
	})
	r := AssignIPRequest{AutoAssignRequest: auto("node-a", "web", 0, 0), Addr: addrOf("10.0.0.50")}
	r.Use = pool.UseLoadBalancer
	if got, err := w.c.AssignIP(t.Context(), r); !errors.Is(err, ErrReserved) {
		t.Errorf("got %v, %v", got, err)
	}
}

func TestRoutedInterfaceGetsNoAddressOfALAN(t *testing.T) {
	w := newWorld(t)
	w.pool("lan", "192.168.0.0/24", nil)
	w.pool("pods", "10.0.0.0/32", func(s *pool.Spec) { s.BlockSize, s.PodNetwork = 32, true })
	routed := func(uid string, named ...string) AttachRequest {
		r := request(pod("node-a", uid, uid), 1, 0)
		r.Routing = pool.Routing{ByNode: true, Named: named}
		return r
	}
	if got, err := w.c.Attach(t.Context(), routed("first")); err != nil || got.V4[0].Pool.Name != "pods" {
		t.Fatalf("got %v, %v", got, err)
	}
	if got, err := w.c.Attach(t.Context(), routed("second")); !errors.Is(err, ErrExhausted) {
		t.Errorf("with a full pool: got %v, %v", got, err)
	}
	static := routed("static")
	static.Addrs = []netip.Addr{addrOf("192.168.0.9")}
	if got, err := w.c.Attach(t.Context(), static); !errors.Is(err, ErrNoPool) {
		t.Errorf("a static address: got %v, %v", got, err)
	}
	static.Routing.Named = []string{"lan"}
	w.mustGet(w.c, static)
}

// The gateway "first" is that of the address's real block, which may be older than the pool's blockSize (INV-2).
func TestAddressInUseInALargerBlockIsNoGateway(t *testing.T) {
	w := newWorld(t)
	w.pool("v4", "10.0.0.0/24", func(s *pool.Spec) { s.BlockSize, s.Gateway.First = 26, true })
	w.putBlock("10.0.0.0/25", block.Host("node-a"))
	r := AssignIPRequest{AutoAssignRequest: auto("node-a", "web", 0, 0), Addr: addrOf("10.0.0.64"), InUse: true}
	if _, err := w.c.AssignIP(t.Context(), r); errors.Is(err, ErrReserved) {
		t.Error(err)
	}
}
