// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/rules/permit"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/internal/home"
	"github.com/allod/allod/ipam/internal/records"
	"github.com/allod/allod/ipam/internal/search"
	"github.com/allod/allod/ipam/pool"
)

func cannotStayError(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrCannotStay, fmt.Sprintf(format, args...))
}

// BlockNodeOf says whether a block with this home belongs to the given node, to another one, or to none.
func BlockNodeOf(home block.Affinity, node string) pool.BlockNode {
	switch {
	case home.IsZero():
		return pool.NoNode
	case home == block.Host(node):
		return pool.ThisNode
	}
	return pool.OtherNode
}

// canKeepSticky reports whether the next sandbox may have the sticky address h of the pool p. The state of the pool
// does not matter: disabling or deleting it takes no address away.
//
// If the address needs its block on this node, canKeepSticky acquires the block. If the address cannot work
// here, it returns ErrCannotMove, because the pod has not asked for a new one.
func (a *assigner) canKeepSticky(ctx context.Context, h allocation, p pool.Pool) (bool, error) {
	if err := a.search.LookUpLabelsFor(ctx, p); err != nil {
		return false, err
	}
	switch verdict := judgeAllocation(a.search.Request, p, h, permit.Kept, a.home.View); verdict.Outcome {
	case permit.Another:
		return false, nil
	case permit.Refused:
		return false, problem.Errorf("%w: %s is kept for this pod, but %s", ErrCannotMove, h.Addr, verdict.Reason)
	case permit.Granted:
	}
	placement := a.search.Placement(a.home.View.Config.StrictAffinity)
	e, _ := a.home.Block(h.Block)
	fit := placement.Check(p, BlockNodeOf(e.Value.Affinity, a.req.Node.Name))
	if fit.NeedsBlock {
		var err error
		if e, err = acquireBlockOf(ctx, a.home, a.search, h.Addr, h.Block); err != nil {
			return false, err
		}
		if e.Value.Affinity != a.home.Key {
			fit = placement.Check(p, pool.OtherNode)
		}
	}
	if fit.Obstacle != "" {
		return false, problem.Errorf(`%w: %s is kept for this pod, and does not work on node %s: %s; or run "%s" if another pool serves the pod on this node`,
			ErrCannotMove, h.Addr, a.req.Node.Name, fit.Obstacle, problem.OwnCommand("release --force %s", h.Addr.String()))
	}
	return true, e.Value.CanAllocate()
}

// AcquireBlockOf makes the block of an allocated address the block of r.Node, if it has no node. Call it
// when [pool.Placement.Check] answers NeedsBlock. It takes no address, and ignores the counts and the pool
// lists of r.
//
// It returns false if the host may not have the block: the block belongs to another node, strictAffinity
// is set and another node uses the block, the host may not acquire more blocks, or the pool does not serve
// r. It returns ErrStale if the block or its pool has changed meanwhile; read the address again then.
func (c *Client) AcquireBlockOf(ctx context.Context, r Request, l Located) (bool, error) {
	if r.Node.Name == "" {
		return false, fmt.Errorf("acquire block %s: %w: no node name", l.Block, ErrInvalid)
	}
	r.V4.Pools, r.V6.Pools = nil, nil
	h, err := c.homes.Read(ctx, block.Host(r.Node.Name), r.Terms, records.FromStore, nil)
	if err != nil {
		return false, err
	}
	defer h.HandOver()
	if err := h.RefreshView(ctx); err != nil { // a refusal must not rest on a cached pool (INV-10)
		return false, err
	}
	if err := h.CheckConfig(ctx); err != nil {
		return false, err
	}
	e, err := acquireBlockOf(ctx, h, c.newSearcher(h, r.criteria(), r.Guard), l.Addr, l.Block)
	switch {
	case err == nil:
		return e.Value.Affinity == h.Key, nil
	case errors.Is(err, ErrStrictAffinity), errors.Is(err, ErrBlockLimit), errors.Is(err, ErrNoPool):
		return false, nil
	case errors.Is(err, errCacheOutdated):
		err = ErrStale
	}
	return false, fmt.Errorf("acquire block %s: %w", l.Block, err)
}

// acquireBlockOf tries to acquire the block cidr, which contains addr, and returns the block as it is
// afterwards. Without strictAffinity it is no error if the host does not get the block.
func acquireBlockOf(ctx context.Context, h *home.Home, s *search.Searcher, addr netip.Addr, cidr netip.Prefix) (blockEntry, error) {
	e, err := s.ObtainBlockOf(ctx, addr, cidr)
	switch {
	case home.IsBlockChanged(err), errors.Is(err, home.ErrPoolClosed):
		return e, errCacheOutdated
	case err != nil:
		return e, err
	}
	h.RememberBlock(e)
	return e, nil
}

// limitToMovable restricts the new addresses of a family to the pools that serve every node on which the pod
// could run, and returns ErrCannotStay if no pool does. A setting that would keep the pod from moving to
// another node thus fails the first ADD, and not a later failover.
func (a *assigner) limitToMovable(ctx context.Context, s Sticky, family pool.Family) error {
	if s.Pinned {
		return nil
	}
	placement := a.search.Placement(a.home.View.Config.StrictAffinity)
	if tie := placement.TieToBlock(); tie != "" {
		return cannotStayError("%s", tie)
	}
	given := slices.DeleteFunc(a.req.ListFixed(), func(addr netip.Addr) bool { return pool.FamilyOf(addr) != family })
	candidates, err := a.poolsFor(ctx, family, given)
	if err != nil {
		return err
	}
	var unmovable []string
	var refused error
	for _, p := range candidates {
		if tie := placement.TieToBlockIn(p); tie != "" {
			unmovable, refused = append(unmovable, p.Name), cmp.Or(refused, cannotStayError("%s", tie))
			continue
		}
		if s.Outside == nil || !placement.CanDependOnNode(p) {
			continue
		}
		excludedNode, err := s.Outside(ctx, p)
		if err != nil {
			return err
		}
		if excludedNode != "" {
			unmovable = append(unmovable, p.Name)
			refused = cmp.Or(refused, cannotStayError("spec.nodeSelector %q of IP pool %s excludes node %s, on which the pod could run; "+
				"give the pod the same node selector, or name a pool without one", p.Spec.NodeSelector, p.Name, excludedNode))
		}
	}
	if len(unmovable) == len(candidates) || len(given) > 0 { // the request has no other pool to choose
		return refused
	}
	a.search.BarPools(unmovable)
	return nil
}

// poolsFor returns the pools from which the request would take new addresses.
func (a *assigner) poolsFor(ctx context.Context, family pool.Family, given []netip.Addr) ([]pool.Pool, error) {
	if len(given) > 0 {
		hasNoGivenAddr := func(p pool.Pool) bool { return !slices.ContainsFunc(given, p.Spec.CIDR.Contains) }
		return slices.DeleteFunc(slices.Clone(a.home.View.Pools), hasNoGivenAddr), nil
	}
	sel, err := a.search.SelectPools(ctx, a.search.Want(family, 1))
	return sel.Pools, err
}
