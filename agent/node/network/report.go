// SPDX-License-Identifier: Apache-2.0

package network

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/allod/allod/agent/health/probe"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/tunnel"
)

// report is the result of a pass. It does not change after storeReport.
type report struct {
	plan             *tunnel.Desired  // the last one that was carried out; nil: the node has no network
	host             tunnel.HostFacts // for which it was made
	topology         probe.Topology   // the part of its input that the probes need
	unsettled        bool             // see tunnel.History.Record, tunnel.Arrivals.Due and tunnel.Departures.Update
	err              error            // why the pass has to be repeated
	published        bool             // the plan's endpoint is stored
	hasMigration     bool             // a migration from Flannel has labelled the Node
	usesFlannel      bool             // Flannel routes the node's pods
	awaitsComparison bool             // err is that of Agent.WaitCompared
	outdated         chan struct{}    // closed when the next pass has ended
}

// withError returns the report of a pass that ended with err before it had a plan.
func (r *report) withError(err error) *report {
	return &report{plan: r.plan, topology: r.topology, host: r.host, published: r.published, hasMigration: r.hasMigration, usesFlannel: r.usesFlannel, err: err}
}

func (r *report) problems() []tunnel.Problem {
	if r.plan == nil {
		return nil
	}
	return r.plan.Endpoint.Problems
}

// storeReport makes r the last report, and logs the news in it.
func (n *Network) storeReport(ctx context.Context, r *report) {
	r.outdated = make(chan struct{})
	before := n.last.Swap(r)
	close(before.outdated)
	if r.plan == nil && r.awaitsComparison {
		return // the node may need no network, and the agent itself reports why it is not ready
	}
	n.agent.Metrics.Passed(r.plan, r.err)
	log := n.agent.Log
	if r.err != nil && (before.err == nil || before.err.Error() != r.err.Error()) {
		log.WarnContext(ctx, "the node's network is not up to date; the agent tries again", "err", r.err)
	}
	for _, p := range r.problems() {
		if !slices.Contains(before.problems(), p) {
			log.WarnContext(ctx, "the node's network has a problem", "err", p.String())
		}
	}
	if len(r.problems()) == 0 && len(before.problems()) > 0 {
		log.InfoContext(ctx, "the node's network has no problem any more")
	}
}

// Topology returns the objects of the nodes to probe, as of the last plan.
func (n *Network) Topology() probe.Topology { return n.last.Load().topology }

// IsSoleRouter reports whether the agent routes the node's pods, and no migration from Flannel has a part in that.
func (n *Network) IsSoleRouter() bool {
	r := n.last.Load()
	return r.plan != nil && !r.hasMigration
}

// Check returns the faults that the last pass has met.
func (n *Network) Check(context.Context) error {
	r := n.last.Load()
	errs := []error{r.err}
	for _, p := range r.problems() {
		if p.IsFault() {
			errs = append(errs, errors.New(p.String()))
		}
	}
	return errors.Join(errs...)
}

// CheckLastPass returns the error of the last pass, such as lost records that keep the node from changing its
// routes. Unlike Check, it leaves out the problems that the TunnelEndpoint shows.
func (n *Network) CheckLastPass(context.Context) error { return n.last.Load().err }

// awaitTimeout limits Await. An ADD has this time left of its ten seconds.
const awaitTimeout = 2 * time.Second

// Await waits until the node's network serves new addresses of a pod: the rules for a new pool
// exist, a borrowed address is published, and the target of a migration has its detour. For other
// addresses it returns at once. It also returns after awaitTimeout, because the addresses are valid
// and a later pass catches up. Only a sticky address without its route is an error then: its
// clients are waiting, and would send to the earlier node (case K16).
func (n *Network) Await(ctx context.Context, addrs []agentapi.Address) error {
	ctx, cancel := n.agent.WithTimeout(ctx, awaitTimeout)
	defer cancel()
	for {
		r := n.last.Load()
		if n.isServing(ctx, r, addrs) {
			return nil
		}
		select {
		case <-r.outdated:
		case <-ctx.Done():
			if i := slices.IndexFunc(addrs, func(a agentapi.Address) bool { return n.lacksRoute(r, a) }); i >= 0 {
				return errors.Join(fmt.Errorf("the route to %s is not in this node's TunnelEndpoint yet; the runtime tries again", addrs[i].Addr), r.err)
			}
			return nil
		}
	}
}

// lacksRoute reports whether a is a sticky address, and other nodes do not know yet that it is on this node. The
// route of an earlier sandbox does not count, because the next pass may be about to withdraw it.
func (n *Network) lacksRoute(r *report, a agentapi.Address) bool {
	h, isHeld := findAllocation(n.agent.Cache, n.agent.Node, a.Addr)
	if !isHeld || !h.Type.PassesToNextPod() {
		return false
	}
	return r.plan == nil || !r.plan.Leads(h, r.published)
}

// isServing reports whether an ADD of addrs has nothing to wait for after the pass of r.
func (n *Network) isServing(ctx context.Context, r *report, addrs []agentapi.Address) bool {
	if r.plan == nil {
		config, _ := n.sources.readConfig(ctx) // without an answer there is nothing to wait for
		return r.usesFlannel || config.NodeNetwork != datastore.NetworkEnabled
	}
	for _, a := range addrs {
		if !r.plan.Covers(a.Addr, a.Block) || n.lacksRoute(r, a) {
			return false
		}
	}
	return true
}
