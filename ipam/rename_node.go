// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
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

// RenameNode gives the blocks, affinities, addresses and tunnel handles of a node to the node's new name.
// Nothing may run under the old name.
//
// One write renames everything in a block: its home, and the node of its allocations. But an affinity has
// the node's name in its key, so it has to be replaced. For each of the node's own blocks, RenameNode
// writes a pending affinity for the new name, renames the block, confirms the new affinity, and last
// deletes the old one (INV-6). The block has an affinity at every moment, and whatever is left to do still
// has the old name or a pending affinity. So the same call completes an earlier one that was cut short.
//
// All blocks are tried; the error joins the failures (case R14). RenameNode succeeds if the node has no
// records.
func (c *Client) RenameNode(ctx context.Context, r RenameNodeRequest) (RenamedNode, error) {
	if r.From == "" || r.To == "" || r.From == r.To {
		return RenamedNode{}, fmt.Errorf("rename node: %w: %q to %q: want two names", ErrInvalid, r.From, r.To)
	}
	if err := validateOwnerNames(block.Owner{}, r.To); err != nil {
		return RenamedNode{}, fmt.Errorf("rename node: %w", err)
	}
	m := &nodeRename{client: c, req: r, movedAffinities: map[netip.Prefix]bool{}}
	m.names = block.Renaming{From: r.From, To: r.To, NodeUID: r.NodeUID, Handles: map[block.HandleID]block.HandleID{}}
	for _, t := range allocationTypes {
		if t.Owner == OwnerNode {
			m.names.Handles[TunnelHandle(t.name, r.From)] = TunnelHandle(t.name, r.To)
		}
	}
	if err := m.run(ctx); err != nil {
		return m.RenamedNode, fmt.Errorf("rename node %s to %s: %w", r.From, r.To, err)
	}
	return m.RenamedNode, nil
}

// nodeRename is a renaming under way.
type nodeRename struct {
	RenamedNode
	client          *Client
	req             RenameNodeRequest
	names           block.Renaming
	to              *assigner             // writes the affinities of the new name
	movedAffinities map[netip.Prefix]bool // the blocks for which the old name had an affinity
}

