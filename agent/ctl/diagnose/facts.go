// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"net/netip"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/allod/allod/agent/ctl/agents"
	"github.com/allod/allod/agent/ctl/owners"
	"github.com/allod/allod/agent/ctl/tunnels"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/agent/health/catalog"
	"github.com/allod/allod/agent/health/nodecheck"
	"github.com/allod/allod/agent/health/webhooks"
	"github.com/allod/allod/agent/installation/preflight"
	"github.com/allod/allod/agent/kube/podnetwork"
	"github.com/allod/allod/cni/journal"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// source is a fact, or the reason why it could not be read.
type source[T any] struct {
	value T
	err   error
}

func sourceOf[T any](value T, err error) source[T] { return source[T]{value, err} }

// scope says how much of a cluster was read.
type scope uint8

const (
	everything scope = iota
	// allNodes has all nodes with their agents, but neither Services nor the audit, and only some pods and blocks.
	allNodes
	// oneNode is like allNodes for one node. Of the others it has only the reports with a path to that node.
	oneNode
)

// HealthFacts are the input of [Judge].
type HealthFacts struct {
	program problem.Program

	scope scope
	// onlyNamespace is set for a tenant, who can read the pods and Events of this namespace alone. The nodes are then those
	// that have a report, and have only their names if nodes.err is set.
	onlyNamespace string
	storeName     string
	now           time.Time
	isEmbedded    bool
	// unreachable is the reason why the store did not answer at all. No other fact is read then.
	unreachable error
	snapshot    source[snapshot.Snapshot]
	audit       source[view.Report]

	// Only an embedded store has these facts.
	queue   source[Queue]
	journal source[journal.Health]

	// Only a cluster has these facts.
	nodes         source[[]nodeFacts] // the Linux nodes, by name
	agents        source[map[string]agents.Agent]
	reports       source[map[string]*v1alpha1.NodeReport]
	networks      map[string]podnetwork.Network // by their configuration in the reports; Judge sets it
	collector     owners.Collector
	collectorPods source[[]agents.Agent]
	tunnels       source[tunnels.List]
	hasNetwork    bool // the agents maintain tunnels and NAT
	pods          source[[]pendingPod]
	foreignPods   []foreignPod
	runningPods   []runningPod
	launchers     map[podName]launcher
	machines      source[[]machine]                     // only if the scope is everything
	instances     source[map[string]instance]           // by UID; see readVMs
	added         map[string][]string                   // see findAddedInterfaces; Judge sets it
	definitions   source[map[string]podnetwork.Network] // the NetworkAttachmentDefinitions, by NAMESPACE/NAME
	newerPools    []pool.Pool                           // created or edited since the snapshot; see readNewerPools
	misplaced     source[map[string][]string]           // the keys of Allod's annotations on each StatefulSet itself
	isMigrating   source[bool]
	services      source[[]*owners.Service]
	announcers    []string
	cluster       preflight.ClusterFacts // only some Nodes and pods
	kubeProxy     source[proxySettings]
	proxyPods     map[string]agents.Agent // by node
	multusPods    map[string]agents.Agent // by node
	calicoCIDRs   source[[]netip.Prefix]  // empty unless Calico runs
	enforcerSince map[string]time.Time    // when the enforcer's pod of each node was created
	webhooks      source[[]webhooks.Webhook]
	hasPolicies   source[bool] // a NetworkPolicy exists

	// These are read only if a Service selects a launcher.
	endpointsPolicy policyState
	vmServices      source[[]vmService] // empty if that policy is known to run

	// These are read only while something is amiss. They add evidence, and are empty if they cannot be read.
	agentStops   map[string]time.Time // by the UID of the agent's pod
	nodeRemovals map[string]time.Time
	complaints   map[string]complaint // by node
}

// nodeFacts has the fields of a Node that the rules need.
type nodeFacts struct {
	name           string
	labels         map[string]string
	taints         []corev1.Taint
	addrs          []netip.Addr
	internal       netip.Addr // its first InternalIP
	created        time.Time
	isDown         bool      // the kubelet has stopped reporting
	isReady        bool      // a node whose kubelet runs is not Ready, for example, while it has no pod network
	readySince     time.Time // when the condition Ready last changed
	whyUnready     string    // "" if the node is Ready, or has no such condition
	isOutOfService bool
	isDrained      bool // it is cordoned, or an autoscaler is about to remove it
}

