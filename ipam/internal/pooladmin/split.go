// SPDX-License-Identifier: Apache-2.0

package pooladmin

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/internal/commit"
	"github.com/allod/allod/ipam/internal/failure"
	"github.com/allod/allod/ipam/internal/records"
	"github.com/allod/allod/ipam/pool"
)

// SplitRequest asks for a pool to be replaced by smaller ones that together have its range.
type SplitRequest struct {
	Pool     string
	Into     int          // see pool.Split
	Gateways []netip.Addr // see pool.Split
	Plan     bool         // only compute the result, and write nothing
	// Progress, unless nil, is told how many of the blocks and affinities of the pool belong to its
	// parts by now.
	Progress func(done, of int)
}

// Split is a pool that is split, or would be.
type Split struct {
	Parts []pool.Pool // in address order
	Moved int         // blocks and affinities that were, or would be, written
	// GatewaysInUse has addresses that somebody got at the moment at which they became gateways.
	GatewaysInUse []GatewayInUse
}

// SplitPool is ipam.Client.SplitPool, which has the description.
func (c Admin) SplitPool(ctx context.Context, r SplitRequest) (Split, error) {
	s, err := c.planSplit(ctx, r)
	if err != nil {
		return Split{}, fmt.Errorf("split IP pool %s: %w", r.Pool, err)
	}
	if r.Plan {
		return s.Split, nil
	}
	if err := s.carryOut(ctx); err != nil {
		return s.Split, fmt.Errorf("split IP pool %s: %w", r.Pool, err)
	}
	return s.Split, nil
}

// poolSplit is a split under way.
type poolSplit struct {
	Split
	admin   Admin
	req     SplitRequest
	whole   pool.Pool   // the pool that is split; zero if it is gone
	missing []pool.Pool // the parts that are still to be created
}

// carryOut does the remaining steps of the split: it creates the missing parts, has them activated, marks the
// original pool as deleted, and gives its blocks to the parts.
func (s *poolSplit) carryOut(ctx context.Context) error {
	for _, part := range s.missing {
		_, err := commit.CreateOrUpdate(ctx, s.admin.Store.Backoff, s.admin.Store.Pools, part.Name, nil, commit.Constant(part), func(e poolEntry) (pool.Pool, bool, error) {
			return e.Value, false, checkIsPart(e.Value, part, s.whole)
		})
		if err != nil {
			return fmt.Errorf("create part %s: %w", part.Name, err)
		}
	}
	if s.whole.Name != "" { // the original pool still exists
		if err := s.prepareParts(ctx); err != nil {
			return err
		}
		if err := s.closeWhole(ctx); err != nil {
			return err
		}
	}
	return s.handOver(ctx)
}

// prepareParts makes sure that every part is activated, and has a gateway that is not in use. Once a part
// exists, nobody gets its gateway ([pool.SuccessorGateways]). If somebody got the address just before, the
// part gets another gateway, which is checked in turn.
func (s *poolSplit) prepareParts(ctx context.Context) error {
	for range records.MaxRounds {
		if err := s.activateParts(ctx); err != nil {
			return err
		}
		if s.whole.Deleting { // the parts hand out addresses already, so their gateways are final
			return nil
		}
		before := slices.Clone(s.Parts)
		if err := s.replaceUsedGateways(ctx, s.Parts); err != nil {
			return err
		}
		replaced := false
		for i, part := range s.Parts {
			if part.Spec.Gateway == before[i].Spec.Gateway {
				continue
			}
			replaced = true
			_, err := commit.CompareAndSwap(ctx, s.admin.Store.Backoff, s.admin.Store.Pools, part.Name, nil, func(e poolEntry) (pool.Pool, bool, error) {
				next := e.Value.WithSpec(e.Value.Written())
				next.Spec.Gateway = part.Spec.Gateway
				hasOldGateway := e.Value.Spec.Gateway == before[i].Spec.Gateway
				return next, hasOldGateway, nil
			})
			if err != nil {
				return fmt.Errorf("gateway of part %s: %w", part.Name, err)
			}
		}
		if !replaced {
			return nil
		}
	}
	return fmt.Errorf("the gateway addresses of its parts keep being allocated to pods: %w; the pool stays as it was", failure.ErrContention)
}

