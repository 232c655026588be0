// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"errors"

	"github.com/allod/allod/ipam/block"
)

// Ready returns an error if no request like r could be served. That is so if the store or a label cannot be
// read, if no pool may serve a family of r, or if those pools have no address that could ever be given out.
// If r has no counts, one family that works is enough. Ready ignores namespace selectors and the number of
// free addresses.
func (c *Client) Ready(ctx context.Context, r AutoAssignRequest) error {
	v, err := c.readCachedView(ctx)
	if err != nil {
		return err
	}
	a := &assigner{client: c, view: v, req: AssignRequest{AutoAssignRequest: r}, host: &hostView{home: block.Host(r.Host.Name)}}
	err = a.checkReady(ctx)
	if errors.Is(err, ErrNoPool) || errors.Is(err, ErrExhausted) { // the cached pools may be out of date (INV-10)
		if err := a.refreshView(ctx); err != nil {
			return err
		}
		err = a.checkReady(ctx)
	}
	return err
}

// checkReady is one attempt of Ready, on the pools in a.view, whose selectors for pods it clears. Each family
// that the request asks for must have an assignable address. If it asks for none, one such family is enough.
func (a *assigner) checkReady(ctx context.Context) error {
	for i := range a.view.pools {
		a.view.pools[i].Spec = a.view.pools[i].Spec.WithoutOwnerSelectors()
	}
	oneIsEnough := a.req.Num4+a.req.Num6 == 0
	var refused error
	for _, w := range a.req.familyRequests() {
		if !oneIsEnough && w.n == 0 {
			continue
		}
		sel, err := a.selectPools(ctx, w)
		if err != nil {
			return err
		}
		s := &search{assigner: a, want: w, sel: sel, need: w.n}
		refused = s.checkAnyAssignable()
		if oneIsEnough && refused == nil {
			return nil
		}
		if !oneIsEnough && refused != nil {
			return refused
		}
	}
	return refused
}

// checkAnyAssignable returns an error if no selected pool could give an address, even if none were in use.
func (s *search) checkAnyAssignable() error {
	if len(s.sel.Pools) == 0 {
		return s.noPoolError()
	}
	for _, p := range s.sel.Pools {
		if !s.excludedIn(p).Covers(p.Spec.CIDR) {
			return nil
		}
	}
	return s.exhaustedError()
}
