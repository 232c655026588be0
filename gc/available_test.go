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
