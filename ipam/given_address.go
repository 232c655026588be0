// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/allod/allod/internal/permit"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// AssignIPRequest asks for one given address. The embedded request's counts are
// ignored; its pool lists restrict where the address may be from. For a virtual
// home use [Client.Assign] with Addrs.
type AssignIPRequest struct {
	AutoAssignRequest
	Addr netip.Addr
	// InUse says that the owner uses the address already, and it is only to be recorded. So every pool will
	// do, even a disabled one. The address need not have cooled down. Despite strictAffinity it may be in a
	// block of another host.
	InUse bool
}

// AssignIP takes one given address for r. Other addresses of the owner stay. The same pools may serve it as
// for AutoAssign. Naming an address lifts a pool's assignmentMode Manual, as naming the pool does. A
// reserved address is given out, a gateway never. An address that is cooling down is given only to its last
// owner. If the owner has the address already, AssignIP returns it.
//
// It refuses with ErrNotInPool, ErrNoPool, ErrReserved, ErrAddressInUse, ErrAddressCooling,
// ErrStrictAffinity, ErrBlockLimit or ErrInvalid.
func (c *Client) AssignIP(ctx context.Context, r AssignIPRequest) (Assignment, error) {
	req := AssignRequest{AutoAssignRequest: r.AutoAssignRequest, Addrs: []netip.Addr{r.Addr}}
	if r.InUse {
		return c.recordAddr(ctx, req)
	}
	got, err := c.Assign(ctx, req)
	if err != nil {
		return Assignment{}, err
	}
	return got.All()[0], nil
}

// takeGiven takes one given address. It begins again if a compare-and-swap or a live read shows that the
// block or the pool has changed since it was read.
func (a *assigner) takeGiven(ctx context.Context, addr netip.Addr) error {
	for range maxRounds {
		err := a.tryGiven(ctx, addr)
		lacksPool := errors.Is(err, ErrNotInPool) || errors.Is(err, ErrNoPool)
		switch {
		case isBlockChanged(err):
			continue
		case errors.Is(err, errPoolClosed), lacksPool && !a.view.live:
			if err := a.refreshView(ctx); err != nil {
				return err
			}
		case err != nil:
			return fmt.Errorf("assign %s: %w", addr, err)
		default:
			return nil
		}
	}
	return fmt.Errorf("assign %s: %w: its block or pool keeps changing", addr, ErrContention)
}

// tryGiven is one attempt of takeGiven. It finds the pool and the block of addr, checks that the request may
// have the address, obtains the block, and allocates addr in it.
func (a *assigner) tryGiven(ctx context.Context, addr netip.Addr) error {
	s, p, err := a.newSearchForAddr(ctx, addr)
	if err != nil {
		return err
	}
	cidr, _ := p.BlockOf(addr)
	if verdict := a.judge(p, addr, permit.Static); verdict.Outcome != permit.Granted {
		return fmt.Errorf("%w: %s", ErrReserved, verdict.Reason)
	}
	e, err := s.obtainBlock(ctx, p, cidr)
	if err != nil {
		return err
	}
	if err := a.refreshWithheld(ctx, e); err != nil {
		return err
	}
	w := a.newWrite(p, e, a.guardTake(p, func(b block.Block) (block.Block, []block.Allocation, error) {
		blockReq := a.req.blockRequest(1, a.client, nil)
		slot, _ := b.Slot(addr)
		blockReq.InUse = a.req.willProbe != nil && slot.Type == block.Foreign // the stranger is asked again
		next, got, err := b.Assign(addr, blockReq)
		if err != nil {
			return b, nil, s.explainRefusal(b, addr, err)
		}
		if slices.Contains(a.withheld, addr) {
			return b, nil, errWithheld
		}
		return next, []block.Allocation{got}, nil
	}))
	w.allowed = func(b block.Block) bool { return b.Affinity == e.Value.Affinity }
	written, err := a.client.changeBlock(ctx, cidr, &e, w.apply)
	if err := a.recordWrite(ctx, w, written, err); err != nil {
		return err
	}
	if len(w.planned) > 0 {
		return nil
	}
	if err := written.Value.CanAllocate(); err != nil {
		return err
	}
	return errOtherHome // the block has got another home, or was replaced, since it was read
}

// newSearchForAddr returns a search in the pool that contains addr, and that pool. For an address in use
// any pool will do, even one that could not serve a new request.
func (a *assigner) newSearchForAddr(ctx context.Context, addr netip.Addr) (*search, pool.Pool, error) {
	w, err := a.familyRequestForAddr(addr)
	if err != nil {
		return nil, pool.Pool{}, err
	}
	sel, err := a.selectCompared(ctx, w)
	if err != nil {
		return nil, pool.Pool{}, err
	}
	if p, ok := a.view.poolOf("", netip.PrefixFrom(addr, addr.BitLen())); ok && a.req.inUse {
		sel.Pools = []pool.Pool{p}
	}
	s := &search{assigner: a, want: w, sel: sel, need: 1, closedPools: make(map[string]bool)}
	if len(sel.Pools) == 0 {
		return nil, pool.Pool{}, s.noPoolError()
	}
	return s, sel.Pools[0], nil
}

