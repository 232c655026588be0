// SPDX-License-Identifier: Apache-2.0

package network

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/allod/allod/agent/health/probe"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/tunnel"
	"github.com/allod/allod/tunnel/kernel"
)

// mode says what a pass does.
type mode uint8

const (
	idle     mode = iota // the node has no network
	building             // passes keep the network up to date
	removing             // passes remove the network
	removed              // like idle, after a complete removal
)

// next returns the mode of the next pass. Only Disabled ends a network. A manifest that lacks
// nodeNetwork can remove the field by mistake, and must not cut off all pods.
func (m mode) next(setting datastore.NodeNetwork, held []tunnel.Allocation) mode {
	switch {
	case setting == datastore.NetworkEnabled:
		return building
	case setting == datastore.NetworkDisabled && m != removed:
		return removing
	case m == idle && slices.ContainsFunc(held, tunnel.Allocation.IsTunnelAddress):
		return building
	}
	return m
}

// passKind says why a pass runs. Each kind does all that the kinds before it do.
type passKind uint8

const (
	eventPass  passKind = iota // an object has changed
	timedPass                  // also catches up with the writes of direct mode, and with stuck connections
	resyncPass                 // also plans the whole cluster, and reads the kernel
)

// runPass brings the node's network in line with the cluster.
func (n *Network) runPass(ctx context.Context, kind passKind) *report {
	// A plan from incomplete data would remove routes that are in use (INV-14, case T18).
	if err := n.agent.WaitCompared(ctx); err != nil {
		r := n.last.Load().withError(err)
		r.awaitsComparison = true
		return r
	}
	config, err := n.sources.readConfig(ctx)
	if err != nil {
		return n.last.Load().withError(err)
	}
	if n.agent.Settings.WithoutPodNetwork {
		if config.NodeNetwork == datastore.NetworkEnabled {
			err = errors.New("nodeNetwork is Enabled, but Allod is installed without a pod network; set it to Disabled, or install with podNetwork=true")
		}
		return &report{err: errors.Join(err, n.createReadyFile())}
	}
	var held []tunnel.Allocation
	if n.mode != building { // else gatherInput reads them
		held = n.blocks.replaceAndListHeld(n.agent.Cache.LastSeen(), n.agent.Node)
	}
	n.mode = n.mode.next(config.NodeNetwork, held)
	switch n.mode {
	case building:
		return n.build(ctx, config, kind)
	case removing:
		return &report{err: errors.Join(n.removeNetwork(ctx), n.createReadyFile())}
	default:
		return &report{err: n.createReadyFile()}
	}
}

