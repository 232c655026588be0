// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"errors"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/internal/records"
	"github.com/allod/allod/ipam/internal/search"
)

// Ready returns an error if no request like r could be served. That is so if the store or a label cannot be
// read, if no pool may serve a family of r, or if those pools have no address that could ever be given out.
// If r has no counts, one family that works is enough. Ready ignores namespace selectors and the number of
// free addresses.
func (c *Client) Ready(ctx context.Context, r AutoAssignRequest) error {
	v, err := c.store.ReadCachedView(ctx)
	if err != nil {
		return err
	}
	request := r.toRequest()
	h := c.homes.Open(block.Host(r.Host.Name), request.Terms, v)
	s := c.newSearcher(h, request.criteria(), r.Guard)
	err = checkReady(ctx, h.View, s)
	if errors.Is(err, ErrNoPool) || errors.Is(err, ErrExhausted) { // the cached pools may be out of date (INV-10)
		if err := h.RefreshView(ctx); err != nil {
			return err
		}
		err = checkReady(ctx, h.View, s)
	}
	return err
}

// checkReady is one attempt of Ready, on the pools in v, whose selectors for pods it clears. Each family
// that s asks for must have an assignable address. If it asks for none, one such family is enough.
func checkReady(ctx context.Context, v *records.View, s *search.Searcher) (refused error) {
	for i := range v.Pools {
		v.Pools[i].Spec = v.Pools[i].Spec.WithoutOwnerSelectors()
	}
	oneIsEnough := s.V4.Count+s.V6.Count == 0
	for _, f := range families {
		if !oneIsEnough && s.Of(f).Count == 0 {
			continue
		}
		refused = s.CheckReady(ctx, s.Want(f, s.Of(f).Count))
		isAboutPools := errors.Is(refused, ErrNoPool) || errors.Is(refused, ErrExhausted)
		if (oneIsEnough && !isAboutPools) || (!oneIsEnough && refused != nil) {
			return refused
		}
	}
	return refused
}