// familyRequestForAddr returns a request for one address from the pools that contain addr. It names these
// pools, so that a pool with assignmentMode Manual serves it too. It returns ErrNotInPool if no pool
// contains addr, or none of the pools that the original request names.
func (a *assigner) familyRequestForAddr(addr netip.Addr) (familyRequest, error) {
	if err := validateAddr(addr); err != nil {
		return familyRequest{}, err
	}
	asked := a.req.familyRequestOf(addr).pools
	w := familyRequest{family: pool.FamilyOf(addr), n: 1, addr: addr}
	for _, p := range a.view.pools {
		if p.Spec.CIDR.Contains(addr) && p.Named(asked) {
			for _, rangeName := range p.RequestedRanges(asked) { // so that a misspelt range is refused
				w.pools = append(w.pools, strings.TrimSuffix(p.Name+"/"+rangeName, "/"))
			}
		}
	}
	switch {
	case len(w.pools) > 0:
		return w, nil
	case len(asked) == 0:
		return w, fmt.Errorf("%w: create an IPPool that contains it", ErrNotInPool)
	}
	var where []string
	for _, p := range a.view.pools {
		if p.Named(asked) {
			where = append(where, fmt.Sprintf("%s (%s)", p.Name, p.Spec.CIDR))
		}
	}
	if len(where) == 0 {
		where = asked // none of them exists
	}
	return w, fmt.Errorf("%w: the request names the pools %s: request an address in one of them", ErrNotInPool, strings.Join(where, ", "))
}

// obtainBlock returns the block cidr, ready for the host to take a given address from it. The host acquires
// the block if it may. If not, it borrows from the block, and creates a missing one without a home. With
// strictAffinity it may borrow only to record an address in use.
func (s *search) obtainBlock(ctx context.Context, p pool.Pool, cidr netip.Prefix) (e blockEntry, err error) {
	if e, ok := s.host.block(cidr); ok && s.host.hasAcquired(e) {
		return e, nil
	}
	leave, err := s.awaitTurn(ctx)
	if err != nil {
		return e, err
	}
	defer leave(nil)

	e, err = s.client.store.Blocks.Get(ctx, cidr)
	seen := &e
	switch {
	case errors.Is(err, datastore.ErrNotFound):
		seen = nil
		if p.Deleting {
			return e, fmt.Errorf("%w: IP pool %s is being deleted, and gets no new block", ErrNoPool, p.Name)
		}
		if err := s.checkBlockNotLost(ctx, cidr); err != nil {
			return e, err
		}
		if !p.HasBlock(cidr) {
			return e, fmt.Errorf("%w: the blockSize of IP pool %s was changed meanwhile; repeat the call", ErrContention, p.Name)
		}
	case err != nil:
		return e, fmt.Errorf("read block %s: %w", cidr, err)
	case s.host.hasAcquired(e):
		return e, nil
	}

	refusal := s.checkMayAcquire(cidr, seen)
	if refusal == nil {
		return s.acquireBlock(ctx, p, cidr, seen, s.tryAcquire)
	}

	// The host may not have the block, so it has to borrow the address.
	if s.view.config.StrictAffinity && !s.req.inUse {
		return e, refusal
	}
	if seen == nil {
		if e, err = s.createWithoutHome(ctx, p, cidr); err != nil {
			return e, err
		}
	}
	return e, s.checkMayBorrow(ctx, p, e)
}

// unavailableBlockError returns why the host cannot have a block that exists.
func (s *search) unavailableBlockError(e blockEntry) error {
	if err := e.Value.CanAllocate(); err != nil {
		return err
	}
	return fmt.Errorf("%w: block %s belongs to %q (set strictAffinity to false, or use an address of a block of %s)",
		ErrStrictAffinity, e.Key, e.Value.Affinity, s.host.name())
}

// checkMayAcquire returns why the host may not acquire the block cidr. seen is the block, or nil if it does
// not exist.
func (s *search) checkMayAcquire(cidr netip.Prefix, seen *blockEntry) error {
	if seen != nil {
		if _, ok := s.tryAcquire(seen.Value); !ok {
			return s.unavailableBlockError(*seen)
		}
	}
	if !s.view.config.AutoAllocateBlocks {
		return fmt.Errorf("%w: autoAllocateBlocks is false and node %s has no affinity for the address's block",
			ErrStrictAffinity, s.host.name())
	}
	if limit, used := s.blockQuota(cidr); used >= limit {
		return fmt.Errorf("%w: node %s has %d of %d blocks in the pools of the request, and the address is in another (raise maxBlocksPerHost, or set strictAffinity to false)",
			ErrBlockLimit, s.host.name(), used, limit)
	}
	return nil
}

// createWithoutHome creates an empty block without a home, for a host that may use an address of the block
// but may not acquire it. If the pool closes during the creation, the collector deletes the block.
func (s *search) createWithoutHome(ctx context.Context, p pool.Pool, cidr netip.Prefix) (blockEntry, error) {
	if err := errors.Join(s.checkPoolUnchanged(ctx, p, cidr), s.checkNoOverlap(ctx, p, cidr), s.listAffinities(ctx)); err != nil {
		return blockEntry{}, err
	}
	lastSeq := s.highestSeq(cidr)
	return createOrUpdate(ctx, s.client.backoff, s.client.store.Blocks, cidr, nil,
		func() (block.Block, error) {
			b, err := s.client.newBlock(cidr, block.Affinity{}, lastSeq)
			lastSeq = b.Seq
			return s.view.withLabels(b, p), err
		},
		func(e blockEntry) (block.Block, bool, error) {
			lastSeq = max(lastSeq, e.Value.Seq)
			return e.Value, false, nil
		})
}