// build assigns the tunnel addresses, writes the kernel, publishes the endpoint, and releases the
// tunnel addresses that are no longer used. Every start and every change takes this one path (case
// T65).
func (n *Network) build(ctx context.Context, config datastore.Config, kind passKind) *report {
	c, node, err := n.gatherInput(ctx, config, kind)
	if err != nil {
		return n.last.Load().withError(err)
	}
	if n.flannel.Routes() {
		return n.publishFlannelEndpoint(ctx, node)
	}
	if n.awaitFurtherLosses(ctx, c) {
		return n.runPass(ctx, kind)
	}
	tracker := &n.sources.tracker
	needs := tracker.Needs(c, node)
	if err := n.checkOwnRecords(ctx, node, needs); err != nil {
		return n.last.Load().withError(err)
	}
	assigned, errAssign := n.addresses.assignMissing(ctx, needs, node)
	for assigned { // the node has another allocation, and perhaps another block
		// The first gatherInput has done the reads of a resync.
		if c, node, err = n.gatherInput(ctx, config, eventPass); err != nil {
			return n.last.Load().withError(err)
		}
		needs = tracker.Needs(c, node)
		assigned, errAssign = n.addresses.assignMissing(ctx, needs, node) // a pool may have changed meanwhile
	}
	if n.awaitFurtherLosses(ctx, c) { // the calls above may have taken a while
		return n.runPass(ctx, kind)
	}
	var keyProblems []tunnel.Problem
	if needs.Types().Uses(tunnel.WireGuard) {
		node.Key, keyProblems = loadOrCreateKey(n.agent.StateDir, node.Host.WireGuard.Key)
	}

	node.Departing = n.departures.Update(node, n.kernel.HasPodRoute)
	began := time.Now()
	plan, outcome := tracker.Follow(&n.reconciler, c, node, kind == resyncPass)
	n.noteWrites(ctx, outcome, time.Since(began))
	announcing := n.announceGateways(ctx, node)
	hasReread, errReread := n.addresses.rereadIfOutranked(ctx, plan.Outranked)
	if hasReread { // the plan was most likely outdated, so neither its host routes nor its problems are published
		return n.build(ctx, config, eventPass)
	}
	plan.Endpoint.Report(keyProblems...)
	plan.Endpoint.Report(n.underlay.problems...)
	published, _, _ := n.sources.endpoints.Get(node.Name)
	unsettled := n.history.Record(plan, published.Problems, time.Now())
	if config.NodeNetwork != datastore.NetworkEnabled {
		plan.Endpoint.Report(tunnel.Problemf(tunnel.NotEnabled, "the IPAMConfiguration has no nodeNetwork: this node keeps its network, but new nodes get none; set the field to Enabled or Disabled"))
	}
	var errReady error
	if n.reconciler.Masquerades(plan.State) {
		errReady = n.createReadyFile()
		n.recoverFlows(ctx, plan.Tables, kind >= timedPass)
	}

	err = n.publisher.publish(ctx, plan.Endpoint)
	stored := err == nil
	if stored {
		err = n.addresses.releaseSurplus(ctx, needs, node, n.reconciler.MayUse)
	}
	unsettled = unsettled || announcing || len(node.Departing) > 0
	near := tracker.Successors(node.Name, 2*probe.MaxPeers) // some of them may have no tunnel
	topology := probe.Topology{
		Version: probe.Version{Changes: n.sources.changes, Routes: plan.RouteCounts},
		Self:    plan.Endpoint, Config: config, Pools: needs.Pools, Endpoints: near.Endpoints, Affinities: near.Affinities,
	}
	return &report{
		plan: plan, topology: topology, host: n.host, published: stored, unsettled: unsettled, hasMigration: n.flannel.Stage != "",
		err: errors.Join(errAssign, errReread, errReady, err),
	}
}

// recoverFlows deletes the conntrack entries of flows that began while rules or routes were missing, so that their
// next packet gets NAT. It does so only after a sign of such flows, and once after a start, because the last
// process may have died between its repair and this step. It only logs an error, since new flows work.
func (n *Network) recoverFlows(ctx context.Context, tables []tunnel.Table, isTimed bool) {
	if isTimed { // another program can remove and restore the rules before the agent looks
		stuck := kernel.CountStuckPackets(tables)
		n.flowsChecked = n.flowsChecked && stuck == n.stuckPackets
		n.stuckPackets = stuck
	}
	if n.flowsChecked {
		return
	}
	n.flowsChecked = true
	for _, t := range tables {
		deleted, err := n.kernel.DeleteUntranslatedFlows(t)
		if err != nil {
			n.agent.Log.WarnContext(ctx, "connections that began without NAT stay broken until their clients reconnect", "err", err)
		}
		if deleted > 0 {
			n.agent.Log.InfoContext(ctx, "deleted the conntrack entries of connections that began without NAT", "entries", deleted)
		}
	}
}

// announceGateways announces the gateway to the VMs that have migrated to this node, and reports whether
// further announcements need another pass.
func (n *Network) announceGateways(ctx context.Context, node tunnel.NodeFacts) bool {
	due, more := n.arrivals.Due(node, time.Now())
	for _, a := range due {
		if err := n.kernel.AnnounceGateway(a); err != nil {
			n.agent.Log.WarnContext(ctx, "the gateway was not announced to a VM; after a migration its connections can stall for a minute", "addr", a, "err", err)
		}
	}
	return more
}

