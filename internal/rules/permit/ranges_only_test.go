// SPDX-License-Identifier: Apache-2.0

package permit

import (
	"net/netip"
	"testing"

	"github.com/allod/allod/ipam/pool"
)

func TestRangesOnlyRefusesOnlyNewStaticAddresses(t *testing.T) {
	r, router, inside := Request{Use: pool.UseWorkload}, netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("10.0.0.100")
	for _, isOn := range []bool{false, true} {
		spec := pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/24"), Ranges: []pool.AddressRange{{Addresses: []pool.Interval{"10.0.0.100"}}}, RangesOnly: isOn}
		p := pool.Pool{Name: "lan", Spec: spec.WithDefaults()}
		for _, way := range []Way{Static, Kept, KeptStatic, Repeated, InUse} {
			if got := r.Judge(p, router, way); (got.Outcome != Granted) != (isOn && way == Static) || r.Judge(p, inside, way).Outcome != Granted {
				t.Errorf("rangesOnly %t, way %d: %+v", isOn, way, got)
			}
		}
		if r.IsAdmitted(p, router) == isOn || !r.IsAdmitted(p, inside) {
			t.Errorf("rangesOnly %t admits the wrong reports", isOn)
		}
	}
}