// findNode returns false for a node that does not exist, or was not read.
func (f HealthFacts) findNode(name string) (n nodeFacts, ok bool) {
	i, ok := slices.BinarySearchFunc(f.nodes.value, name, func(n nodeFacts, name string) int { return strings.Compare(n.name, name) })
	if !ok {
		return nodeFacts{name: name}, false
	}
	return f.nodes.value[i], true
}

// isGone reports whether a node is known not to exist.
func (f HealthFacts) isGone(name string) bool {
	_, exists := f.findNode(name)
	return !exists && f.nodes.err == nil && f.scope != oneNode
}

// currentReport returns the report of a node, or nil if it has none that can be trusted. A tenant cannot see the
// agents, and gets the last report.
func (f HealthFacts) currentReport(n nodeFacts) *v1alpha1.NodeReport {
	report := f.reports.value[n.name]
	if n.isDown || (f.onlyNamespace == "" && !f.agents.value[n.name].Wrote(report)) {
		return nil
	}
	return report
}

// isBeside reports whether another CNI plugin is the pod network of a node. An outdated report still tells that.
func (f HealthFacts) isBeside(nodeName string) bool {
	if report := f.reports.value[nodeName]; report != nil {
		return nodecheck.IsBeside(report)
	}
	return f.IsBeside()
}

// IsBeside reports whether that is so on all nodes that have a pod network.
func (f HealthFacts) IsBeside() (hasAny bool) {
	for _, report := range f.reports.value {
		if nodecheck.IsBeside(report) {
			hasAny = true
		} else if report.Status.CNI.Config != "" {
			return false
		}
	}
	return hasAny
}

// applies reports whether Allod is to judge a cause on a node.
func (f HealthFacts) applies(code string, n nodeFacts) bool {
	return catalog.Find(code).AppliesTo != catalog.PodNetwork || !f.isBeside(n.name)
}

// Judge returns the report on the facts. Its sentences advise the commands of program.
func Judge(f HealthFacts, program problem.Program) Report {
	f.program = program
	f.networks, f.added = f.parseNetworks(), f.findAddedInterfaces()
	return newReport(f.storeName, f.now, judgeParts(f))
}

// judgeParts returns the parts in the order in which status shows them.
func judgeParts(f HealthFacts) []Part {
	switch {
	case f.unreachable != nil:
		return []Part{judgeUnreachableStore(f)}
	case f.isEmbedded:
		return []Part{judgeEmbeddedStore(f), judgePools(f, nil), judgeRecords(f, nil), judgeQueue(f), judgeADDs(f), judgeJournal(f)}
	case apierrors.IsNotFound(f.snapshot.err) && len(f.agents.value)+len(f.collectorPods.value) == 0:
		return []Part{judgeMissingInstallation()}
	}
	// The rules run from causes to effects, and each sees the findings of those before it.
	network, proxy := Part{Name: Network, State: Unused}, Part{Name: KubeProxy, State: Unused}
	hooks := Part{Name: Webhooks, Summary: "see below"}
	f.addWebhooks(&hooks)
	earlier := causes{&hooks, &network, &proxy}
	f.addMachineChecks(&network, nil)
	f.addStoppedProxies(&proxy)
	f.addMachineChecks(&proxy, earlier)
	agentPart, collectorPart := judgeAgents(f, earlier), judgeCollector(f)
	earlier = append(earlier, &agentPart, &collectorPart)
	poolPart := judgePools(f, earlier)
	earlier = append(earlier, &poolPart)
	f.completeNetwork(&network, earlier)
	podPart := judgePods(f, earlier)
	f.completeKubeProxy(&proxy)
	servicePart, recordPart := judgeServices(f, earlier), judgeRecords(f, earlier)
	parts := append([]Part{agentPart, collectorPart, poolPart, network, podPart, servicePart, recordPart, proxy}, judgePolicies(f)...)
	if len(hooks.findings) > 0 {
		return append(parts, hooks)
	}
	return parts
}
