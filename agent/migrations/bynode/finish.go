// SPDX-License-Identifier: Apache-2.0

package bynode

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/agent/kube/flannelnode"
	"github.com/allod/allod/agent/migrations"
	"github.com/allod/allod/agent/migrations/flannel"
	"github.com/allod/allod/agent/migrations/onnode"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

// planFinish plans the end of the move.
func (p *planner) planFinish(ctx context.Context) error {
	if p.flannel != nil {
		return p.planFlannelFinish(ctx)
	}
	nodes := p.nodesWhere(func(n *inspectedNode) bool { return n.chosen && p.isMoving(n) })
	if len(nodes) == 0 && p.record.Direction != migration.Finish {
		p.Refuse(p.moveName(), "no node is moved, or all moved nodes are finished", fmt.Sprintf("run %q first", p.commandLine(migration.Forward)))
	}
	for _, n := range p.nodesWhere(func(n *inspectedNode) bool { return n.chosen && n.State != migrations.Finished && !p.isMoving(n) }) {
		p.Note("node %s was never moved, and stays as it is", n.name)
	}
	p.refuseNodes(nodes)
	p.refuseUnmoved(nodes)
	p.planFinishRecord()
	p.planRangeEdits(nodes) // an interrupted rollback may have locked a range
	p.planNodeSwitches(nodes)
	for _, n := range nodes {
		p.addNodeStep(n, onnode.Clean, "remove the old network configuration, and the files of ended sandboxes")
	}
	p.Done = fmt.Sprintf("%s finished. %q finishes the rest", p.describeNodes(nodes), p.commandLine(migration.Finish))
	if p.isForAllNodes {
		p.addEndStep("remove the record of the migration", nil)
		p.Done = "the " + p.moveName() + " is finished"
	}
	return nil
}

// isMoving reports whether a move from host-local has begun for the node, and has not ended.
func (p *planner) isMoving(n *inspectedNode) bool {
	if n.State == migrations.Moved || n.State == migrations.Closed {
		return true
	}
	return n.State != migrations.Finished && p.hasPool(n)
}

// refuseUnmoved refuses to begin --finish while a node is not moved, or has an address whose owner is only
// guessed. Once --finish has begun it refuses nothing: no rollback is possible any more, so the plan moves such
// nodes itself.
func (p *planner) refuseUnmoved(nodes []*inspectedNode) {
	if p.hasFinishBegun() {
		return
	}
	for _, n := range nodes {
		switch {
		case n.State == migrations.Waiting || n.State == migrations.Closed:
			p.Refuse("node "+n.name, fmt.Sprintf("it is not moved, but %s", n.State), fmt.Sprintf("run %q first", p.commandLine(migration.Forward)))
		case n.Guessed > 0:
			p.Refuse("node "+n.name, "the runtime does not know the owner of a recorded address", onnode.WaitForOwners.For(p.Program))
		}
	}
}

func (p *planner) planFinishRecord() {
	if p.record.Direction != migration.Finish {
		p.addDirectionStep("record the finish in the IPAMConfiguration; after this step no rollback is possible", nil)
	}
}

// planFlannelFinish gives the routing to the node agents. Each node keeps its link, its MAC address and its
// tunnel address, so finished and unfinished nodes reach each other.
func (p *planner) planFlannelFinish(ctx context.Context) error {
	p.refuseNodes(p.nodes)
	p.refuseUnmoved(p.nodes)
	p.refuseSettings()
	p.Obstacles = append(p.Obstacles, p.obstaclesToFinish()...)
	nodes := p.nodesWhere(func(n *inspectedNode) bool { return n.State != migrations.Finished })
	for _, n := range p.nodesWhere(func(n *inspectedNode) bool { return n.joinedLate && !n.Native }) {
		p.Note("node %s: %s", n.name, lacksNetwork)
	}
	p.planFinishRecord()
	if p.record.Saved == nil {
		p.addStep("save Flannel's configuration in the record", func(ctx context.Context) error { return p.cluster.records.Save(ctx, p.source, p.flannel) })
	}
	if err := p.planPools(ctx, nodes); err != nil {
		return err
	}
	p.planNodeSwitches(nodes)
	p.planNodeNetwork(nodes)
	p.planHandOver(nodes)
	if !p.isForAllNodes {
		p.Done = fmt.Sprintf("the node agent routes the pods of %s. %q finishes the rest", p.describeNodes(p.nodesWhere(func(n *inspectedNode) bool { return n.chosen })), p.commandLine(migration.Finish))
		return nil
	}
	if len(p.flannel.Links()) > 1 { // no node may send through a link that another node has removed
		for _, n := range nodes {
			p.addCleanupStep(n, onnode.Reroute, "send IPv6 through Allod's tunnel")
		}
	}
	for _, n := range nodes {
		p.addCleanupStep(n, onnode.Clean, "remove Flannel's routes, rules and files")
	}
	p.Done = fmt.Sprintf(`the migration from flannel is finished. Delete Flannel's DaemonSet, which has no pods any more: "kubectl -n %s delete daemonset %s"`, p.flannel.Namespace, p.flannel.Name)
	p.planCheckForNewNodes()
	p.planFlannelEnd()
	return nil
}

