// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/allod/allod/internal/rules/choice"
	"github.com/allod/allod/ipam/internal/home"
	"github.com/allod/allod/ipam/internal/records"
	"github.com/allod/allod/ipam/internal/search"
	"github.com/allod/allod/ipam/internal/take"
	"github.com/allod/allod/ipam/pool"
)

// assigner serves one request for addresses.
type assigner struct {
	client *Client
	req    Request
	from   records.Source // where the request's first list of blocks has come from

	home   *home.Home       // the pools, blocks and affinities as the request knows them
	search *search.Searcher // chooses among them
	taker  *take.Taker      // has the addresses that the request has taken
	kept   []Assignment     // the addresses that the owner has had before
	spare  []allocation     // the sticky addresses that it takes over from other interfaces of the owner

	// decision says which addresses the request gets. reuseAllocations and takeMissing carry it out.
	decision choice.Decision
}

// newAssigner reads what r needs; see [home.Homes.Read]. r must have its defaults.
func (c *Client) newAssigner(ctx context.Context, r Request, from records.Source, lacksBlock func(*home.Home, pool.Family) bool) (*assigner, error) {
	terms := r.Terms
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
func (r Request) lacksRoom(h *home.Home, f pool.Family) bool {
	return r.Of(f).Count > 0 && !slices.ContainsFunc(h.OwnBlocks(f), func(e blockEntry) bool {
		n := e.Value.Counts()
		return n.Free+n.Cooling > 0 && e.Value.CanAllocate() == nil
	})
}

// takeMissing takes the addresses of the decision that the owner still lacks: first the fixed ones, and then any.
func (a *assigner) takeMissing(ctx context.Context) error {
	for _, fixed := range a.req.Fixed {
		isTaken := slices.ContainsFunc(a.result().All(), func(got Assignment) bool { return got.Addr == fixed.Addr })
		if !a.decision.Takes(fixed.Addr) || isTaken {
			continue
		}
		if err := a.search.TakeGiven(ctx, a.taker, search.Given{Record: a.req.record(), Addr: fixed.Addr, WillProbe: a.req.WillProbe != nil}); err != nil {
			return err
		}
	}
	have := a.result()
	if err := a.search.TakeNew(ctx, a.taker, a.req.record(), a.search.Want(pool.V4, a.req.V4.Count-len(have.V4))); err != nil {
		return err
	}
	return a.search.TakeNew(ctx, a.taker, a.req.record(), a.search.Want(pool.V6, a.req.V6.Count-len(have.V6)))
}

// rollBack undoes a request that has failed with err, and returns err joined with its own failures. It has a deadline
// of its own, because the request may have run out of time (case R8).
func (a *assigner) rollBack(ctx context.Context, err error) error {
	ctx, cancel := a.home.Store.UndoContext(ctx)
	defer cancel()
	return errors.Join(err, a.taker.RollBack(ctx), a.client.correctReleaseTimes(ctx, a.home, err))
}

// result returns the addresses that the request has so far.
func (a *assigner) result() Assigned {
	all := slices.Clone(a.kept)
	for _, w := range a.taker.ListMade() {
		for _, got := range w.Got {
			was, _ := w.Block.Value.Slot(got.Addr)
			all = append(all, Assignment{
				Addr: got.Addr, Block: w.Block.Key, BlockUID: w.Block.UID, Seq: got.Seq, Pool: w.Pool, HadRecentPod: a.hadRecentPod(was),
			})
		}
	}
	return a.req.Answer(a.decision, all)
}
