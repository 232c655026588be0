// SPDX-License-Identifier: Apache-2.0

package addsteps

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/allod/allod/internal/text/refusal"
	"github.com/allod/allod/ipam"
)

func TestFailedAddNamesItsCause(t *testing.T) {
	var r Request
	r.Num4, r.Pools4 = 1, []string{"lan"}
	n := Node{ReadLabels: func(context.Context) (map[string]string, error) { return nil, nil }}
	for want, err := range map[string]error{
		"{NoEligiblePool [lan]}": ipam.ErrNoPool, "{AddressCooling []}": ipam.ErrAddressCooling, "{AddressNotAllowed []}": ipam.ErrReserved,
		"{RolloutBlocked [dns]}": refusal.Wrap(ipam.ErrAddressInUse, refusal.RolloutBlocked, "dns"), "{Other []}": errors.New("x [allod:AddressKept ::1]"),
	} {
		if got, _ := refusal.Cut(n.WordError(r, err).Error()); fmt.Sprint(got) != want {
			t.Errorf("%v: got %v, want %s", err, got, want)
		}
	}
}
