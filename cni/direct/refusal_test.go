// SPDX-License-Identifier: Apache-2.0

package direct

import (
	"errors"
	"fmt"
	"testing"

	"github.com/allod/allod/internal/text/refusal"
	"github.com/allod/allod/ipam"
)

func TestFailedAddNamesItsCause(t *testing.T) {
	var r Informed
	r.Num4, r.Pools4 = 1, []string{"lan"}
	s := Service{Cluster: struct{ Cluster }{}}
	for want, err := range map[string]error{
		"{NoEligiblePool [lan]}": ipam.ErrNoPool, "{AddressCooling []}": ipam.ErrAddressCooling, "{AddressNotAllowed []}": ipam.ErrReserved,
		"{RolloutBlocked [dns]}": refusal.Wrap(ipam.ErrAddressInUse, refusal.RolloutBlocked, "dns"), "{Other []}": errors.New("x [allod:AddressKept ::1]"),
	} {
		if got, _ := refusal.Cut(s.explainAddError(r, err).Error()); fmt.Sprint(got) != want {
			t.Errorf("%v: got %v, want %s", err, got, want)
		}
	}
}
