// SPDX-License-Identifier: Apache-2.0

package status

import (
	"net/netip"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/allod/allod/agent/ctl/agents"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/owners"
	"github.com/allod/allod/agent/ctl/tunnels"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/agent/internal/preflight"
	"github.com/allod/allod/cni/direct/journal"
	"github.com/allod/allod/gc/snapshot"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// source is a fact, or the reason why it could not be read.
type source[T any] struct {
	value T
	err   error
}

func sourceOf[T any](value T, err error) source[T] { return source[T]{value, err} }

// facts are the input of judge.
type facts struct {
	program    string // as the user has typed it
	storeName  string
	now        time.Time
	isEmbedded bool
	// unreachable is the reason why the store did not answer at all. No other fact is read then.
	unreachable error
	snapshot    source[snapshot.Snapshot]
	audit       source[view.Report]

	// Only an embedded store has these facts.
	queue   source[Queue]
	journal source[journal.Health]

	// Only a cluster has these facts.
	nodes         source[[]node] // the Linux nodes, by name
	agents        source[map[string]agents.Agent]
	reports       source[map[string]*v1alpha1.NodeReport]
	collector     owners.Collector
	collectorPods source[[]corev1.Pod]
	tunnels       source[tunnels.List]
	pods          source[[]pendingPod]
	foreignPods   source[[]foreignPod]
	services      source[[]*owners.Service]
	kubeProxy     source[preflight.Facts]
	enforcerPods  []corev1.Pod
	hasPolicies   source[bool] // a NetworkPolicy exists
	// The last two are read only while an agent is down. They add evidence, and are empty if they cannot be read.
	agentStops  map[string]time.Time // by the UID of the agent's pod
	blockClaims map[netip.Prefix]time.Time
}

// node has the fields of a Node that status needs.
type node struct {
	name       string
	labels     map[string]string
	addrs      []netip.Addr
	isDown     bool      // the kubelet has stopped reporting
	isReady    bool      // a node whose kubelet runs is not Ready, for example, while it has no pod network
	readySince time.Time // when the condition Ready last changed
	whyUnready string
}

// pendingPod is a scheduled pod that has no IP and no sandbox.
type pendingPod struct {
	namespace, name, uid, node string
	since                      time.Time
	event                      string // the last one about its sandbox, or ""
	eventAt                    time.Time
	hasOtherCause              bool // an Event shows that it waits for an image, a volume or a device
}

// currentReport returns the report of a node, or nil if it has none that can be trusted.
func (f facts) currentReport(n node) *v1alpha1.NodeReport {
	report := f.reports.value[n.name]
	if n.isDown || !f.agents.value[n.name].Wrote(report) {
		return nil
	}
	return report
}

// judge returns the report on the facts.
func judge(f facts) Report {
	r := newReport(f.storeName, output.Time(f.now), judgeParts(f))
	// Agents and check quote commands as "allod-agent VERB". They must have the right name before lines are wrapped.
	rename := strings.NewReplacer(`"allod-agent `, `"`+f.program+" ")
	for i := range r.Findings {
		found := &r.Findings[i]
		found.Cause, found.Next = rename.Replace(found.Cause), rename.Replace(found.Next)
	}
	return r
}

// judgeParts returns the parts in the order from causes to effects.
func judgeParts(f facts) []Part {
	if f.unreachable != nil {
		return []Part{judgeUnreachableStore(f)}
	}
	if f.isEmbedded {
		return []Part{judgeEmbeddedStore(f), judgePools(f), judgeRecords(f), judgeQueue(f), judgeADDs(f), judgeJournal(f)}
	}
	agentPart, collectorPart, poolPart := judgeAgents(f), judgeCollector(f), judgePools(f)
	podPart := judgePods(f, agentPart, collectorPart, poolPart)
	parts := []Part{agentPart, collectorPart, poolPart, judgeNetwork(f), podPart, judgeServices(f), judgeRecords(f), judgeKubeProxy(f)}
	return append(parts, judgePolicies(f)...)
}
