// SPDX-License-Identifier: Apache-2.0

package podattach

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/allod/allod/agent/addresses/reserve"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/rules/fullness"
)

// explainReserved makes the error about a full pool name the Services that have some of its addresses.
func (a Attacher) explainReserved(ctx context.Context, err error) error {
	reserved, ok := errors.AsType[*fullness.ReservedError](err)
	if !ok || a.FindServices == nil {
		return err
	}
	var names []string
	for _, addr := range reserve.OfServices(reserved.Reservations) {
		services, _ := a.FindServices(ctx, addr) // the error names the reservation in any case
		names = append(names, services...)
	}
	if len(names) == 0 {
		return err
	}
	return fmt.Errorf("the external IPs of Service %s take addresses of the pool: %w", plaintext.FirstFew(slices.Compact(slices.Sorted(slices.Values(names)))), err)
}
