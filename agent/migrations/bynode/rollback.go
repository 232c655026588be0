// SPDX-License-Identifier: Apache-2.0

package bynode

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/agent/migrations"
	"github.com/allod/allod/agent/migrations/hostlocal"
	"github.com/allod/allod/agent/migrations/onnode"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// planRollback plans the switch of the chosen nodes back to the old allocator. Without --node it also deletes the
// pools and reservations of the move, and restores the IPAMConfiguration.
func (p *planner) planRollback() {
	nodes := p.nodesWhere(func(n *inspectedNode) bool { return n.chosen && (n.State != migrations.Unknown || p.hasPool(n)) })
	// After a resize a bridge may have another prefix length, with which the old allocator's ADDs would fail.
	wasResized := slices.ContainsFunc(p.poolsMadeFor(p.source), func(made pool.Pool) bool { return len(made.FormerCIDRs) > 0 })
	for _, n := range nodes {
		if n.State == migrations.Unknown || wasResized { // otherwise obstacles do not bar the way back
			p.Obstacles = append(p.Obstacles, n.Obstacles...)
		}
		switch {
		case n.State == migrations.Unknown:
		case n.State == migrations.Finished && !n.Native && !p.isForAllNodes:
			p.Refuse("node "+n.name, "its migration is finished, and cannot be rolled back", "leave the node out")
		case n.Multus && n.State != migrations.Finished:
			p.refuseMultus(n)
		}
	}
	nodes = slices.DeleteFunc(nodes, func(n *inspectedNode) bool { return n.State == migrations.Finished })
	p.refuseAddedAddresses(nodes)
	p.planRangeEdits(nodes)
	pools, reservations := p.objectsToDelete()
	due := slices.DeleteFunc(slices.Clone(nodes), func(n *inspectedNode) bool { return n.State == migrations.Waiting && n.Settled })
	isNothingLeft := pools == nil && reservations == nil && len(due) == 0
	if p.record.Direction == "" && isNothingLeft && len(p.Steps) == 0 {
		p.Done = "no " + p.moveName() + " is in progress; nothing to do"
		return
	}
	if p.record.Direction != migration.Rollback {
		p.addDirectionStep("record the rollback in the IPAMConfiguration", nil)
	}
	for _, n := range slices.Backward(due) {
		text := "write host-local's files, switch to " + p.source + ", and release Allod's records"
		if n.State == migrations.Waiting {
			text = "remove the records and files that the migration has left"
		}
		p.addNodeStep(n, onnode.Back, text)
	}
	if slices.ContainsFunc(due, func(n *inspectedNode) bool { return n.State != migrations.Waiting }) {
		p.Note("a DEL that still goes to Allod leaves its file of host-local; the same command removes such files when they are ten minutes old")
	}
	if !p.isForAllNodes {
		p.Done = fmt.Sprintf("%s allocates the addresses of %s again. %q migrates again, and %q undoes the rest",
			p.source, p.describeNodes(p.nodesWhere(func(n *inspectedNode) bool { return n.chosen })), p.commandLine(migration.Forward), p.commandLine(migration.Rollback))
		return
	}
	if pools != nil || reservations != nil {
		p.addStep("delete the pools and reservations of the migration", func(ctx context.Context) error {
			return p.deletePools(ctx, slices.DeleteFunc(nodes, func(n *inspectedNode) bool { return !p.hasPool(n) }), pools, reservations)
		})
	}
	p.addEndStep("restore the settings of the IPAMConfiguration", nil)
	p.Done = p.source + " allocates the addresses again, and nothing of the " + p.moveName() + " is left"
}

// refuseAddedAddresses adds an obstacle for each address that one of the nodes has from the part by which its pool was
// widened. The old allocator could neither record nor release it.
func (p *planner) refuseAddedAddresses(nodes []*inspectedNode) {
	for _, made := range p.poolsMadeFor(p.source) {
		original := migration.OriginalCIDR(made, p.source)
		if original == made.Spec.CIDR {
			continue
		}
		for _, at := range p.stored.Where(isPodAllocation) {
			isAdded := made.Spec.CIDR.Contains(at.Addr) && !original.Contains(at.Addr)
			isUser := func(n *inspectedNode) bool {
				isOnNode := p.cluster == nil || at.Slot.Active.Node == n.name
				return isOnNode && p.isPoolOf(n, made) && !n.hasNeighbour(at.Slot.Active.Network)
			}
			if isAdded && slices.ContainsFunc(nodes, isUser) {
				p.Refuse("address "+at.Addr.String(),
					fmt.Sprintf("%s has it from the widened IPPool %s, and %s knows only %s", at.Slot.Owner().String(), made.Name, p.source, original),
					fmt.Sprintf(`stop the owner, or use "%s release" if it has ended; then set the pool's cidr back to %s`, p.Program, original))
			}
		}
	}
}

// hasPool reports whether a move has made a pool for the node.
func (p *planner) hasPool(n *inspectedNode) bool {
	return slices.ContainsFunc(p.stored.Pools, func(of pool.Pool) bool { return p.isPoolOf(n, of) })
}

// isPoolOf reports whether candidate is a pool that the move has made for n. The node's ranges decide if they are
// known, because the label in the pool's selector can change.
func (p *planner) isPoolOf(n *inspectedNode, candidate pool.Pool) bool {
	switch {
	case migration.SourceOf(candidate) != p.source:
		return false
	case p.hasSharedPools:
		return true
	case n.Ranges != nil:
		return slices.Contains(n.subnets(), migration.OriginalCIDR(candidate, p.source))
	case p.cluster == nil:
		return !n.Native // the network could not be read, so any pool may be its own
	}
	return candidate.Spec.NodeSelector == selectorOf(n)
}

