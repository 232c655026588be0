// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/ctl/agents"
	"github.com/allod/allod/agent/ctl/owners"
	"github.com/allod/allod/agent/health/nodecheck"
	"github.com/allod/allod/agent/installation/preflight"
	"github.com/allod/allod/agent/kube/nodepod"
	"github.com/allod/allod/agent/kube/trust"
	"github.com/allod/allod/internal/kubeobjects"
	"github.com/allod/allod/ipam/pool"
)

// inventory keeps what the rules need of the Nodes and pods, while they are listed. It may see an object twice.
type inventory struct {
	pools []pool.Pool

	nodes              map[string]nodeFacts
	tellingNodes       map[string]corev1.Node // the first one, those of the control plane and one of Talos; they tell the distribution
	agents, collectors map[podName]agents.Agent
	proxies, multus    map[string]agents.Agent // by node
	tellingPods        map[string]corev1.Pod   // one of kube-proxy, and those of the controller manager; they tell the settings
	enforcerSince      map[string]time.Time
	pending            map[podName]pendingPod
	foreign            map[podName]foreignPod
	running            []runningPod
	launchers          map[podName]launcher
	machines           map[podName]machine
	announcers         map[string]bool
	hasCalico          bool
}

// podName is the namespace and the name of a pod, with a slash between them.
type podName string

func newInventory(pools []pool.Pool) *inventory {
	return &inventory{
		pools: pools, nodes: map[string]nodeFacts{}, tellingNodes: map[string]corev1.Node{}, tellingPods: map[string]corev1.Pod{},
		agents: map[podName]agents.Agent{}, collectors: map[podName]agents.Agent{}, proxies: map[string]agents.Agent{}, enforcerSince: map[string]time.Time{},
		pending: map[podName]pendingPod{}, foreign: map[podName]foreignPod{}, launchers: map[podName]launcher{}, announcers: map[string]bool{},
		multus: map[string]agents.Agent{}, machines: map[podName]machine{},
	}
}

func (in *inventory) visit(o metav1.Object) {
	switch o := o.(type) {
	case *corev1.Node:
		in.addNode(o)
	case *corev1.Pod:
		in.addPod(o)
	}
}

func (in *inventory) addNode(whole *corev1.Node) {
	if cmp.Or(whole.Labels[corev1.LabelOSStable], "linux") != "linux" {
		return
	}
	in.nodes[whole.Name] = describeNode(whole)
	if _, isControlPlane := whole.Labels["node-role.kubernetes.io/control-plane"]; isControlPlane || len(in.tellingNodes) == 0 {
		in.tellingNodes[whole.Name] = *whole
	} else if preflight.IsTalos(*whole) {
		in.tellingNodes[""] = *whole
	}
}

// removalTaints are the taints with which the Cluster Autoscaler and Karpenter drain a node, and the one with which an
// operator says that its machine is off.
var removalTaints = []string{"ToBeDeletedByClusterAutoscaler", "karpenter.sh/disrupted", corev1.TaintNodeOutOfService}

func describeNode(whole *corev1.Node) nodeFacts {
	n := nodeFacts{name: whole.Name, labels: whole.Labels, taints: whole.Spec.Taints, created: whole.CreationTimestamp.Time}
	if n.labels == nil { // to package pool, nil labels are unknown ones
		n.labels = map[string]string{}
	}
	n.isDrained = whole.Spec.Unschedulable || whole.DeletionTimestamp != nil ||
		slices.ContainsFunc(whole.Spec.Taints, func(t corev1.Taint) bool { return slices.Contains(removalTaints, t.Key) })
	n.isOutOfService = slices.ContainsFunc(whole.Spec.Taints, func(t corev1.Taint) bool { return t.Key == corev1.TaintNodeOutOfService })
	for _, a := range whole.Status.Addresses {
		if addr, err := netip.ParseAddr(a.Address); err == nil {
			n.addrs = append(n.addrs, addr)
			if a.Type == corev1.NodeInternalIP {
				n.internal = cmp.Or(n.internal, addr)
			}
		}
	}
	if c := kubeobjects.FindReadyCondition(whole); c.Status != "" { // A node whose kubelet has yet to report is not down.
		state := kubeobjects.ReadNodeState(whole)
		n.isReady, n.isDown, n.readySince = state == kubeobjects.NodeReady, !state.IsReporting(), c.LastTransitionTime.Time
		if !n.isReady {
			n.whyUnready = cmp.Or(c.Message, "its condition Ready is "+string(c.Status))
		}
	}
	return n
}

