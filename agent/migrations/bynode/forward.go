// SPDX-License-Identifier: Apache-2.0

package bynode

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/agent/migrations"
	"github.com/allod/allod/agent/migrations/onnode"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// planForward plans the move of the chosen nodes.
func (p *planner) planForward(ctx context.Context) error {
	nodes := p.nodesWhere(func(n *inspectedNode) bool { return n.chosen })
	p.refuseNodes(nodes)
	p.refuseSettings()
	for _, o := range p.obstaclesToFinish() {
		p.Note("--finish will be refused: %s: %s; %s", o.Object, o.What, o.Action)
	}
	var settings map[string]any
	text := "record the migration in the IPAMConfiguration"
	if p.hasSharedPools { // no node leaves its range
		settings = map[string]any{"strictAffinity": true, "autoAllocateBlocks": false}
		text += ", and set strictAffinity: true, autoAllocateBlocks: false"
	}
	c := p.stored.Settings()
	if p.cluster != nil && p.record.Direction != migration.Forward && c.NetworkPolicyEnforcer == "" {
		p.Note("NetworkPolicies that nothing has enforced so far take effect on each migrated node; to prevent that, " +
			"first set the Helm value networkPolicy.enabled=false (docs/network-policy.md#turn-enforcement-off)")
	}
	keepsNodesInRange := c.StrictAffinity && !c.AutoAllocateBlocks
	lacksSettings := p.hasSharedPools && !keepsNodesInRange
	if p.record.Direction != migration.Forward || lacksSettings {
		p.addDirectionStep(text, settings)
	}
	if err := p.planPools(ctx, nodes); err != nil {
		return err
	}
	p.planRangeEdits(nodes)
	p.planNodeSwitches(nodes)
	p.Done = fmt.Sprintf("Allod allocates the addresses of %s. %q rolls back, and %q ends the migration", p.describeNodes(nodes), p.commandLine(migration.Rollback), p.commandLine(migration.Finish))
	if rest := p.nodesWhere(func(n *inspectedNode) bool { return !n.chosen }); len(rest) > 0 {
		p.Done = fmt.Sprintf(`Allod allocates the addresses of %s. "%s migrate status" shows all nodes`, p.describeNodes(nodes), p.Program)
	}
	return nil
}

func (s *survey) nodesWhere(is func(*inspectedNode) bool) []*inspectedNode {
	return slices.DeleteFunc(slices.Clone(s.nodes), func(n *inspectedNode) bool { return !is(n) })
}

func (p *planner) describeNodes(nodes []*inspectedNode) string {
	switch {
	case p.cluster == nil && p.Network != "":
		return "network " + p.Network
	case p.cluster == nil:
		return "the network"
	case len(nodes) == 1:
		return "node " + nodes[0].name
	}
	return fmt.Sprintf("%d nodes", len(nodes))
}

// refuseNodes adds the obstacles of nodes to the plan. A conflict about an address is an obstacle before its node
// is moved and during --finish, and otherwise at most a note. Harmless differences are only counted. It also
// refuses nodes that have Allod's own network beside Flannel's, and checks those with Multus.
func (p *planner) refuseNodes(nodes []*inspectedNode) {
	for _, n := range nodes {
		object := p.describeNodes([]*inspectedNode{n})
		p.Obstacles = append(p.Obstacles, n.Obstacles...)
		harmless := n.Omitted
		for _, d := range n.Differences {
			switch what := fmt.Sprintf("address %s: %s", d.Addr, d.What); {
			case !d.Conflict:
				harmless++
			case n.State == migrations.Waiting || p.direction == migration.Finish:
				p.Refuse(object, what, fmt.Sprintf(`then repeat the command; "%s migrate status %s" shows all differences`, p.Program, p.source))
			case n.Settled: // else the move records the address
				p.Note("%s: %s", object, what)
			}
		}
		if harmless > 0 && n.State == migrations.Waiting {
			p.Note(`%s: files of host-local and running sandboxes differ for %d of its addresses, which is harmless; "%s migrate status %s" lists them`, object, harmless, p.Program, p.source)
		}
		switch {
		case n.Native && p.flannel != nil && !p.hasFinishBegun():
			p.Refuse(object, "its runtime prefers a network configuration of Allod to Flannel's", "set ALLOD_CONFLIST=none for the node agent, and remove 10-allod.conflist on the node")
		case n.Multus && n.State != migrations.Finished && p.direction != migration.Finish:
			p.refuseMultus(n)
		}
	}
}

// refuseMultus adds an obstacle if the command would switch a node with Multus together with all others.
// Multus keeps a copy of the network configuration, so new pods wait until the operator restarts it.
func (p *planner) refuseMultus(n *inspectedNode) {
	willSwitch := n.State == migrations.Moved
	if p.direction == migration.Forward {
		willSwitch = n.State != migrations.Moved
	}
	if !willSwitch {
		return
	}
	if p.isForAllNodes && len(p.nodes) > 1 {
		p.Refuse("node "+n.name, "Multus calls its network, and new pods would wait until Multus restarts", "name one node with --node, restart its pod of Multus, and go on with the next node")
		return
	}
	p.Note("node %s: restart its pod of Multus after this command; new pods wait until then", n.name)
}

