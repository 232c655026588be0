// SPDX-License-Identifier: Apache-2.0

package home

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/internal/failure"
	"github.com/allod/allod/ipam/internal/records"
	"github.com/allod/allod/ipam/pool"
)

// MaxBlocksAtOnce limits the blocks of one ClaimAffinity. Each costs three writes, and a mistyped prefix
// length would ask for millions.
const MaxBlocksAtOnce = 1024

// AcquireRange is ipam.Client.ClaimAffinity for the node of h.
func (h *Home) AcquireRange(ctx context.Context, node pool.Node, cidr netip.Prefix) (acquired, failed []netip.Prefix, err error) {
	for round := range records.MaxRounds {
		// acquired, failed and err still have the results of the round before.
		p, blocks, resolveErr := h.resolveBlocks(ctx, node, cidr)
		if resolveErr != nil {
			return acquired, failed, errors.Join(err, fmt.Errorf("claim %s for node %s: %w", cidr, node.Name, resolveErr))
		}
		if round == 0 {
			if err := h.RepairAffinities(ctx); err != nil {
				return nil, nil, err
			}
		}
		var poolChanged bool
		acquired, failed, poolChanged, err = h.acquireAll(ctx, p, blocks)
		if !poolChanged {
			return acquired, failed, err
		}
		if refreshErr := h.RefreshView(ctx); refreshErr != nil {
			return acquired, failed, errors.Join(err, refreshErr)
		}
	}
	return acquired, failed, errors.Join(err,
		fmt.Errorf("claim %s for node %s: %w: its IP pool keeps changing", cidr, node.Name, failure.ErrContention))
}

// resolveBlocks returns the result of blocksToAcquire. Before it refuses, it reads the pools again, because
// the first view may be from the cache.
func (h *Home) resolveBlocks(ctx context.Context, node pool.Node, cidr netip.Prefix) (pool.Pool, []netip.Prefix, error) {
	p, blocks, err := blocksToAcquire(h.View, node, cidr)
	if err != nil && !h.View.IsLive {
		if err := h.RefreshView(ctx); err != nil {
			return pool.Pool{}, nil, err
		}
		p, blocks, err = blocksToAcquire(h.View, node, cidr)
	}
	return p, blocks, err
}

// acquireAll tries to acquire each of blocks. If the pool has changed since it was read, it stops and
// reports poolChanged.
func (h *Home) acquireAll(ctx context.Context, p pool.Pool, blocks []netip.Prefix) (
	acquired, failed []netip.Prefix, poolChanged bool, err error,
) {
	var errs []error
	for i, b := range blocks {
		if ctx.Err() != nil {
			return acquired, append(failed, blocks[i:]...), false, errors.Join(append(errs, context.Cause(ctx))...)
		}
		switch err := h.acquireGiven(ctx, Target{Pool: p, CIDR: b}); {
		case err == nil:
			acquired = append(acquired, b)
		case errors.Is(err, ErrPoolClosed):
			return acquired, append(failed, blocks[i:]...), true, errors.Join(errs...)
		case errors.Is(err, ErrOtherHome):
			failed = append(failed, b)
		default:
			failed = append(failed, b)
			errs = append(errs, fmt.Errorf("claim block %s for node %s: %w", b, h.Name(), err))
		}
	}
	return acquired, failed, false, errors.Join(errs...)
}

// acquireGiven is Acquire, but writes nothing if the home has the block already or may not have it.
func (h *Home) acquireGiven(ctx context.Context, t Target) error {
	if e, ok := h.Block(t.CIDR); ok && h.HasAcquired(e) {
		return nil
	}
	e, err := h.Store.Blocks.Get(ctx, t.CIDR) // one read can save two useless writes
	seen := &e
	switch {
	case errors.Is(err, datastore.ErrNotFound):
		seen = nil
	case err != nil:
		return fmt.Errorf("read block: %w", err)
	case h.HasAcquired(e):
		return nil
	default:
		if _, ok := h.TryAcquire(e.Value); !ok {
			return ErrOtherHome
		}
	}
	_, err = h.Acquire(ctx, t, seen, h.TryAcquire)
	return err
}

// blocksToAcquire returns the pool that contains cidr, and the blocks that make up cidr. It refuses a cidr
// that is smaller than a block or has too many blocks, and a pool that does not serve host.
func blocksToAcquire(v *records.View, host pool.Node, cidr netip.Prefix) (pool.Pool, []netip.Prefix, error) {
	if !cidr.IsValid() || cidr.Masked() != cidr || cidr.Addr().Is4In6() {
		return pool.Pool{}, nil, fmt.Errorf("%w: not a CIDR without host bits", failure.ErrInvalid)
	}
	p, ok := v.PoolOf("", cidr)
	if !ok {
		return pool.Pool{}, nil, fmt.Errorf("%w: no IPPool contains %s", failure.ErrNotInPool, cidr)
	}
	if cidr.Bits() > p.Spec.BlockSize {
		return pool.Pool{}, nil, fmt.Errorf("%w: it is smaller than a block of IP pool %s (/%d)", failure.ErrInvalid, p.Name, p.Spec.BlockSize)
	}
	if bits := p.Spec.BlockSize - cidr.Bits(); bits >= 64 || 1<<bits > uint64(MaxBlocksAtOnce) {
		return pool.Pool{}, nil, fmt.Errorf("%w: it has 2^%d blocks of /%d, at most %d can be claimed at once; name a smaller CIDR",
			failure.ErrInvalid, bits, p.Spec.BlockSize, MaxBlocksAtOnce)
	}
	// A block serves every namespace, use and range of its pool, so none may keep the host from it.
	anyNamespace := p
	anyNamespace.Spec.NamespaceSelector, anyNamespace.Spec.Ranges = "", nil
	use := pool.UseWorkload
	if len(p.Spec.AllowedUses) > 0 {
		use = p.Spec.AllowedUses[0]
	}
	requester := pool.Requester{Use: use, Node: host, AddressSpace: p.Spec.AddressSpace}
	sel := pool.Select(poolsWith(v, anyNamespace), pool.Request{Requester: requester, Family: p.Family(), Requested: []string{p.Name}})
	if len(sel.Pools) == 0 {
		return pool.Pool{}, nil, fmt.Errorf("%w: %s", failure.ErrNoPool, strings.Join(failure.DescribeSkipped(sel.Skipped), "; "))
	}
	return p, slices.Collect(pool.BlocksOf(p, cidr)), nil
}

// poolsWith returns the pools with p in place of the one of its name.
func poolsWith(v *records.View, p pool.Pool) []pool.Pool {
	out := slices.Clone(v.Pools)
	for i := range out {
		if out[i].Name == p.Name {
			out[i] = p
		}
	}
	return out
}