// objectsToDelete returns the pools and reservations that a rollback deletes. The pools of finished nodes stay, and on
// one host the pools that other networks use.
func (p *planner) objectsToDelete() (pools []pool.Pool, reservations []string) {
	var kept []string
	for _, made := range p.poolsMadeFor(p.source) {
		i := slices.IndexFunc(p.nodes, func(n *inspectedNode) bool { return p.isPoolOf(n, made) })
		isOfOtherNetwork := p.cluster == nil && (i < 0 || p.nodes[i].isNeededByNeighbour(migration.OriginalCIDR(made, p.source)))
		isOfFinishedNode := i >= 0 && p.nodes[i].State == migrations.Finished && !p.hasSharedPools
		if isOfOtherNetwork || isOfFinishedNode {
			kept = append(kept, made.Name)
		} else {
			pools = append(pools, made)
		}
	}
	for _, reservation := range p.stored.Reservations {
		// A stored pool may have a reservation with its own name. A range copy outlasts a pool
		// that has lost its ranges.
		isOfPool := func(name string) bool {
			return reservation.Name == name || reservation.Name == pool.RangeCopyName(name)
		}
		hasReservedRange := func(n *inspectedNode) bool {
			return slices.ContainsFunc(n.Ranges, func(own hostlocal.Range) bool { return isOfPool(migration.PoolName(p.source, own.Subnet)) })
		}
		isOfDeletedPool := slices.ContainsFunc(pools, func(made pool.Pool) bool { return isOfPool(made.Name) })
		isOfMove := isOfDeletedPool || slices.ContainsFunc(p.nodes, hasReservedRange)
		if isOfMove && !slices.ContainsFunc(kept, isOfPool) {
			reservations = append(reservations, reservation.Name)
		}
	}
	return pools, reservations
}

// deletePools is the last step of a rollback. It first checks that the nodes are still back with the old
// allocator, because another command may have moved one since the plan was made. Then it releases the addresses of
// Flannel's links, and deletes the pools and reservations. It releases no address of a pod itself: only the task
// on the pod's node knows that host-local has the address (INV-2).
func (p *planner) deletePools(ctx context.Context, nodes []*inspectedNode, pools []pool.Pool, reservations []string) error {
	for _, n := range nodes {
		n.State = migrations.Unknown // stays so if the inspection fails
	}
	if err := p.inspectNodes(ctx, p.survey, nodes); err != nil {
		return err
	}
	for _, n := range nodes {
		if n.State != migrations.Waiting {
			return fmt.Errorf("node %s is not back with %s, but %s", n.name, p.source, n.State)
		}
		if !n.Settled { // an ADD that the rollback has stopped may have left a record
			if err := p.runAction(ctx, n, onnode.Back); err != nil {
				return err
			}
		}
	}
	if err := p.releaseRecovered(ctx, nodes, pools); err != nil {
		return err
	}
	stored, err := p.store.Snapshot(ctx)
	if err != nil {
		return err
	}
	inPools := func(b snapshot.Block) bool {
		return slices.ContainsFunc(pools, func(toDelete pool.Pool) bool { return toDelete.Spec.CIDR.Overlaps(b.CIDR) })
	}
	blocks := slices.DeleteFunc(stored.Blocks, func(b snapshot.Block) bool { return !inPools(b) })
	if err := p.releaseLinks(ctx, blocks); err != nil {
		return err
	}
	var names []string
	for _, toDelete := range pools {
		names = append(names, toDelete.Name)
	}
	err = p.store.Delete(ctx, names, reservations)
	if cooldown := stored.Settings().IPCooldown; err != nil && cooldown > 0 {
		return fmt.Errorf("the released addresses cool down for %v, and keep their pool until then (%w)", cooldown, err)
	}
	return err
}

func isPodAllocation(s block.Slot) bool {
	return s.State == block.Allocated && ipam.RulesOf(s.Type).Owner != ipam.OwnerNode
}

// findPodAllocation returns an allocation of the block that is not the address of a link.
func findPodAllocation(b snapshot.Block) (netip.Addr, block.Slot, bool) {
	for a, s := range b.All() {
		if isPodAllocation(s) {
			return a, s, true
		}
	}
	return netip.Addr{}, block.Slot{}, false
}

// releaseLinks releases the addresses of Flannel's links in the blocks. It fails, and releases nothing, if a block
// has any other allocation.
func (p *planner) releaseLinks(ctx context.Context, blocks []snapshot.Block) error {
	var releases []ipam.Release
	for _, b := range blocks {
		if a, s, found := findPodAllocation(b); found {
			return problem.Errorf(`%s is still allocated to %s on node %s; roll that node back, or use "%s" if its machine is gone for good`, a, s.Owner().String(), s.Active.Node, problem.OwnCommand("release"))
		}
		for a, s := range b.All() {
			if s.State == block.Allocated {
				releases = append(releases, ipam.Release{Block: b.CIDR, Release: block.Release{Addr: a, Seq: s.Seq, Handle: s.Handle, BlockUID: b.UID}})
			}
		}
	}
	return p.store.Change(ctx, func(ctx context.Context, c *ipam.Client) error {
		_, err := c.ReleaseIPs(ctx, releases)
		return err
	})
}
