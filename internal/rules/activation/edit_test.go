// SPDX-License-Identifier: Apache-2.0

package activation

import (
	"net/netip"
	"testing"

	"github.com/allod/allod/ipam/pool"
)

func TestIsEdit(t *testing.T) {
	for want, specs := range map[bool][]pool.Spec{
		true:  {{CIDR: netip.MustParsePrefix("10.0.0.0/8")}, {Ranges: []pool.AddressRange{{}}}, {Gateway: pool.Gateway{First: true}}, {NodeSubnets: true}},
		false: {{Disabled: true}, {NodeSelector: "a"}},
	} {
		for _, s := range specs {
			if IsEdit(pool.Spec{}, s) != want {
				t.Errorf("%+v: want %t", s, want)
			}
		}
	}
}

func TestBorrowedAddressIsSpreadOnlyInItsPool(t *testing.T) {
	borrowed := netip.MustParsePrefix("10.0.0.0/26")
	ev := NewEvidence([]pool.Range{{CIDR: borrowed}}, Blocks{borrowed: {Borrower: "n2"}}.Find)
	for cidr, want := range map[string]bool{"10.0.0.0/16": true, "10.1.0.0/16": false} {
		if got := ev.ExplainSpread(netip.MustParsePrefix(cidr)); (got != "") != want {
			t.Errorf("%s: %q", cidr, got)
		}
	}
}