// activateParts runs activation, and returns an error unless every part can take over from the pool.
func (s *poolSplit) activateParts(ctx context.Context) error {
	pools, err := s.admin.ReconcilePools(ctx)
	if err != nil {
		return err
	}
	for i, part := range s.Parts {
		at := slices.IndexFunc(pools, func(p pool.Pool) bool { return p.Name == part.Name })
		if at < 0 {
			return fmt.Errorf("part %s was deleted meanwhile", part.Name)
		}
		s.Parts[i] = pools[at]
		if status := pools[at].Status; !status.Allocatable && status.Reason != pool.ReasonDisabled {
			return fmt.Errorf("part %s cannot take over (%s: %s), and the pool stays as it was", part.Name, status.Reason, status.Message)
		}
	}
	return nil
}

// closeWhole marks the original pool as deleted, after which its parts hand out addresses. It first gives
// the pool a finalizer if that is missing, or the pool would disappear before its blocks belong to the
// parts. A store without PoolStatus has no such mark, so there it does nothing.
func (s *poolSplit) closeWhole(ctx context.Context) error {
	if s.admin.Store.PoolStatus == nil {
		return nil
	}
	status := statusTable{s.admin.Store.Pools, s.admin.Store.PoolStatus}
	_, err := commit.CompareAndSwap(ctx, s.admin.Store.Backoff, status, s.whole.Name, nil, func(e poolEntry) (pool.Pool, bool, error) {
		next := e.Value
		next.Status.Finalizer = true
		needsFinalizer := s.isOpenWhole(e) && !e.Value.Status.Finalizer
		return next, needsFinalizer, nil
	})
	if err == nil {
		err = s.deleteWhole(ctx)
	}
	if err != nil && !errors.Is(err, datastore.ErrNotFound) {
		return fmt.Errorf("mark it as deleted: %w", err)
	}
	return nil
}

// isOpenWhole reports whether e is the pool that is split, and not marked as deleted.
func (s *poolSplit) isOpenWhole(e poolEntry) bool { return e.UID == s.whole.UID && !e.Value.Deleting }

// deleteWhole deletes the pool, which only marks it while it has a finalizer. A missing pool is no error.
// It refuses if an operator has changed the pool since the plan, because the parts may not match it any
// more.
func (s *poolSplit) deleteWhole(ctx context.Context) error {
	_, err := commit.CompareAndSwap(ctx, s.admin.Store.Backoff, deletingTable{s.admin.Store.Pools}, s.whole.Name, nil, func(e poolEntry) (pool.Pool, bool, error) {
		if s.isOpenWhole(e) && e.Value.Generation != s.whole.Generation {
			return e.Value, false, errors.New("it was changed during the split, and is left as it is")
		}
		return e.Value, s.isOpenWhole(e), nil
	})
	if errors.Is(err, datastore.ErrNotFound) {
		return nil
	}
	return err
}

// deletingTable is the table of pools with an Update that deletes, so that commit.CompareAndSwap can do that.
type deletingTable struct {
	datastore.Table[string, pool.Pool]
}

// Update implements datastore.Table.
func (t deletingTable) Update(ctx context.Context, e poolEntry) (poolEntry, error) {
	return e, t.Delete(ctx, e)
}

// maxHandOvers limits how often handOver looks for blocks and affinities that name the pool. Nodes can
// learn of the deletion up to a minute late, and until then they give blocks the old name again.
const maxHandOvers = 300

// handOver gives the blocks and affinities of the pool to its parts, until the pool is gone.
func (s *poolSplit) handOver(ctx context.Context) error {
	for round := range maxHandOvers {
		if err := s.relabelAll(ctx); err != nil {
			return fmt.Errorf("its parts are active, but not every block has moved to them: %w", err)
		}
		gone, err := s.finishDeletion(ctx)
		if err != nil {
			return fmt.Errorf("its parts are active, but the pool is not deleted yet: %w", err)
		}
		if gone {
			s.GatewaysInUse, err = s.gatewaysInUse(ctx, s.Parts)
			return err
		}
		if err := s.admin.Store.Backoff.Pause(ctx, round); err != nil {
			return err
		}
	}
	return fmt.Errorf("its parts are active, but new blocks keep appearing in the old pool: %w", failure.ErrContention)
}

