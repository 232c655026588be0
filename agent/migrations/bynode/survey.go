// SPDX-License-Identifier: Apache-2.0

package bynode

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/nodepod"
	"github.com/allod/allod/agent/kube/trust"
	"github.com/allod/allod/agent/migrations"
	"github.com/allod/allod/agent/migrations/hostlocal"
	"github.com/allod/allod/agent/migrations/onnode"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/pool"
)

// maxParallelLooks limits the nodes that are looked at in the same moment.
const maxParallelLooks = 16

// survey has everything that a plan is made from.
type survey struct {
	record         migration.Record
	stored         snapshot.Snapshot
	flannel        *daemonSet            // nil: the source is host-local, or Flannel was not found
	nodes          []*inspectedNode      // by name
	leftoverPods   []corev1.Pod          // ended pods of earlier commands
	hasSharedPools bool                  // see [survey.canSharePools]
	obstacles      []migrations.Obstacle // reasons why no node was looked at
}

// inspectedNode is a node with the result of a look at it. Without a look its State is Unknown.
type inspectedNode struct {
	name string
	kube.OwnNode
	podCIDRs []string
	ready    bool
	// unavailableReason is the reason of the condition NetworkUnavailable, if that is true.
	unavailableReason string
	agent             *corev1.Pod
	lookalike         string           // a pod that looks like the agent, but is not of Allod's DaemonSet
	chosen            bool             // the command is for this node
	joinedLate        bool             // it has joined after the finish began, so Flannel never ran on it
	formerBlocks      []snapshot.Block // unused blocks of a range that it had before
	onnode.Report
}

func (n *inspectedNode) addObstacle(action, format string, args ...any) {
	n.Obstacles = append(n.Obstacles, migrations.Obstacle{Object: "node " + n.name, What: fmt.Sprintf(format, args...), Action: action})
}

func (n *inspectedNode) subnets() (subnets []netip.Prefix) {
	for _, r := range n.Ranges {
		subnets = append(subnets, r.Subnet)
	}
	return subnets
}

func (n *inspectedNode) asHost() pool.Node { return pool.Node{Name: n.name, Labels: n.Labels} }

func (n *inspectedNode) statusPart() migrations.Part {
	if n.joinedLate && !n.Native {
		return migrations.Part{Name: n.name, State: migrations.Unknown, Detail: lacksNetwork}
	}
	var details []string
	for _, o := range n.Obstacles {
		details = append(details, o.What)
	}
	if n.State != migrations.Finished && n.Flannel.Stage != "" {
		details = append(details, "flanneld is "+string(n.Flannel.Stage))
	}
	if n.Omitted > 0 {
		details = append(details, fmt.Sprintf("%d more differences", n.Omitted))
	}
	return migrations.Part{Name: n.name, State: n.State, Ranges: n.subnets(), InUse: n.InUse, Booked: n.Booked, Detail: strings.Join(details, "; ")}
}

// hasFinishBegun reports whether the finish has begun. The labels of a move from Flannel outlive its record.
func (s *survey) hasFinishBegun() bool {
	return s.record.Direction == migration.Finish || slices.ContainsFunc(s.nodes, func(n *inspectedNode) bool { return n.Flannel.Stage != "" })
}

// isOver reports whether an earlier move is finished, so that a command in direction d has nothing to do.
func (s *survey) isOver(d migration.Direction) bool {
	if s.record.Direction != "" { // a move is under way
		return false
	}
	// Without a record, only the labels of the nodes show that --finish has run. While Flannel's DaemonSet
	// exists, another --finish goes by the states of the nodes instead.
	if s.hasFinishBegun() && (d != migration.Finish || s.flannel == nil) {
		return true
	}
	hasUnfinishedNode := slices.ContainsFunc(s.nodes, func(n *inspectedNode) bool { return n.State != migrations.Finished })
	return s.obstacles == nil && s.nodes != nil && !hasUnfinishedNode
}

