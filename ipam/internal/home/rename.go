// SPDX-License-Identifier: Apache-2.0

package home

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/internal/failure"
	"github.com/allod/allod/ipam/internal/records"
)

// RenameNodeRequest asks for all records of a node to get a new node name.
type RenameNodeRequest struct {
	From, To string
	NodeUID  string // of the Node object To, which tunnel addresses record; "" if it is not known
	Plan     bool   // only count, and write nothing
	// Progress, unless nil, is told how many of the node's blocks are done.
	Progress func(done, of int)
}

// RenamedNode has the numbers of objects that RenameNode has changed, or would change. Claims counts
// affinities.
type RenamedNode struct{ Blocks, Claims, Allocations int }

// RenameNode is ipam.Client.RenameNode. handles has the new handle for each of the node's own addresses.
func (c Homes) RenameNode(ctx context.Context, r RenameNodeRequest, handles map[block.HandleID]block.HandleID) (RenamedNode, error) {
	names := block.Renaming{From: r.From, To: r.To, NodeUID: r.NodeUID, Handles: handles}
	if r.Plan {
		return c.countRenamed(ctx, names)
	}
	to, err := c.Read(ctx, block.Host(r.To), Terms{}, records.FromStore, nil)
	if err != nil {
		return RenamedNode{}, err
	}
	m := &nodeRename{names: names, progress: r.Progress, to: to, movedAffinities: map[netip.Prefix]bool{}}
	err = m.run(ctx)
	return m.RenamedNode, err
}

// nodeRename is a renaming under way.
type nodeRename struct {
	RenamedNode
	progress        func(done, of int) // may be nil
	names           block.Renaming
	to              *Home                 // writes the affinities of the new name
	movedAffinities map[netip.Prefix]bool // the blocks for which the old name had an affinity
}

// run renames the node's blocks and affinities, in several rounds if other writers interfere, and checks
// that nothing keeps the old name.
func (m *nodeRename) run(ctx context.Context) error {
	errs := []error{m.to.RepairAffinities(ctx)} // an earlier call may have stopped after renaming a block
	for range records.MaxRounds {               // what another writer has changed is left for the next round
		blocks, affinities, err := m.to.listRemaining(ctx, m.names.From, skipUnreadable)
		if err != nil {
			return err
		}
		if len(blocks)+len(affinities) == 0 {
			break
		}
		if err := m.renameAll(ctx, blocks, affinities); err != nil {
			return errors.Join(append(errs, err)...)
		}
	}
	return errors.Join(append(errs, m.checkFinished(ctx))...)
}

// countRenamed counts the objects that a rename would change, and writes nothing.
func (c Homes) countRenamed(ctx context.Context, names block.Renaming) (RenamedNode, error) {
	blocks, affinities, err := c.listRemaining(ctx, names.From, failOnUnreadable)
	counts := RenamedNode{Blocks: len(blocks), Claims: len(affinities)}
	for _, e := range blocks {
		_, n, _ := e.Value.Rename(names, c.Store.Clock.Now())
		counts.Allocations += n
	}
	return counts, err
}

// renameAll renames the given blocks, then moves the given affinities, and joins the errors.
func (m *nodeRename) renameAll(ctx context.Context, blocks []records.BlockEntry, affinities []records.AffinityEntry) error {
	steps := records.Steps{Total: len(blocks) + len(affinities), Progress: m.progress}
	for _, e := range blocks {
		if !steps.Run(ctx, func() error { return wrapWithCIDR("block", e.Key, m.renameInBlock(ctx, e)) }) {
			return steps.Err()
		}
	}
	for _, e := range affinities {
		if !steps.Run(ctx, func() error { return wrapWithCIDR("affinity for block", e.Key.CIDR, m.moveAffinity(ctx, e)) }) {
			break
		}
	}
	return steps.Err()
}

func wrapWithCIDR(what string, cidr netip.Prefix, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s %s: %w", what, cidr, err)
}

// Names for the argument strict of listRemaining.
const (
	failOnUnreadable = true
	skipUnreadable   = false
)

// listRemaining returns the blocks and the affinities that still have the old name. With strict an
// unreadable object fails the list.
func (c Homes) listRemaining(ctx context.Context, from string, strict bool) (blocks []records.BlockEntry, affinities []records.AffinityEntry, err error) {
	if affinities, err = c.Store.Affinities.List(ctx, datastore.Query{Owner: block.Host(from), Strict: strict}); err != nil {
		return nil, nil, fmt.Errorf("list affinities: %w", err)
	}
	if blocks, err = c.Store.Blocks.List(ctx, datastore.Query{Node: from, Strict: strict}); err != nil {
		return nil, nil, fmt.Errorf("list blocks: %w", err)
	}
	return slices.DeleteFunc(blocks, func(e records.BlockEntry) bool { return !slices.Contains(e.Value.Nodes(), from) }), affinities, nil
}

