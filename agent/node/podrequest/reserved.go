// SPDX-License-Identifier: Apache-2.0

package podrequest

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/allod/allod/agent/addresses/reserve"
	"github.com/allod/allod/internal/rules/fullness"
	"github.com/allod/allod/internal/text/listing"
	"github.com/allod/allod/ipam"
)

// explainReserved wraps an ADD, so that the error about a full pool names the Services that have some of its addresses.
func (s Surroundings) explainReserved(serve attach) attach {
	return func(ctx context.Context, r ipam.AttachRequest) (ipam.Assigned, error) {
		got, err := serve(ctx, r)
		reserved, ok := errors.AsType[*fullness.ReservedError](err)
		if !ok {
			return got, err
		}
		var names []string
		for _, addr := range reserve.OfServices(reserved.Reservations) {
			services, _ := s.FindServices(ctx, addr) // the error names the reservation in any case
			names = append(names, services...)
		}
		if len(names) == 0 {
			return got, err
		}
		return got, fmt.Errorf("the external IPs of Service %s take addresses of the pool: %w", listing.FirstFew(slices.Compact(slices.Sorted(slices.Values(names)))), err)
	}
}
