// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// maxBlocksAtOnce limits the blocks of one ClaimAffinity. Each costs three writes, and a mistyped prefix
// length would ask for millions.
const maxBlocksAtOnce = 1024

// ClaimAffinity acquires every block of cidr for a host. It has nothing to do with IPAMClaims. cidr must be
// inside a pool that hands out addresses and selects the node. maxBlocksPerHost does not apply. A block
// that the host has already is returned as acquired, without a write. Blocks with another home are returned
// as failed, which is no error. With strictAffinity, so are blocks in which another host has addresses.
//
// All blocks are tried; err joins the other failures (case R14). If the pool changes meanwhile, it is read
// again and all blocks are tried again. After four rounds the error is ErrContention. ErrInvalid,
// ErrNotInPool and ErrNoPool come before anything is written, unless such a change causes them.
func (c *Client) ClaimAffinity(
	ctx context.Context, host pool.Node, cidr netip.Prefix,
) (acquired, failed []netip.Prefix, err error) {
	if host.Name == "" {
		return nil, nil, fmt.Errorf("claim %s: %w: no node name", cidr, ErrInvalid)
	}
	if err := validateOwnerNames(block.Owner{}, host.Name); err != nil {
		return nil, nil, fmt.Errorf("claim %s: %w", cidr, err)
	}
	a, err := c.newAssigner(ctx, AutoAssignRequest{Host: host}, needsNoBlock)
	if err != nil {
		return nil, nil, err
	}
	for round := range maxRounds {
		// acquired, failed and err still have the results of the round before.
		p, blocks, resolveErr := a.resolveBlocks(ctx, cidr)
		if resolveErr != nil {
			return acquired, failed, errors.Join(err, fmt.Errorf("claim %s for node %s: %w", cidr, host.Name, resolveErr))
		}
		if round == 0 {
			if err := a.repairAffinities(ctx); err != nil {
				return nil, nil, err
			}
		}
		var poolChanged bool
		acquired, failed, poolChanged, err = a.acquireAll(ctx, p, blocks)
		if !poolChanged {
			return acquired, failed, err
		}
		if refreshErr := a.refreshView(ctx); refreshErr != nil {
			return acquired, failed, errors.Join(err, refreshErr)
		}
	}
	return acquired, failed, errors.Join(err,
		fmt.Errorf("claim %s for node %s: %w: its IP pool keeps changing", cidr, host.Name, ErrContention))
}

// resolveBlocks returns the result of blocksToAcquire. Before it refuses, it reads the pools again, because
// the first view may be from the cache.
func (a *assigner) resolveBlocks(ctx context.Context, cidr netip.Prefix) (pool.Pool, []netip.Prefix, error) {
	p, blocks, err := a.view.blocksToAcquire(a.req.Host, cidr)
	if err != nil && !a.view.live {
		if err := a.refreshView(ctx); err != nil {
			return pool.Pool{}, nil, err
		}
		p, blocks, err = a.view.blocksToAcquire(a.req.Host, cidr)
	}
	return p, blocks, err
}

// acquireAll tries to acquire each of blocks. If the pool has changed since it was read, it stops and
// reports poolChanged.
func (a *assigner) acquireAll(ctx context.Context, p pool.Pool, blocks []netip.Prefix) (
	acquired, failed []netip.Prefix, poolChanged bool, err error,
) {
	// The search selects no pool, so maxBlocksPerHost does not apply.
	s := &search{assigner: a, want: familyRequest{family: p.Family()}, closedPools: make(map[string]bool)}
	var errs []error
	for i, b := range blocks {
		if ctx.Err() != nil {
			return acquired, append(failed, blocks[i:]...), false, errors.Join(append(errs, context.Cause(ctx))...)
		}
		hasBlock, err := s.acquireGiven(ctx, p, b)
		if s.closedPools[p.Name] {
			return acquired, append(failed, blocks[i:]...), true, errors.Join(errs...)
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("claim block %s for node %s: %w", b, s.host.name(), err))
		}
		if hasBlock {
			acquired = append(acquired, b)
		} else {
			failed = append(failed, b)
		}
	}
	return acquired, failed, false, errors.Join(errs...)
}

