// SPDX-License-Identifier: Apache-2.0

package podattach

import (
	"context"
	"net/netip"
	"strings"
	"testing"

	"github.com/allod/allod/internal/rules/fullness"
	"github.com/allod/allod/ipam/pool"
)

func TestFullRangeNamesOnlyWhatIsInItsWay(t *testing.T) {
	inside, outside := netip.MustParsePrefix("10.0.0.10/32"), netip.MustParsePrefix("10.0.0.99/32")
	selected := pool.Pool{Spec: pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/24"), Ranges: []pool.AddressRange{{Addresses: []pool.Interval{"10.0.0.8/29"}}}}}
	full := fullness.FindReserved([]pool.Pool{selected}, []pool.Reservation{
		{Name: "allod-service-addresses", CIDRs: []netip.Prefix{inside, outside}},
		{Name: "printer", CIDRs: []netip.Prefix{inside}},
		{Name: "router", CIDRs: []netip.Prefix{outside}},
		{Name: "elsewhere", CIDRs: []netip.Prefix{inside}, AddressSpace: "blue"},
	})
	a := Attacher{FindServices: func(_ context.Context, addr netip.Addr) ([]string, error) { return []string{"b/" + addr.String()}, nil }}
	err := a.explainReserved(t.Context(), full)
	for name, want := range map[string]bool{"b/10.0.0.10": true, "printer": true, "b/10.0.0.99": false, "router": false, "elsewhere": false} {
		if strings.Contains(err.Error(), name) != want {
			t.Errorf("%s: %v", name, err)
		}
	}
}
