// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// RepairHostAffinities confirms a host's affinities for blocks that name it, after a request was cut short.
// Every request that needs another block does that first, so this call is only for a host without requests.
// It writes nothing if nothing is wrong. To delete affinities whose block is missing, use
// ReleaseAffinities.
func (c *Client) RepairHostAffinities(ctx context.Context, host string) error {
	if host == "" {
		return fmt.Errorf("repair affinities: %w: no node name", ErrInvalid)
	}
	a, err := c.newAssigner(ctx, AutoAssignRequest{Host: pool.Node{Name: host}}, needsNoBlock)
	if err != nil {
		return err
	}
	if err := a.repairAffinities(ctx); err != nil {
		return fmt.Errorf("repair affinities of node %s: %w", host, err)
	}
	return nil
}

// repairAffinities makes the host's affinities agree with the blocks that the request has read. A block
// that names the host gets a confirmed affinity, and the affinity for any other block is deleted. It writes
// nothing if nothing is wrong.
func (a *assigner) repairAffinities(ctx context.Context) error {
	for _, e := range slices.Clone(a.host.blocks) {
		switch {
		case e.Value.Affinity != a.host.home:
			a.withdrawAffinity(ctx, e.Key, e.Value.Seq)
		case !a.host.hasAcquired(e):
			if err := a.completeAcquisition(ctx, e); err != nil {
				return err
			}
		}
	}
	return nil
}

// completeAcquisition gives the host a confirmed affinity for a block that has the host as its home, after a
// request was cut short. It reads the block again, and deletes the affinity if the block is gone or has
// another home.
//
// The creation of a block can succeed after its request has ended. So an empty block is released instead if
// it no longer has the size of its pool, or if it has no affinity and would exceed the host's block limit.
func (a *assigner) completeAcquisition(ctx context.Context, e blockEntry) error {
	_, hasAffinity := a.host.affinity(e.Key)
	isLateCreation := !hasAffinity && e.Value.Empty()
	if isLateCreation && a.countConfirmedBlocks(pool.FamilyOf(e.Key.Addr())) >= a.blockLimit() {
		a.giveUpBlock(ctx, e.Key, onlyIfEmpty)
		return nil
	}
	for range maxRounds {
		if err := a.ensurePendingAffinity(ctx, e.Value.Pool, e.Key); err != nil {
			return err
		}
		current, err := a.client.store.Blocks.Get(ctx, e.Key) // after the affinity was written, as in acquireBlock
		switch {
		case errors.Is(err, datastore.ErrNotFound):
			a.host.forgetBlock(e.Key)
			a.withdrawAffinity(ctx, e.Key, noBlockSeq)
			return nil
		case err != nil:
			return fmt.Errorf("read block %s: %w", e.Key, err)
		}
		a.observeBlock(ctx, current)
		if current.Value.Affinity != a.host.home {
			return nil
		}
		p, hasPool, err := a.livePoolOf(ctx, current)
		if err != nil {
			return err
		}
		if hasPool && !p.HasBlock(e.Key) {
			a.giveUpBlock(ctx, e.Key, onlyIfEmpty)
			return nil
		}
		if err := a.confirmAffinity(ctx, current, current.Value.Pool); !errors.Is(err, errAffinityChanged) {
			return err
		}
	}
	return fmt.Errorf("affinity of %s keeps being released: %w", e.Key, ErrContention)
}

// livePoolOf returns the pool of a block as the store has it now. It reads the one pool that the request
// knows for the block, and all pools only if that one has changed or is unknown.
func (a *assigner) livePoolOf(ctx context.Context, e blockEntry) (p pool.Pool, ok bool, err error) {
	if p, ok = a.view.poolOf("", e.Key); ok {
		if err := a.checkPoolUnchanged(ctx, p, e.Key); !errors.Is(err, errPoolClosed) {
			return p, true, err
		}
	}
	if err := a.refreshView(ctx); err != nil {
		return pool.Pool{}, false, err
	}
	p, ok = a.view.poolOf("", e.Key)
	return p, ok, nil
}

// countConfirmedBlocks returns how many blocks of a family the host has.
func (a *assigner) countConfirmedBlocks(f pool.Family) int {
	n := 0
	for _, e := range a.host.ownBlocks(f) {
		if a.host.hasAcquired(e) {
			n++
		}
	}
	return n
}
