// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"net/netip"
	"testing"

	"github.com/allod/allod/internal/rules/fullness"
	"github.com/allod/allod/ipam/pool"
)

// editInBothStores is inBothStores with the active pool lan, in which a pod has 10.0.0.200.
// edit changes the pool, and returns it as it is in effect afterwards.
func editInBothStores(t *testing.T, test func(w *world, user AttachRequest, edit func(func(*pool.Spec)) pool.Pool)) {
	inBothStores(t, func(t *testing.T, w *world) {
		isCluster := w.mem.Store().PoolStatus != nil
		activate := func() pool.Pool {
			pools, err := w.c.ReconcilePools(t.Context())
			w.create(pools, err)
			return pools[0]
		}
		w.pool("lan", "10.0.0.0/24", func(s *pool.Spec) { s.BlockSize, s.Gateway.Addr = 29, addrOf("10.0.0.1") })
		activate()
		user := request(pod("node-a", "u1", "c1"), 0, 0)
		user.Addrs = []netip.Addr{addrOf("10.0.0.200")}
		w.mustGet(w.c, user)
		test(w, user, func(change func(*pool.Spec)) pool.Pool {
			e, err := w.mem.Store().Pools.Get(t.Context(), "lan")
			w.create(e, err)
			spec := e.Value.Written()
			change(&spec)
			e.Value = e.Value.WithSpec(spec)
			if _, err := w.mem.Store().Pools.Update(t.Context(), e); err != nil && isCluster {
				t.Fatal(err)
			}
			return activate()
		})
	})
}

// Two interfaces would have the address (INV-1). The pool goes on serving with its old gateway.
func TestGatewayInUseIsRefused(t *testing.T) {
	for _, gateway := range []pool.Gateway{{Addr: addrOf("10.0.0.200")}, {First: true}} {
		editInBothStores(t, func(w *world, user AttachRequest, edit func(func(*pool.Spec)) pool.Pool) {
			setGateway := func(s *pool.Spec) { s.Gateway = gateway }
			if p := edit(setGateway); p.Spec.Gateway == gateway || !p.Status.Allocatable {
				w.t.Fatalf("the pool is %+v", p)
			}
			w.mustAttach(pod("node-a", "u2", "c2"), 1, 0)
			w.mustDetach(pod("node-a", "u2", "c2"))
			w.mustDetach(user.Owner)
			if p := edit(setGateway); p.Spec.Gateway != gateway || !p.Status.Allocatable || p.Edit != nil {
				w.t.Errorf("after the pod has gone, the pool is %+v", p)
			}
		})
	}
}

// The edit waits in a cluster, and must not wait for the next pod again.
func TestNobodyGetsTheGatewayOfAnEdit(t *testing.T) {
	editInBothStores(t, func(w *world, user AttachRequest, edit func(func(*pool.Spec)) pool.Pool) {
		p := edit(func(s *pool.Spec) { s.Gateway.Addr = user.Addrs[0] })
		w.mustDetach(user.Owner)
		_, err := w.attach(w.c, user)
		if isWaiting := p.Edit != nil; (err != nil) != isWaiting || pool.NewUnassignable(p, nil).Contains(user.Addrs[0]) != isWaiting {
			w.t.Errorf("an edit waits: %t; the static request ends with %v", isWaiting, err)
		}
	})
}

// A pool is created again over the blocks of its pods.
func TestNewPoolWithAGatewayInUse(t *testing.T) {
	spec := pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/24"), Gateway: pool.Gateway{Addr: addrOf("10.0.0.1")}}.WithDefaults()
	ev := pool.Evidence{Ranges: []pool.Range{{CIDR: netip.MustParsePrefix("10.0.0.0/26")}}, IsAllocated: func(netip.Addr) bool { return true }}
	for wasActive, want := range map[bool]string{false: pool.ReasonAddressesInUse, true: pool.ReasonOK} {
		p := pool.Pool{Name: "lan", Spec: spec, Status: pool.Status{Finalizer: wasActive}}
		if got := pool.Decide([]pool.Pool{p}, ev)[0].Status; got.Reason != want || got.Allocatable != wasActive {
			t.Errorf("it has been active: %t; got %+v", wasActive, got)
		}
	}
}

func TestOtherMachineHoldsUpNoEdit(t *testing.T) {
	for _, change := range []func(*pool.Spec){
		func(s *pool.Spec) { s.CIDR = netip.MustParsePrefix("10.0.0.0/25") },
		func(s *pool.Spec) { s.Gateway.Addr = addrOf("10.0.0.200") },
	} {
		editInBothStores(t, func(w *world, user AttachRequest, edit func(func(*pool.Spec)) pool.Pool) {
			report := OtherMachineReport{Attachment: user.Owner.Attachment(), Node: "node-a", MACs: map[netip.Addr]string{user.Addrs[0]: "02:00:00:00:00:01"}}
			w.create(nil, w.c.RecordOtherMachines(w.t.Context(), report))
			delete(w.ledger, user.Owner.Attachment())
			p := edit(change)
			want := p.Spec
			if change(&want); p.Edit != nil || want.CIDR != p.Spec.CIDR || want.Gateway != p.Spec.Gateway {
				w.t.Errorf("the pool is %+v, with the edit %+v", p.Spec, p.Edit)
			}
		})
	}
}

// The commands and the collector call a pool full exactly when an ADD does, unless that gets the network address.
func TestFullnessAgreesWithTheADD(t *testing.T) {
	cidr := netip.MustParsePrefix("10.0.0.0/30")
	for taken := range 1 << 4 {
		for _, on := range []fullness.Networks{{}, {IsSegment: true}, {IsSegment: true, Routers: []netip.Addr{cidr.Addr().Next()}}} {
			w := newWorld(t)
			p := w.pool("v4", cidr.String(), size(30))
			isTaken := func(addr netip.Addr) bool { return taken&(1<<addr.As4()[3]) != 0 }
			var allocated []netip.Addr
			for addr := cidr.Addr(); cidr.Contains(addr); addr = addr.Next() {
				if isTaken(addr) {
					r := request(pod("node-a", addr.String(), addr.String()), 0, 0)
					r.Addrs = []netip.Addr{addr}
					allocated = append(allocated, w.mustGet(w.c, r)...)
				}
			}
			unassignable := pool.NewUnassignable(p, nil)
			rest := fullness.NewRemainder(p, pool.UsageOf(cidr, unassignable, allocated, nil), unassignable, allocated)
			free := rest.Count(func(string) fullness.Networks { return on }).Available
			r := request(pod("node-a", "u1", "c1"), 1, 0)
			r.SpareLast, r.Segment, r.Routers = true, on.IsSegment, on.Routers
			_, err := w.attach(w.c, r)
			getsNetworkAddress := !on.IsSegment && !isTaken(cidr.Addr())
			if (free.Sign() == 0 && !getsNetworkAddress) != (err != nil) {
				t.Errorf("%v are taken on %+v; %v count as free, and the ADD ends with %v", allocated, on, free, err)
			}
		}
	}
}
