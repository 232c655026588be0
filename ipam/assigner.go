// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"cmp"
	"context"
	"errors"
	"net/netip"
	"slices"

	"github.com/allod/allod/ipam/internal/home"
	"github.com/allod/allod/ipam/internal/records"
	"github.com/allod/allod/ipam/internal/search"
	"github.com/allod/allod/ipam/internal/take"
	"github.com/allod/allod/ipam/pool"
)

// assigner serves one request for addresses.
type assigner struct {
	client *Client
	req    AssignRequest
	from   records.Source // where the request's first list of blocks has come from

	home   *home.Home       // the pools, blocks and affinities as the request knows them
	search *search.Searcher // chooses among them
	taker  *take.Taker      // has the addresses that the request has taken
	kept   []Assignment     // the addresses that the owner has had before
	spare  []allocation     // the sticky addresses that it takes over from other interfaces of the owner
	// listSiblings is [Sticky.ListSiblings].
	listSiblings func(context.Context, netip.Addr) ([]string, error)
}

// newAssigner reads what r needs; see [home.Homes.Read]. r must have its defaults.
func (c *Client) newAssigner(ctx context.Context, r AssignRequest, from records.Source, lacksBlock func(*home.Home, pool.Family) bool) (*assigner, error) {
	terms := r.terms()
	terms.ReadsAllBlocks = r.mayUseAnyBlock()
	h, err := c.homes.Read(ctx, r.Home, terms, from, lacksBlock)
	if err != nil {
		return nil, err
	}
	return &assigner{client: c, req: r, from: from, home: h, search: c.newSearcher(h, r.criteria(), r.Guard), taker: take.New(h)}, h.CheckConfig(ctx)
}

// newSearcher returns a Searcher that heeds the Guard of a request, or if that is nil the Guard of c.
func (c *Client) newSearcher(h *home.Home, criteria search.Criteria, guard *Guard) *search.Searcher {
	return search.New(h, criteria, cmp.Or(guard, c.guard).forSearch(), &c.searches)
}

// lacksRoom reports whether r asks for the family, and no block of h can have a free address of it.
func (r AutoAssignRequest) lacksRoom(h *home.Home, f pool.Family) bool {
	return r.count(f) > 0 && !slices.ContainsFunc(h.OwnBlocks(f), func(e blockEntry) bool {
		n := e.Value.Counts()
		return n.Free+n.Cooling > 0 && e.Value.CanAllocate() == nil
	})
}

// takeMissing takes the addresses that the owner still lacks: those that the request names, and then new ones
// up to the count of each family.
func (a *assigner) takeMissing(ctx context.Context, willProbe bool) error {
	if err := a.takeGiven(ctx, willProbe); err != nil {
		return err
	}
	have := a.result()
	if err := a.search.TakeNew(ctx, a.taker, a.req.record(), a.search.Want(pool.V4, a.req.Num4-len(have.V4))); err != nil {
		return err
	}
	return a.search.TakeNew(ctx, a.taker, a.req.record(), a.search.Want(pool.V6, a.req.Num6-len(have.V6)))
}

// takeGiven takes those of the addresses that the request names which the owner still lacks; see [search.Given].
func (a *assigner) takeGiven(ctx context.Context, willProbe bool) error {
	for _, addr := range a.req.Addrs {
		family := pool.FamilyOf(addr)
		have := slices.DeleteFunc(a.result().All(), func(h Assignment) bool { return pool.FamilyOf(h.Addr) != family })
		hasEnough := len(have) >= a.req.count(family) // a repeated ADD keeps its address in place of a reserved one
		if hasEnough || slices.ContainsFunc(have, func(h Assignment) bool { return h.Addr == addr }) {
			continue
		}
		if err := a.search.TakeGiven(ctx, a.taker, search.Given{Record: a.req.record(), Addr: addr, WillProbe: willProbe}); err != nil {
			return err
		}
	}
	return nil
}

// rollBack undoes a request that has failed with err, and returns err joined with its own failures. It has a deadline
// of its own, because the request may have run out of time (case R8).
func (a *assigner) rollBack(ctx context.Context, err error) error {
	ctx, cancel := a.home.Store.UndoContext(ctx)
	defer cancel()
	return errors.Join(err, a.taker.RollBack(ctx), a.client.correctReleaseTimes(ctx, a.home, err))
}

// result returns the addresses of the request: given ones in the order of the request, others in address
// order, so that a repeated request gets the same answer.
func (a *assigner) result() Assigned {
	all := slices.Clone(a.kept)
	for _, w := range a.taker.ListMade() {
		for _, got := range w.Got {
			all = append(all, Assignment{Addr: got.Addr, Block: w.Block.Key, BlockUID: w.Block.UID, Seq: got.Seq, Pool: w.Pool})
		}
	}
	var out Assigned
	for _, assignment := range all {
		if pool.FamilyOf(assignment.Addr) == pool.V4 {
			out.V4 = append(out.V4, assignment)
		} else {
			out.V6 = append(out.V6, assignment)
		}
	}
	for _, family := range [][]Assignment{out.V4, out.V6} {
		slices.SortStableFunc(family, func(x, y Assignment) int {
			requestOrder := slices.Index(a.req.Addrs, x.Addr) - slices.Index(a.req.Addrs, y.Addr)
			return cmp.Or(requestOrder, x.Addr.Compare(y.Addr))
		})
	}
	return out
}