// planFlannelEnd plans the removal of the record, and the settings that the cluster keeps.
func (p *planner) planFlannelEnd() {
	lacksNodeSubnets := slices.ContainsFunc(p.poolsMadeFor(p.source), func(made pool.Pool) bool { return !made.Spec.NodeSubnets })
	switch {
	case !p.hasSharedPools:
		p.addEndStep("remove the record of the migration", nil)
		p.Note("each node has a pool of its own; add a pool with vxlanMode for nodes that join later (docs/migrate.md#flannel)")
	case lacksNodeSubnets: // Only the cluster's settings keep each node to its subnet.
		p.addEndStep("remove the record of the migration, and set autoAllocateBlocks: true, maxBlocksPerHost: 1",
			map[string]any{"strictAffinity": true, "autoAllocateBlocks": true, "maxBlocksPerHost": int64(1)})
		p.Note("strictAffinity and maxBlocksPerHost stay set for all pools; you can replace them with nodeSubnets (docs/migrate.md#replace-strictaffinity-with-nodesubnets)")
	default:
		restored := maps.Clone(p.record.Before)
		maps.DeleteFunc(restored, func(field string, _ any) bool { return field != "strictAffinity" && field != "autoAllocateBlocks" })
		p.addEndStep("remove the record of the migration, and restore strictAffinity and autoAllocateBlocks", restored)
	}
}

// obstaclesToFinish returns the reasons why the node agents could not take over from flanneld.
func (p *planner) obstaclesToFinish() []migrations.Obstacle {
	if p.flannel == nil {
		return nil
	}
	var found migrations.Plan
	if p.flannel.GBP {
		found.Refuse(p.flannel.String(), "its VXLAN has the extension GBP, which Allod does not speak", "turn GBP off in "+flannel.ConfigKey+", and restart Flannel's pods")
	}
	if mode := p.stored.Settings().WireGuard; mode.On() {
		found.Refuse("IPAMConfiguration default", fmt.Sprintf("wireguard is %s, and nodes with flanneld cannot encrypt", mode), "set wireguard to Disabled until the migration is finished")
	}
	for _, n := range p.nodesWhere(func(n *inspectedNode) bool { return n.Flannel.Backend != "" && n.State != migrations.Finished }) {
		public, ours := n.Flannel.PublicIPs, n.Destination()
		directV6Differs := p.flannel.Direct && public.V6.IsValid() && public.V6 != ours.V6
		if public.First() != ours.First() || directV6Differs {
			found.Refuse("node "+n.name, fmt.Sprintf("Flannel sends to %v, and Allod would send to %v", public.All(), ours.All()),
				"annotate the Node with Flannel's addresses as "+tunnel.UnderlayAnnotation)
		}
		if n.unavailableReason != "" { // case X23
			found.Refuse("node "+n.name, fmt.Sprintf("its condition NetworkUnavailable is true (%s), so Flannel may not work there", n.unavailableReason),
				"restart Flannel's pod on the node, or fix the cause")
		}
	}
	return found.Obstacles
}

// withFlannelRouting returns the pool with the settings that make the node agents route as Flannel did.
// Outside the finish of a move from Flannel it returns the pool unchanged.
func (p *planner) withFlannelRouting(changed pool.Pool) pool.Pool {
	if p.flannel == nil || p.direction != migration.Finish {
		return changed
	}
	changed.Spec.PodNetwork = true
	changed.Spec.VXLANMode, changed.Spec.NATOutgoing = pool.Always, p.flannel.Masquerades
	if p.flannel.Direct {
		changed.Spec.VXLANMode = pool.CrossSubnet
	}
	if p.hasSharedPools {
		changed.Spec.AssignmentMode = pool.Automatic
	}
	return changed
}

