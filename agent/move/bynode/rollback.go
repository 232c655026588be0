// SPDX-License-Identifier: Apache-2.0

package bynode

import (
	"context"
	"fmt"
	"slices"

	"github.com/allod/allod/agent/move"
	"github.com/allod/allod/agent/move/hostlocal"
	"github.com/allod/allod/agent/move/onnode"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// rollback plans the way back for the chosen nodes. Without --node it also undoes the cluster's part.
func (p *planner) rollback() {
	nodes := p.where(func(n *node) bool { return n.chosen && p.hasPool(n) })
	for _, n := range nodes {
		switch {
		case n.State == move.Unknown: // the other obstacles do not bar the way back
			p.Obstacles = append(p.Obstacles, n.Obstacles...)
		case n.State == move.Finished && !n.Native && !p.all:
			p.Refuse("node "+n.name, "its move is finished, and has no way back", "leave the node out")
		case n.Multus && n.State != move.Finished:
			p.refuseMultus(n)
		}
	}
	nodes = slices.DeleteFunc(nodes, func(n *node) bool { return n.State == move.Finished })
	pools, reservations := p.undone()
	if p.record.Direction == "" && pools == nil && reservations == nil {
		p.Done = "no " + p.name() + " is under way; nothing to do"
		return
	}
	if p.record.Direction != move.Rollback {
		p.turn("record the rollback in the IPAMConfiguration", nil)
	}
	for _, n := range slices.Backward(nodes) {
		if n.State != move.Waiting || !n.Settled {
			p.onNode(n, onnode.Back, "write host-local's files, switch to "+p.source+", and release Allod's records")
		}
	}
	if !p.all {
		p.Done = fmt.Sprintf("%s gives out the addresses of %s again. %q moves again, and %q undoes the rest",
			p.source, p.describe(p.where(func(n *node) bool { return n.chosen })), p.command(move.Forward), p.command(move.Rollback))
		return
	}
	if pools != nil || reservations != nil {
		p.step("delete the pools and reservations of the move", func(ctx context.Context) error { return p.deletePools(ctx, nodes, pools, reservations) })
	}
	p.end("restore the settings of the IPAMConfiguration", nil)
	p.Done = p.source + " gives out the addresses again, and nothing of the " + p.name() + " is left"
}

// hasPool reports whether a move has made a pool for the node. A node without one was never moved.
func (p *planner) hasPool(n *node) bool {
	return slices.ContainsFunc(p.stored.Pools, func(of pool.Pool) bool { return p.isOf(n, of) })
}

func (p *planner) isOf(n *node, of pool.Pool) bool {
	switch {
	case of.Name != move.PoolName(p.source, of.Spec.CIDR):
		return false
	case p.cluster == nil:
		return n.State == move.Unknown || slices.Contains(n.subnets(), of.Spec.CIDR)
	}
	return p.shared || of.Spec.NodeSelector == selectorOf(n)
}

// undone returns the pools and reservations that a rollback deletes: those of the move, except those of
// finished nodes, and of other networks on one host.
func (p *planner) undone() (pools []pool.Pool, reservations []string) {
	var kept []string
	for _, of := range p.made(p.source) {
		i := slices.IndexFunc(p.nodes, func(n *node) bool { return p.isOf(n, of) })
		if i < 0 && p.cluster == nil || i >= 0 && p.nodes[i].State == move.Finished && !p.shared {
			kept = append(kept, of.Name)
		} else {
			pools = append(pools, of)
		}
	}
	for _, r := range p.stored.Reservations {
		ofRange := func(n *node) bool {
			return slices.ContainsFunc(n.Ranges, func(of hostlocal.Range) bool { return r.Name == move.PoolName(p.source, of.Subnet) })
		}
		if !slices.Contains(kept, r.Name) && (slices.ContainsFunc(p.nodes, ofRange) || slices.ContainsFunc(pools, func(of pool.Pool) bool { return of.Name == r.Name })) {
			reservations = append(reservations, r.Name)
		}
	}
	return pools, reservations
}

// deletePools releases everything in the pools, and deletes them. It looks at the nodes again: another
// command may have moved a node before the record turned, and none can afterwards (INV-2).
func (p *planner) deletePools(ctx context.Context, nodes []*node, pools []pool.Pool, reservations []string) error {
	for _, n := range nodes {
		n.State = move.Unknown
	}
	if err := p.look(ctx, p.survey, nodes); err != nil {
		return err
	}
	if i := slices.IndexFunc(nodes, func(n *node) bool { return n.State != move.Waiting }); i >= 0 {
		return fmt.Errorf("node %s is not back with %s, but %s", nodes[i].name, p.source, nodes[i].State)
	}
	stored, err := p.store.Snapshot(ctx)
	if err != nil {
		return err
	}
	var releases []ipam.Release
	for _, at := range stored.Where(func(s block.Slot) bool { return s.State == block.Allocated }) {
		if slices.ContainsFunc(pools, func(of pool.Pool) bool { return of.Spec.CIDR.Contains(at.Addr) }) {
			releases = append(releases, ipam.Release{Block: at.Block.CIDR, Release: block.Release{Addr: at.Addr, Seq: at.Slot.Seq, Handle: at.Slot.Handle, BlockUID: at.Block.UID}})
		}
	}
	if err := p.store.Change(ctx, func(ctx context.Context, c *ipam.Client) error {
		_, err := c.ReleaseIPs(ctx, releases)
		return err
	}); err != nil {
		return err
	}
	var names []string
	for _, of := range pools {
		names = append(names, of.Name)
	}
	return p.store.Delete(ctx, names, reservations)
}
