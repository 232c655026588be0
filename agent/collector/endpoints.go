// SPDX-License-Identifier: Apache-2.0

package collector

import (
	"context"
	"errors"
	"net/netip"
	"time"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/ownerlookup"
	"github.com/allod/allod/tunnel"
)

// endpointTable reads and writes TunnelEndpoints. kube.Endpoints implements it.
type endpointTable interface {
	All() []tunnel.Endpoint
	SetNotReady(ctx context.Context, node string, notReady bool) error
	DeleteOrphan(ctx context.Context, seen tunnel.Endpoint) error
}

// endpointJanitor keeps the endpoints of dead nodes from harming other nodes. It deletes the endpoints of
// deleted Nodes, and tells the agents which of two endpoints with one address belongs to a Ready Node.
// It also clears the condition NetworkUnavailable of a Node whose endpoint shows a working network.
type endpointJanitor struct {
	task
	endpoints endpointTable
	nodes     func() []ownerlookup.NodeSummary
	liveNode  func(ctx context.Context, name string) (owner.Presence, error)
	failed    func(ctx context.Context, op string, err error)

	markAvailable func(context.Context, ownerlookup.NodeSummary) error

	orphaned map[string]time.Time // when each endpoint was first seen without its Node
}

const (
	janitorPause = time.Second
	// orphanGrace lets a Node be registered again without an interruption for its pods.
	orphanGrace = 10 * time.Second
)

// reconcile checks all endpoints once, and reports whether nothing is left to retry. It must not be called
// before nodes and endpoints have been listed.
func (j *endpointJanitor) reconcile(ctx context.Context) (done bool) {
	endpoints := j.endpoints.All()
	nodes := map[string]ownerlookup.NodeSummary{}
	for _, n := range j.nodes() {
		nodes[n.Name] = n
	}
	err := errors.Join(j.markNotReady(ctx, endpoints, nodes), j.deleteOrphans(ctx, endpoints, nodes))
	if err != nil {
		j.failed(ctx, opEndpoints, err)
	}
	errConditions := j.clearStaleConditions(ctx, endpoints, nodes)
	if errConditions != nil {
		j.failed(ctx, opNodes, errConditions)
	}
	if err != nil || errConditions != nil {
		return false
	}
	return len(j.orphaned) == 0
}

// markNotReady sets NotReady on each endpoint that shares its underlay address with another and has no
// Ready Node, and clears it on the rest. Only shared addresses matter, and every node receives each write.
func (j *endpointJanitor) markNotReady(ctx context.Context, endpoints []tunnel.Endpoint, nodes map[string]ownerlookup.NodeSummary) (err error) {
	endpointsAt := map[netip.Addr]int{}
	for _, e := range endpoints {
		endpointsAt[e.Underlay.First()]++
	}
	for _, e := range endpoints {
		underlay, n := e.Underlay.First(), nodes[e.Node]
		isShared := underlay.IsValid() && endpointsAt[underlay] > 1
		isReady := n.Is == owner.Present && n.UID == e.NodeUID
		if notReady := isShared && !isReady; notReady != e.NotReady {
			err = errors.Join(err, j.endpoints.SetNotReady(ctx, e.Node, notReady))
		}
	}
	return err
}

// deleteOrphans deletes the endpoints whose Node has been missing for orphanGrace. It does not rely on
// the ownerReference, which a restored endpoint may lack.
func (j *endpointJanitor) deleteOrphans(ctx context.Context, endpoints []tunnel.Endpoint, nodes map[string]ownerlookup.NodeSummary) (err error) {
	before := j.orphaned
	j.orphaned = map[string]time.Time{}
	for _, e := range endpoints {
		if _, exists := nodes[e.Node]; exists {
			continue
		}
		since, known := before[e.Node]
		if !known {
			since = time.Now()
		}
		j.orphaned[e.Node] = since
		if time.Since(since) >= orphanGrace {
			err = errors.Join(err, j.deleteOrphan(ctx, e))
		}
	}
	return err
}

// deleteOrphan deletes e if the API server confirms that its Node is gone. The cache is not enough,
// because the watch of nodes may be broken.
func (j *endpointJanitor) deleteOrphan(ctx context.Context, e tunnel.Endpoint) error {
	node, err := j.liveNode(ctx, e.Node)
	if err != nil || node != owner.Absent {
		return err
	}
	return j.endpoints.DeleteOrphan(ctx, e)
}