// planNodeNetwork plans the changes to the cluster that let the node agents route: it labels the nodes, confines
// Flannel's DaemonSet to labelled nodes, and turns the tunnel on in the pools and in the IPAMConfiguration. The
// label comes first, because it keeps flanneld running, and keeps the node agents from changing the kernel.
func (p *planner) planNodeNetwork(nodes []*inspectedNode) {
	unlabelled := slices.DeleteFunc(slices.Clone(nodes), func(n *inspectedNode) bool { return n.Flannel.Stage != "" })
	if len(unlabelled) > 0 {
		p.addStep(fmt.Sprintf("label %s with %s=%s", p.describeNodes(unlabelled), flannelnode.StageLabel, flannelnode.Running), func(ctx context.Context) error {
			return p.cluster.setStage(ctx, flannelnode.Running, unlabelled...)
		})
	}
	if !p.flannel.isConfined {
		p.addStep("let "+p.flannel.String()+" run only on nodes with that label", func(ctx context.Context) error { return p.cluster.confineDaemonSet(ctx, p.flannel) })
		p.planCheckForNewNodes()
	}
	var pools []pool.Pool
	var objects []v1alpha1.Object
	for _, stored := range p.poolsMadeFor(p.source) {
		want := p.withFlannelRouting(stored.WithSpec(stored.Written())) // a waiting edit would be written in place of the spec
		if !reflect.DeepEqual(want.Spec, stored.Spec) || stored.Status.ObservedGeneration != stored.Generation {
			pools = append(pools, want)
			objects = append(objects, v1alpha1.FromPool(want))
		}
	}
	if pools != nil {
		text := fmt.Sprintf("set vxlanMode: %s, natOutgoing: %t in %s", pools[0].Spec.VXLANMode, pools[0].Spec.NATOutgoing, poolNames(pools))
		p.addStep(text, func(ctx context.Context) error { return p.store.Apply(ctx, forReal, objects...) })
	}
	c := p.stored.Settings()
	settings := map[string]any{"nodeNetwork": string(datastore.NetworkEnabled)}
	text := "set nodeNetwork: Enabled"
	differs := c.NodeNetwork != datastore.NetworkEnabled
	if f := p.flannel; f.Backend == flannel.VXLAN {
		settings["vxlanVNI"], settings["vxlanPort"] = int64(f.VNI), int64(f.Port)
		text = fmt.Sprintf("%s, vxlanVNI: %d, vxlanPort: %d", text, f.VNI, f.Port)
		differs = differs || c.VXLANVNI != f.VNI || c.VXLANPort != f.Port
	}
	if differs {
		p.addDirectionStep(text+" in the IPAMConfiguration", settings)
	}
}

// planCheckForNewNodes adds a step that fails if a node has joined with Flannel after the plan was made,
// because finished nodes would have no route to it. The next run includes that node.
func (p *planner) planCheckForNewNodes() {
	p.addStep("make sure that no node has joined with Flannel meanwhile", p.cluster.checkNoUnlabelledNode)
}

// planHandOver plans the change from flanneld to the node agent on each chosen node, with a probe after each. The
// plan first probes the last node that was handed over earlier, so a failed probe also stops a repeated command.
func (p *planner) planHandOver(nodes []*inspectedNode) {
	var due []*inspectedNode
	var lastReplaced *inspectedNode
	for _, n := range nodes {
		if n.Flannel.Stage == flannelnode.Replaced {
			lastReplaced = n
		} else if n.chosen {
			due = append(due, n)
		}
	}
	if lastReplaced != nil {
		p.planProbe(lastReplaced)
	}
	if due == nil {
		return
	}
	p.addStep("wait until every node has published its TunnelEndpoint", func(ctx context.Context) error { return p.cluster.awaitPublished(ctx, nodes) })
	for _, n := range due {
		p.addStep("node "+n.name+": stop flanneld, and let the node agent route", func(ctx context.Context) error {
			if err := p.cluster.stopFlannel(ctx, p.flannel, n); err != nil {
				return err
			}
			if err := p.runAction(ctx, n, onnode.HandOver); err != nil {
				return err
			}
			if err := p.cluster.setStage(ctx, flannelnode.Replaced, n); err != nil {
				return err
			}
			return p.cluster.awaitRouting(ctx, n)
		})
		p.planProbe(n)
	}
}

// addCleanupStep adds an action that removes something of Flannel. It waits until the node's agent reports
// no fault, because Flannel's rules may be all that lets packets through a firewall.
func (p *planner) addCleanupStep(n *inspectedNode, action onnode.Action, text string) {
	p.addStep("node "+n.name+": "+text, func(ctx context.Context) error {
		if err := p.cluster.awaitRouting(ctx, n); err != nil {
			return err
		}
		return p.runAction(ctx, n, action)
	})
}