// checkFinished returns an error if anything still has the old name, or cannot be read.
func (m *nodeRename) checkFinished(ctx context.Context) error {
	blocks, affinities, err := m.to.listRemaining(ctx, m.names.From, failOnUnreadable)
	if err != nil {
		return err
	}
	if len(blocks)+len(affinities) > 0 {
		return fmt.Errorf("%w: %d blocks and %d affinities were created with the old name meanwhile; stop what still runs under that name, then try again",
			failure.ErrContention, len(blocks), len(affinities))
	}
	return nil
}

// renameInBlock renames the node in one block, with one write. If the block is the node's own, the new name
// gets a pending affinity before, which is confirmed afterwards.
func (m *nodeRename) renameInBlock(ctx context.Context, seen records.BlockEntry) error {
	if err := seen.Value.CanAllocate(); err != nil {
		return err
	}
	isOwnBlock := seen.Value.Affinity == block.Host(m.names.From)
	if isOwnBlock {
		if err := m.to.ensurePendingAffinity(ctx, seen.Value.Pool, seen.Key); err != nil {
			return err
		}
	}
	allocations, wrote := 0, false // kept across attempts: after a lost reply the next one finds nothing to rename
	e, err := m.to.Store.ChangeBlock(ctx, seen.Key, &seen, func(e records.BlockEntry) (block.Block, bool, error) {
		next, n, changed := e.Value.Rename(m.names, m.to.Store.Clock.Now())
		if changed {
			allocations, wrote = n, true
		}
		return next, changed, e.Value.CanAllocate()
	})
	gone := errors.Is(err, datastore.ErrNotFound)
	switch {
	case gone:
		err = nil
	case err == nil && wrote:
		m.Blocks++
		m.Allocations += allocations
	}
	switch {
	case !isOwnBlock:
		return err
	case errors.Is(err, failure.ErrUnknownOutcome): // the block may have the new name, so the new affinity stays
		return err
	case err != nil || gone:
		m.to.withdrawAffinity(ctx, seen.Key, noBlockSeq)
		return err
	}
	return m.settleNewAffinity(ctx, e)
}

// settleNewAffinity confirms the affinity of the new node name if that node is the home of the block e, and
// deletes the affinity otherwise.
func (m *nodeRename) settleNewAffinity(ctx context.Context, e records.BlockEntry) error {
	if e.Value.Affinity != m.to.Key {
		m.to.withdrawAffinity(ctx, e.Key, e.Value.Seq)
		return nil
	}
	m.to.RememberBlock(e)
	return m.to.completeAcquisition(ctx, e)
}

// moveAffinity replaces an affinity of the old node name. If the block has moved to the new name, or is
// missing, the new name gets its affinity first. Then the old affinity is deleted. It does nothing while the
// block's home is still the old name.
func (m *nodeRename) moveAffinity(ctx context.Context, seen records.AffinityEntry) error {
	cidr := seen.Key.CIDR
	e, err := m.to.Store.Blocks.Get(ctx, cidr)
	switch {
	case errors.Is(err, datastore.ErrNotFound):
		err = m.copyAffinityWithoutBlock(ctx, seen)
	case err != nil:
		return fmt.Errorf("read block: %w", err)
	case e.Value.Affinity == seen.Key.Owner:
		return nil // Either renameInBlock has reported why, or the next round renames the block.
	case e.Value.Affinity == m.to.Key:
		err = m.settleNewAffinity(ctx, e)
	}
	if errors.Is(err, errAffinityChanged) {
		return nil // the next round tries again
	}
	if err != nil {
		return err
	}
	if err := m.to.deleteAffinity(ctx, seen.Key, max(seen.Value.BlockSeq, e.Value.Seq)); err != nil {
		return err
	}
	m.movedAffinities[cidr] = true
	m.Claims = len(m.movedAffinities)
	return nil
}

// copyAffinityWithoutBlock gives the new name a copy of a confirmed affinity whose block is missing, because
// the affinity keeps other hosts out of the range. It fails while a request may still create the block.
func (m *nodeRename) copyAffinityWithoutBlock(ctx context.Context, seen records.AffinityEntry) error {
	a := seen.Value
	if a.State == datastore.Pending && !m.to.isAbandoned(a) {
		return fmt.Errorf("a request that began at %s may still create it; repeat this after %v", a.PendingSince.Format("15:04:05"), PendingLifetime)
	}
	if a.State != datastore.Confirmed {
		return nil
	}
	if err := m.to.ensurePendingAffinity(ctx, a.Pool, seen.Key.CIDR); err != nil {
		return err
	}
	standIn := records.BlockEntry{Key: seen.Key.CIDR, Value: block.Block{Seq: a.BlockSeq}} // confirmAffinity needs only these fields
	return m.to.confirmAffinity(ctx, standIn, a.Pool)
}