// gatherInput returns the input of the plan. The endpoints and affinities are not in c, but in the tracker.
func (n *Network) gatherInput(ctx context.Context, config datastore.Config, kind passKind) (c tunnel.ClusterFacts, node tunnel.NodeFacts, err error) {
	if err := errors.Join(n.openKernel(), n.sources.waitUntilComplete(ctx, kind >= timedPass)); err != nil {
		return c, node, err
	}
	// Read the allocations before the affinities, so that an address in a new block does not look borrowed.
	held := n.blocks.replaceAndListHeld(n.agent.Cache.LastSeen(), n.agent.Node)
	node = tunnel.NodeFacts{Name: n.agent.Node, Held: held, Recent: n.history.Recent(time.Now()), Options: n.agent.Settings.Options}
	if c, err = n.sources.readCluster(ctx, config); err != nil {
		return c, node, err
	}
	c.Pools = n.losses.addLostPools(c, &n.sources.tracker, node.Held)
	// Without its Node the node has no UID. So it uses no tunnel address: the collector releases it.
	self, _, _ := n.sources.self.Get(node.Name)
	if self.UID != "" {
		n.flannel = self.Flannel
	}
	if err := n.updateHost(self, kind == resyncPass); err != nil {
		return c, node, err
	}
	if n.host.NIC == "" && node.MTU == 0 { // while the interface is missing, the link stays as it was published
		published, _, _ := n.sources.endpoints.Get(node.Name)
		node.MTU = published.MTU
	}
	node.UID, node.Labels = self.UID, self.Labels
	node.Host = n.host
	node.Inherited = n.flannel.Inherited()
	return c, node, nil
}

// removeNetwork undoes build: first the kernel, then the endpoint, last the addresses.
func (n *Network) removeNetwork(ctx context.Context) error {
	if err := n.openKernel(); err != nil {
		return err
	}
	n.sources.stopTracking()
	n.reconciler = tunnel.Reconciler{Kernel: n.kernel} // it reads the kernel, to find everything that is left
	began := time.Now()
	outcome := n.reconciler.Update(tunnel.State{})
	n.noteWrites(ctx, outcome, time.Since(began))
	if err := errors.Join(outcome.Failed...); err != nil {
		return err
	}
	if err := n.publisher.withdraw(ctx); err != nil {
		return err
	}
	if err := n.addresses.releaseAll(ctx); err != nil {
		return err
	}
	n.mode = removed
	n.host = tunnel.HostFacts{}
	n.underlay = underlay{}
	n.history = tunnel.History{}
	return nil
}

func (n *Network) openKernel() (err error) {
	if n.kernel == nil {
		n.kernel, err = kernel.Open(n.agent.Settings.SysctlDir)
		n.reconciler.Kernel = n.kernel
	}
	return err
}

// noteWrites logs and counts the changes of the kernel, and notes what they have made outdated. After a write of a
// table's rules or a repair, recoverFlows has to look for flows without NAT.
func (n *Network) noteWrites(ctx context.Context, o tunnel.Outcome, took time.Duration) {
	n.agent.Metrics.Synced(o, took)
	for _, c := range o.Written {
		n.agent.Log.DebugContext(ctx, "written to the kernel", "change", c)
		switch o := c.Object().(type) {
		case tunnel.Sysctl:
			n.agent.Log.InfoContext(ctx, "changed a sysctl", "name", "net/"+o.Path, "value", o.Value)
		case tunnel.Table:
			_, _, keepsRules := c.SenderChanges()
			n.flowsChecked = n.flowsChecked && keepsRules
		case tunnel.Link:
			n.sessionsRead = false
		case tunnel.Peer:
			n.sessionsRead = n.sessionsRead && c.New != nil
		}
		if e, hasEvent := kernel.DeletionOf(c.Object()); hasEvent && c.New == nil {
			n.ownDeletions[e] = true
		} else {
			delete(n.ownDeletions, e)
		}
	}
	if len(o.Repaired) > 0 {
		n.flowsChecked = false
		n.agent.Log.WarnContext(ctx, "another program had changed the node's network; the agent has repaired it", "changes", len(o.Repaired), "first", o.Repaired[0].String())
	}
}