func (in *inventory) addPod(pod *corev1.Pod) {
	name := func() podName { return podName(pod.Namespace + "/" + pod.Name) }
	if nodecheck.IsKubeProxy(pod.Namespace, pod.Labels) {
		if !in.proxies[pod.Spec.NodeName].Running { // During an update a node can have two.
			in.proxies[pod.Spec.NodeName] = agents.Describe(pod)
		}
		in.tellingPods["proxy"] = *pod
	}
	if preflight.IsMultusPod(pod) {
		if other, hasOther := in.multus[pod.Spec.NodeName]; !hasOther || other.Running { // Some distributions run several. A stopped one counts.
			in.multus[pod.Spec.NodeName] = agents.Describe(pod)
		}
	}
	in.hasCalico = in.hasCalico || preflight.IsCalicoPod(pod)
	if preflight.IsControllerManager(pod) {
		in.tellingPods[string(name())] = *pod
	}
	if announcer := findAnnouncer(pod); announcer != "" {
		in.announcers[announcer] = true
	}
	switch trust.ComponentOf(pod.Labels, pod.Spec.HostNetwork) {
	case nodepod.OfAgent:
		if pod.Spec.NodeName != "" {
			in.agents[name()] = agents.Describe(pod)
		}
	case nodepod.OfCollector:
		in.collectors[name()] = agents.Describe(pod)
	case nodepod.OfEnforcer:
		in.enforcerSince[pod.Spec.NodeName] = pod.CreationTimestamp.Time
	}
	running, matters := describeRunning(pod, in.pools)
	if matters {
		in.running = append(in.running, running)
	}
	if m, isMachine := describeMachine(pod, running.networks); isMachine {
		in.machines[name()] = m
	}
	if l, isLauncher := describeLauncher(pod); isLauncher {
		in.launchers[name()] = l
	}
	switch {
	case pod.Status.Phase == corev1.PodRunning && hasForeignIP(pod, in.pools):
		in.foreign[name()] = foreignPod{pod.Namespace, pod.Name, pod.Spec.NodeName, pod.Status.PodIP}
	case LacksSandbox(pod):
		in.pending[name()] = pendingPod{
			namespace: pod.Namespace, name: pod.Name, node: pod.Spec.NodeName, since: owners.ScheduledAt(pod),
			uid: cmp.Or(kubeobjects.StaticPodUID(pod.Annotations), string(pod.UID)), objectUID: string(pod.UID), networks: listNetworks(pod),
		}
	}
}

// LacksSandbox reports whether a scheduled pod has yet to get its IP.
func LacksSandbox(pod *corev1.Pod) bool {
	isStarting := pod.Status.Phase == corev1.PodPending && pod.Spec.NodeName != "" && pod.DeletionTimestamp == nil
	return isStarting && !pod.Spec.HostNetwork && pod.Status.PodIP == "" && !kubeobjects.HasSandbox(pod)
}

// takeInventory sets the facts about Nodes and pods, or the errors of their lists.
func (f *HealthFacts) takeInventory(in *inventory, errNodes, errPods error) {
	if f.nodes.err = errNodes; errNodes == nil {
		f.nodes.value = sortedValues(in.nodes)
	}
	f.agents.err, f.collectorPods.err = errPods, errPods
	if errPods != nil && f.onlyNamespace == "" {
		f.pods.err = errPods
		return
	}
	f.foreignPods, f.pods.value, f.runningPods, f.launchers = sortedValues(in.foreign), sortedValues(in.pending), in.running, in.launchers
	slices.SortStableFunc(f.pods.value, func(a, b pendingPod) int { return a.since.Compare(b.since) })
	if errPods != nil {
		if errNodes != nil {
			for _, name := range slices.Sorted(maps.Keys(f.reports.value)) {
				f.nodes.value = append(f.nodes.value, nodeFacts{name: name})
			}
		}
		return
	}
	f.agents = sourceOf(agents.Choose(sortedValues(in.agents)))
	f.collectorPods.value, f.multusPods = sortedValues(in.collectors), in.multus
	f.cluster = preflight.ClusterFacts{Nodes: sortedValues(in.tellingNodes), Pods: sortedValues(in.tellingPods)}
	f.proxyPods, f.enforcerSince, f.announcers = in.proxies, in.enforcerSince, slices.Sorted(maps.Keys(in.announcers))
}

// sortedValues returns the values of a map in the order of their keys.
func sortedValues[K cmp.Ordered, V any](m map[K]V) (values []V) {
	for _, key := range slices.Sorted(maps.Keys(m)) {
		values = append(values, m[key])
	}
	return values
}