// acquireGiven acquires the block cidr if the host may have it, and reports whether the host has it
// afterwards.
func (s *search) acquireGiven(ctx context.Context, p pool.Pool, cidr netip.Prefix) (bool, error) {
	if e, ok := s.host.block(cidr); ok && s.host.hasAcquired(e) {
		return true, nil
	}
	e, err := s.client.store.Blocks.Get(ctx, cidr) // one read can save two useless writes
	seen := &e
	switch {
	case errors.Is(err, datastore.ErrNotFound):
		seen = nil
	case err != nil:
		return false, fmt.Errorf("read block: %w", err)
	case s.host.hasAcquired(e):
		return true, nil
	}
	if seen != nil {
		if _, ok := s.tryAcquire(e.Value); !ok {
			return false, nil
		}
	}
	_, err = s.acquireBlock(ctx, p, cidr, seen, s.tryAcquire)
	switch {
	case errors.Is(err, errPoolClosed):
		s.closedPools[p.Name] = true
		return false, nil
	case errors.Is(err, errOtherHome):
		return false, nil
	case err != nil:
		return false, err
	}
	return true, nil
}

// blocksToAcquire returns the pool that contains cidr, and the blocks that make up cidr. It refuses a cidr
// that is smaller than a block or has too many blocks, and a pool that does not serve host.
func (v *view) blocksToAcquire(host pool.Node, cidr netip.Prefix) (pool.Pool, []netip.Prefix, error) {
	if !cidr.IsValid() || cidr.Masked() != cidr || cidr.Addr().Is4In6() {
		return pool.Pool{}, nil, fmt.Errorf("%w: not a CIDR without host bits", ErrInvalid)
	}
	p, ok := v.poolOf("", cidr)
	if !ok {
		return pool.Pool{}, nil, fmt.Errorf("%w: no IPPool contains %s", ErrNotInPool, cidr)
	}
	if cidr.Bits() > p.Spec.BlockSize {
		return pool.Pool{}, nil, fmt.Errorf("%w: it is smaller than a block of IP pool %s (/%d)", ErrInvalid, p.Name, p.Spec.BlockSize)
	}
	if bits := p.Spec.BlockSize - cidr.Bits(); bits >= 64 || 1<<bits > uint64(maxBlocksAtOnce) {
		return pool.Pool{}, nil, fmt.Errorf("%w: it has 2^%d blocks of /%d, at most %d can be claimed at once; name a smaller CIDR",
			ErrInvalid, bits, p.Spec.BlockSize, maxBlocksAtOnce)
	}
	// A block serves every namespace, use and range of its pool, so none may keep the host from it.
	anyNamespace := p
	anyNamespace.Spec.NamespaceSelector, anyNamespace.Spec.Ranges = "", nil
	use := pool.UseWorkload
	if len(p.Spec.AllowedUses) > 0 {
		use = p.Spec.AllowedUses[0]
	}
	sel := pool.Select(v.poolsWith(anyNamespace), pool.Request{Family: p.Family(), Requested: []string{p.Name}, Use: use, Node: host, AddressSpace: p.Spec.AddressSpace})
	if len(sel.Pools) == 0 {
		return pool.Pool{}, nil, fmt.Errorf("%w: %s", ErrNoPool, strings.Join(describeSkipped(sel.Skipped), "; "))
	}
	return p, slices.Collect(pool.BlocksOf(p, cidr)), nil
}

// poolsWith returns the pools with p in place of the one of its name.
func (v *view) poolsWith(p pool.Pool) []pool.Pool {
	out := slices.Clone(v.pools)
	for i := range out {
		if out[i].Name == p.Name {
			out[i] = p
		}
	}
	return out
}