// run renames the node's blocks and affinities, in several rounds if other writers interfere, and checks
// that nothing keeps the old name. For a plan it only counts them.
func (m *nodeRename) run(ctx context.Context) error {
	if m.req.Plan {
		return m.countPlanned(ctx)
	}
	var err error
	if m.to, err = m.client.newAssigner(ctx, AutoAssignRequest{Host: pool.Node{Name: m.req.To}}, needsNoBlock); err != nil {
		return err
	}
	errs := []error{m.to.repairAffinities(ctx)} // an earlier call may have stopped after renaming a block
	for range maxRounds {                       // what another writer has changed is left for the next round
		blocks, affinities, err := m.listRemaining(ctx, skipUnreadable)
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

// countPlanned counts the objects that a rename would change, and writes nothing.
func (m *nodeRename) countPlanned(ctx context.Context) error {
	blocks, affinities, err := m.listRemaining(ctx, failOnUnreadable)
	for _, e := range blocks {
		_, n, _ := e.Value.Rename(m.names, m.client.clock.Now())
		m.Allocations += n
	}
	m.Blocks, m.Claims = len(blocks), len(affinities)
	return err
}

// renameAll renames the given blocks, then moves the given affinities, and joins the errors.
func (m *nodeRename) renameAll(ctx context.Context, blocks []blockEntry, affinities []affinityEntry) error {
	steps := stepRunner{total: len(blocks) + len(affinities), progress: m.req.Progress}
	for _, e := range blocks {
		if !steps.run(ctx, func() error { return wrapWithCIDR("block", e.Key, m.renameInBlock(ctx, e)) }) {
			return steps.err()
		}
	}
	for _, e := range affinities {
		if !steps.run(ctx, func() error { return wrapWithCIDR("affinity for block", e.Key.CIDR, m.moveAffinity(ctx, e)) }) {
			break
		}
	}
	return steps.err()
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
func (m *nodeRename) listRemaining(ctx context.Context, strict bool) (blocks []blockEntry, affinities []affinityEntry, err error) {
	if affinities, err = m.client.store.Affinities.List(ctx, datastore.Query{Owner: block.Host(m.req.From), Strict: strict}); err != nil {
		return nil, nil, fmt.Errorf("list affinities: %w", err)
	}
	if blocks, err = m.client.store.Blocks.List(ctx, datastore.Query{Node: m.req.From, Strict: strict}); err != nil {
		return nil, nil, fmt.Errorf("list blocks: %w", err)
	}
	return slices.DeleteFunc(blocks, func(e blockEntry) bool { return !slices.Contains(e.Value.Nodes(), m.req.From) }), affinities, nil
}

// checkFinished returns an error if anything still has the old name, or cannot be read.
func (m *nodeRename) checkFinished(ctx context.Context) error {
	blocks, affinities, err := m.listRemaining(ctx, failOnUnreadable)
	if err != nil {
		return err
	}
	if len(blocks)+len(affinities) > 0 {
		return fmt.Errorf("%w: %d blocks and %d affinities were created with the old name meanwhile; stop what still runs under that name, then try again",
			ErrContention, len(blocks), len(affinities))
	}
	return nil
}

// renameInBlock renames the node in one block, with one write. If the block is the node's own, the new name
// gets a pending affinity before, which is confirmed afterwards.
func (m *nodeRename) renameInBlock(ctx context.Context, seen blockEntry) error {
	if err := seen.Value.CanAllocate(); err != nil {
		return err
	}
	isOwnBlock := seen.Value.Affinity == block.Host(m.req.From)
	if isOwnBlock {
		if err := m.to.ensurePendingAffinity(ctx, seen.Value.Pool, seen.Key); err != nil {
			return err
		}
	}
	allocations, wrote := 0, false // kept across attempts: after a lost reply the next one finds nothing to rename
	e, err := m.client.changeBlock(ctx, seen.Key, &seen, func(e blockEntry) (block.Block, bool, error) {
		next, n, changed := e.Value.Rename(m.names, m.client.clock.Now())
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
	case errors.Is(err, ErrUnknownOutcome): // the block may have the new name, so the new affinity stays
		return err
	case err != nil || gone:
		m.to.withdrawAffinity(ctx, seen.Key, noBlockSeq)
		return err
	}
	return m.settleNewAffinity(ctx, e)
}

// settleNewAffinity confirms the affinity of the new node name if that node is the home of the block e, and
// deletes the affinity otherwise.
func (m *nodeRename) settleNewAffinity(ctx context.Context, e blockEntry) error {
	if e.Value.Affinity != m.to.host.home {
		m.to.withdrawAffinity(ctx, e.Key, e.Value.Seq)
		return nil
	}
	m.to.host.rememberBlock(e)
	return m.to.completeAcquisition(ctx, e)
}

// moveAffinity replaces an affinity of the old node name. If the block has moved to the new name, or is
// missing, the new name gets its affinity first. Then the old affinity is deleted. It does nothing while the
// block's home is still the old name.
func (m *nodeRename) moveAffinity(ctx context.Context, seen affinityEntry) error {
	cidr := seen.Key.CIDR
	e, err := m.client.store.Blocks.Get(ctx, cidr)
	switch {
	case errors.Is(err, datastore.ErrNotFound):
		err = m.copyAffinityWithoutBlock(ctx, seen)
	case err != nil:
		return fmt.Errorf("read block: %w", err)
	case e.Value.Affinity == seen.Key.Owner:
		return nil // Either renameInBlock has reported why, or the next round renames the block.
	case e.Value.Affinity == m.to.host.home:
		err = m.settleNewAffinity(ctx, e)
	}
	if errors.Is(err, errAffinityChanged) {
		return nil // the next round tries again
	}
	if err != nil {
		return err
	}
	if err := m.client.deleteAffinity(ctx, seen.Key, max(seen.Value.BlockSeq, e.Value.Seq)); err != nil {
		return err
	}
	m.movedAffinities[cidr] = true
	m.Claims = len(m.movedAffinities)
	return nil
}

// copyAffinityWithoutBlock gives the new name a copy of a confirmed affinity whose block is missing, because
// the affinity keeps other hosts out of the range. It fails while a request may still create the block.
func (m *nodeRename) copyAffinityWithoutBlock(ctx context.Context, seen affinityEntry) error {
	a := seen.Value
	if a.State == datastore.Pending && !m.client.isAbandoned(a) {
		return fmt.Errorf("a request that began at %s may still create it; repeat this after %v", a.PendingSince.Format("15:04:05"), pendingLifetime)
	}
	if a.State != datastore.Confirmed {
		return nil
	}
	if err := m.to.ensurePendingAffinity(ctx, a.Pool, seen.Key.CIDR); err != nil {
		return err
	}
	standIn := blockEntry{Key: seen.Key.CIDR, Value: block.Block{Seq: a.BlockSeq}} // confirmAffinity needs only these fields
	return m.to.confirmAffinity(ctx, standIn, a.Pool)
}