// takeSurvey reads the store and the cluster, and looks at the nodes that matter for a request.
func (m *Migrator) takeSurvey(ctx context.Context, r migrations.Request) (s *survey, err error) {
	s = &survey{}
	if m.cluster == nil {
		s.nodes = []*inspectedNode{{name: m.hostName}}
	} else if err := m.cluster.readInto(ctx, m.source, s); err != nil {
		return nil, err
	}
	if s.stored, err = m.store.Snapshot(ctx); err != nil {
		return nil, err
	}
	for _, name := range r.Nodes {
		if !slices.ContainsFunc(s.nodes, func(n *inspectedNode) bool { return n.name == name }) {
			return nil, fmt.Errorf("--node: there is no node %q", name)
		}
	}
	for _, n := range s.nodes {
		n.State = migrations.Unknown
		n.chosen = r.Nodes == nil || slices.Contains(r.Nodes, n.name)
		if m.cluster != nil {
			s.checkNodeObject(n)
		}
	}
	if s.obstacles != nil {
		return s, nil
	}
	s.hasSharedPools = s.canSharePools()
	err = m.inspectNodes(ctx, s, s.nodesToInspect(r))
	for _, n := range s.nodesWhere(func(n *inspectedNode) bool { return n.joinedLate }) {
		n.Report = onnode.Report{State: migrations.Finished, Settled: true, Native: n.Native} // nothing of it is in the way
	}
	if s.flannel != nil {
		s.findFormerRanges(m.Program)
	}
	return s, err
}

// lacksNetwork is what status and the finish say of a late node that Allod does not serve.
const lacksNetwork = "it has joined after the finish began, and is not known to have a network; " +
	"after the finish remove ALLOD_CONFLIST from the ConfigMap, and restart its agent"

// checkNodeObject notes the ranges and obstacles that the API server shows.
func (s *survey) checkNodeObject(n *inspectedNode) {
	switch {
	case n.agent == nil && n.lookalike != "":
		n.addObstacle("install Allod with its chart or manifests (docs/migrate.md), and delete the pod if it stays",
			"pod %s has the labels of the node agent, but belongs to no DaemonSet of Allod whose service account may %s", n.lookalike, trust.WriteBlocks)
	case n.agent == nil:
		n.addObstacle("install Allod (docs/migrate.md), and wait until its pods run", "no pod of the node agent runs on it")
	case nodepod.IsWithoutPodNetwork(n.agent.Spec):
		n.addObstacle("upgrade the Helm release with agent.settings.ALLOD_CONFLIST=none and without podNetwork=false, or remove the component no-pod-network",
			"its agent is installed only for secondary networks")
	case !n.ready:
		n.addObstacle("bring the node back, or delete its Node if the machine is gone for good; --node serves the other nodes", "it is not Ready")
	}
	if s.flannel == nil {
		return
	}
	subnets, err := s.flannel.Subnets(n.podCIDRs)
	for _, subnet := range subnets {
		n.Ranges = append(n.Ranges, hostlocal.RangeOf(subnet))
	}
	switch {
	case n.Flannel.Backend == "" && s.hasFinishBegun():
		n.joinedLate = true
	case err != nil:
		n.addObstacle("start kube-controller-manager with --allocate-node-cidrs and Flannel's network as --cluster-cidr, and register the node again", "%v", err)
	case n.Flannel.Backend != s.flannel.Backend:
		n.addObstacle("look at Flannel's pod on the node, or restart it", "its annotations name the backend %q, and Flannel's configuration has %q", n.Flannel.Backend, s.flannel.Backend)
	}
}

// nodesToInspect returns the nodes that the command works on: the chosen ones, or all for the finish of a move
// from Flannel. Nodes that have an obstacle already are left out.
func (s *survey) nodesToInspect(r migrations.Request) []*inspectedNode {
	needsAll := s.flannel != nil && r.Direction == migration.Finish
	return s.nodesWhere(func(n *inspectedNode) bool { return n.Obstacles == nil && (n.chosen || needsAll) })
}

// inspectNodes fills in the reports of nodes. A node that fails gets an obstacle. Only an error of the API server
// ends the look.
func (m *Migrator) inspectNodes(ctx context.Context, s *survey, nodes []*inspectedNode) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(maxParallelLooks)
	var mu sync.Mutex
	done := 0
	for _, n := range nodes {
		t := s.lookTask(n, m.Network)
		g.Go(func() error {
			r, err := m.runTask(ctx, n, t)
			failure, failed := errors.AsType[*nodepod.Error](err)
			switch {
			case failed:
				n.addObstacle(cmp.Or(failure.Action, "remove the cause on the node, and repeat the command"), "%s", failure.What)
			case err != nil:
				return err
			default:
				if r.Ranges == nil {
					r.Ranges = n.Ranges
				}
				n.Report = r
			}
			mu.Lock()
			defer mu.Unlock()
			done++
			m.Count("looking at nodes: %d of %d", done, len(nodes))
			return nil
		})
	}
	return g.Wait()
}

// lookTask returns the task that looks at a node.
func (s *survey) lookTask(n *inspectedNode, network string) onnode.Task {
	t := onnode.Task{Action: onnode.Look, Network: network}
	if s.flannel != nil {
		t.Flannel = &onnode.Flannel{Config: s.flannel.Config, Subnets: n.subnets(), Shared: s.hasSharedPools}
	}
	return t
}