func (p *planner) refuseSettings() {
	switch c := p.stored.Settings(); {
	case c.Validate() != nil:
		p.Refuse("IPAMConfiguration default", c.Validate().Error(), fmt.Sprintf(`correct it with "%s configure"`, p.Program))
	case p.flannel != nil && c.NodeNetwork == datastore.NetworkEnabled && !p.hasFinishBegun():
		p.Refuse("IPAMConfiguration default", "nodeNetwork is Enabled, and a node has only one VXLAN link of Allod, which must take Flannel's place",
			"set nodeNetwork to Disabled; --finish enables it")
	case !p.hasSharedPools && !c.AutoAllocateBlocks:
		p.Refuse("IPAMConfiguration default", "autoAllocateBlocks is false, so no node could take a block of its pool", "set autoAllocateBlocks to true")
	}
}

// planPools plans the creation of the missing pools of the nodes, and tries it with a dry run.
// With Flannel it covers all nodes, not only the given ones. Each gets its block at once, with an allocation in
// it, so that no block of a waiting node looks unused (case X1).
func (p *planner) planPools(ctx context.Context, nodes []*inspectedNode) error {
	if p.flannel != nil {
		nodes = p.nodesWhere(func(n *inspectedNode) bool { return !n.Native && !n.joinedLate })
	}
	unfinished := slices.DeleteFunc(slices.Clone(nodes), func(n *inspectedNode) bool { return n.State == migrations.Finished })
	missing := p.findMissingObjects(unfinished)
	if missing.terminating != nil || missing.leftovers != nil {
		p.addStep("delete the pools and reservations that an interrupted command has left", func(ctx context.Context) error {
			return p.store.Delete(ctx, missing.terminating, missing.leftovers)
		})
	}
	var objects []v1alpha1.Object
	for _, pool := range missing.pools {
		objects = append(objects, v1alpha1.FromPool(p.withFlannelRouting(pool)))
	}
	if objects != nil {
		p.addStep("create "+poolNames(missing.pools), func(ctx context.Context) error { return p.store.Apply(ctx, forReal, objects...) })
	}
	if objects != nil && missing.terminating == nil {
		err := p.store.Apply(ctx, dryRun, objects...)
		if errors.Is(err, datastore.ErrRefused) {
			p.Refuse(poolNames(missing.pools), err.Error(), "apply the CRDs of this version (kubectl apply -k manifests), and use an administrator's account")
		} else if err != nil {
			return err
		}
	}
	if p.flannel != nil {
		p.planFormerRangeRelease(nodes)
		p.planFirstBlocks(nodes)
	}
	return nil
}

// planFirstBlocks adds a step in which each node acquires the first block of its ranges, and records the address
// of Flannel's link in it. It leaves out the nodes whose link addresses are recorded already, and those that
// --finish has labelled.
func (p *planner) planFirstBlocks(nodes []*inspectedNode) {
	finder := snapshot.NewFinder(p.stored)
	isUnrecorded := func(b ipam.Booking) bool {
		for _, at := range finder.Find(b.Addr) {
			if at.Slot.State == block.Allocated && at.Slot.Handle == b.Handle {
				return false
			}
		}
		return true
	}
	nodes = slices.DeleteFunc(slices.Clone(nodes), func(n *inspectedNode) bool {
		return n.Flannel.Stage != "" || !slices.ContainsFunc(n.linkBookings(), isUnrecorded)
	})
	if len(nodes) == 0 {
		return
	}
	p.addStep("claim the ranges of "+p.describeNodes(nodes), func(ctx context.Context) error {
		return p.store.Change(ctx, func(ctx context.Context, c *ipam.Client) error {
			for i, n := range nodes {
				p.Count("nodes: %d of %d", i, len(nodes))
				if err := onnode.AcquireBlocks(ctx, c, n.asHost(), n.firstBlocks()...); err != nil {
					return fmt.Errorf("node %s: %w", n.name, err)
				}
				if err := errors.Join(c.Book(ctx, n.asHost(), n.linkBookings())...); err != nil {
					return fmt.Errorf("node %s: %w", n.name, err)
				}
			}
			return nil
		})
	})
}

// planNodeSwitches plans the switch of each node to Allod. A forward move probes each node after its switch. It
// first probes the last node that was moved earlier, so a failed probe also stops a repeated command.
func (p *planner) planNodeSwitches(nodes []*inspectedNode) {
	for _, n := range slices.Backward(nodes) {
		if n.State == migrations.Moved && n.Settled && p.direction == migration.Forward {
			p.planProbe(n)
			break
		}
	}
	for _, n := range nodes {
		switch {
		case n.State == migrations.Waiting:
			p.addNodeStep(n, onnode.Move, fmt.Sprintf("record the addresses in use (%d), close host-local, and switch to Allod", n.InUse))
		case n.State == migrations.Closed:
			p.addNodeStep(n, onnode.Move, "complete the switch to Allod")
		case n.State == migrations.Moved && !n.Settled && p.direction == migration.Forward:
			p.addNodeStep(n, onnode.Move, "bring the records up to date")
		default:
			continue
		}
		if !n.Multus && p.direction == migration.Forward { // a finish probes after the hand-over
			p.planProbe(n)
		}
	}
}
