// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"net/netip"
	"testing"

	"github.com/allod/allod/ipam/pool"
)

func TestOnlyAnActivePoolHasAvailableAddresses(t *testing.T) {
	spec := pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/24"), Ranges: []pool.AddressRange{{Addresses: []pool.Interval{"10.0.0.8/29"}}}}.WithDefaults()
	unassignable := pool.NewUnassignable(pool.Pool{Spec: spec}, nil)
	for name, tt := range map[string]struct {
		status   pool.Status
		isActive bool
		want     int64
	}{
		"active":               {pool.Status{Reason: pool.ReasonOK}, true, 8},
		"refused":              {pool.Status{Reason: pool.ReasonCIDROverlap}, false, 0},
		"about to be admitted": {pool.Status{}, false, 8},
	} {
		p := pass{
			state: NewState(), pools: []pool.Pool{{Spec: spec, Status: tt.status}}, blocks: []int{0},
			unassignable: []pool.Unassignable{unassignable}, tallies: []pool.Tally{pool.NewTally(spec.CIDR, unassignable)},
		}
		got := p.describePool(0, tt.isActive)
		if got.Usage.Available.Int64() != tt.want || got.Ranges[0].Usage.Available.Int64() != tt.want || got.IsInactive != (tt.want == 0) {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}

// A range is full when only the broadcast address is left in it, although its pool has free addresses.
func TestUseOfRanges(t *testing.T) {
	c := newCluster(t)
	spec := pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/28"), BlockSize: 28, Ranges: []pool.AddressRange{
		{Name: "shop", Addresses: []pool.Interval{"10.0.0.2-10.0.0.5"}},
		{Addresses: []pool.Interval{"10.0.0.14-10.0.0.15"}},
	}}
	_, err := c.mem.Store().Pools.Create(t.Context(), "v4", pool.Pool{Name: "v4", Spec: spec.WithDefaults()})
	c.must(err)
	c.collect()
	c.run("node-a", "web")
	c.hear()
	c.sees()
	_, s := c.state.Scan(c.seen, epoch)
	shop, last := s.Pools[0].Ranges[0], s.Pools[0].Ranges[1]
	if shop.OnlyBroadcastLeft || shop.Usage.Allocated.Int64() != 0 || shop.Usage.Available.Int64() != 4 {
		t.Errorf("the free range: %+v", shop)
	}
	if !last.OnlyBroadcastLeft || last.Usage.Allocated.Int64() != 1 {
		t.Errorf("the full range: %+v", last)
	}
}