// finishDeletion removes the original pool if no block or affinity names it any more, and reports whether
// the pool is gone. With PoolStatus, ReconcilePools does that by taking the finalizer off.
func (s *poolSplit) finishDeletion(ctx context.Context) (bool, error) {
	if s.whole.Name == "" {
		return true, nil
	}
	if s.admin.Store.PoolStatus == nil {
		err := s.deleteWhole(ctx)
		return err == nil, err
	}
	pools, err := s.admin.ReconcilePools(ctx)
	if err != nil {
		return false, err
	}
	at := slices.IndexFunc(pools, func(p pool.Pool) bool { return p.UID == s.whole.UID })
	if at >= 0 && !pools[at].Status.Finalizer {
		return false, errors.New("it is no longer used, but stays until other controllers have removed their finalizers")
	}
	return at < 0, nil
}

// relabelAll gives the blocks and affinities in the pool's range the name of their part. All are tried
// (case R14).
func (s *poolSplit) relabelAll(ctx context.Context) error {
	v, blocks, affinities, err := s.listToRelabel(ctx)
	if err != nil {
		return err
	}
	steps := records.Steps{Total: len(blocks) + len(affinities), Progress: s.req.Progress}
	countMoved := func(err error) error {
		if err == nil {
			s.Moved++
		}
		return err
	}
	for _, e := range blocks {
		if !steps.Run(ctx, func() error { return countMoved(s.moveBlock(ctx, v, e)) }) {
			return steps.Err()
		}
	}
	for _, e := range affinities {
		if !steps.Run(ctx, func() error { return countMoved(s.admin.relabelAffinity(ctx, v, e)) }) {
			break
		}
	}
	return steps.Err()
}

// moveBlock labels the block e with the name of its part. It fails for a block of a newer format.
func (s *poolSplit) moveBlock(ctx context.Context, v *records.View, e records.BlockEntry) error {
	if err := e.Value.Writable(); err != nil {
		return err // relabelBlock would skip the block silently, and the original pool would never go
	}
	if _, err := s.admin.relabelBlock(ctx, v, e.Key, &e); err != nil {
		return fmt.Errorf("label block %s: %w", e.Key, err)
	}
	return nil
}

// listToRelabel returns the blocks and affinities in the pool's range that do not name their part yet, and
// a view in which they belong to that part.
func (s *poolSplit) listToRelabel(ctx context.Context) (v *records.View, blocks []records.BlockEntry, affinities []records.AffinityEntry, err error) {
	if v, err = s.admin.Store.ReadView(ctx, datastore.Query{}); err != nil {
		return nil, nil, nil, err
	}
	// Treat the pool as deleted, so that its blocks belong to the parts. A plan has not marked it yet, and
	// an embedded store never does.
	for i := range v.Pools {
		if s.whole.Name != "" && v.Pools[i].UID == s.whole.UID {
			v.Pools[i].Deleting = true
		}
	}
	if s.req.Plan {
		v.Pools = append(v.Pools, s.missing...)
	}
	needsNewName := func(name string, cidr netip.Prefix) bool {
		p, ok := v.PoolOf(name, cidr)
		return ok && p.Name != name && slices.ContainsFunc(s.Parts, func(part pool.Pool) bool { return part.Spec.CIDR.Overlaps(cidr) })
	}
	if affinities, err = s.admin.Store.Affinities.List(ctx, datastore.Query{Strict: true}); err != nil {
		return nil, nil, nil, fmt.Errorf("list affinities: %w", err)
	}
	if blocks, err = s.admin.Store.Blocks.List(ctx, datastore.Query{Strict: true}); err != nil {
		return nil, nil, nil, fmt.Errorf("list blocks: %w", err)
	}
	affinities = slices.DeleteFunc(affinities, func(e records.AffinityEntry) bool { return !needsNewName(e.Value.Pool, e.Key.CIDR) })
	blocks = slices.DeleteFunc(blocks, func(e records.BlockEntry) bool { return !needsNewName(e.Value.Pool, e.Key) })
	return v, blocks, affinities, nil
}
