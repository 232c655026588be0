// SPDX-License-Identifier: Apache-2.0

package status

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/tools/pager"

	"github.com/allod/allod/agent/ctl/agents"
	"github.com/allod/allod/agent/ctl/check"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/owners"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/ctl/tunnels"
	"github.com/allod/allod/agent/internal/apiclient"
	"github.com/allod/allod/agent/internal/preflight"
	"github.com/allod/allod/agent/internal/trust"
	"github.com/allod/allod/agent/nodepod"
	"github.com/allod/allod/cni/direct/journal"
	"github.com/allod/allod/internal/podstatus"
	"github.com/allod/allod/internal/staticpod"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// QueueReader is implemented by the embedded store, which has the DEL queue beside its file.
type QueueReader interface {
	ReadQueue() (Queue, error)
}

// JournalReader is implemented by the embedded store, which has the history journal beside its file.
type JournalReader interface {
	ReadJournalHealth(since time.Time) (journal.Health, error)
}

// reader gathers the facts of one store.
type reader struct {
	store    store.Store
	path     string // of an embedded store
	host     check.Host
	program  string
	progress *output.Progress
}

// read returns the facts. A source that fails leaves its error in them.
func (r reader) read(ctx context.Context) facts {
	defer r.progress.Clear()
	cluster, isCluster := r.store.Cluster()
	f := facts{program: r.program, storeName: r.store.String(), now: time.Now(), isEmbedded: !isCluster}
	s, err := store.ReadCompact(ctx, r.store, r.progress)
	isRefusal := store.IsForbidden(err) || apierrors.IsNotFound(err)
	if err != nil && !isRefusal {
		f.unreachable = err
		return f
	}
	f.snapshot, f.audit.err = sourceOf(s.AsOf(s.At), err), err
	if err == nil {
		auditor := check.Auditor{Store: r.store, Path: r.path, Host: r.host, Progress: r.progress, StartsNoPods: true}
		f.audit = sourceOf(auditor.Audit(ctx, s))
	}
	if embedded, ok := r.store.(QueueReader); ok {
		f.queue = sourceOf(embedded.ReadQueue())
	}
	if embedded, ok := r.store.(JournalReader); ok {
		f.journal = sourceOf(embedded.ReadJournalHealth(f.now.Add(-journalMemory)))
	}
	if isCluster {
		r.readCluster(ctx, cluster, &f)
		f.now = cluster.Records.Now()
	}
	return f
}

func (r reader) readCluster(ctx context.Context, c *store.Cluster, f *facts) {
	core, err := apiclient.Core(c.Config)
	if err != nil {
		f.unreachable = err
		return
	}
	var sample []corev1.Node
	f.nodes.value, sample, f.nodes.err = readNodes(ctx, core)
	f.agents = sourceOf(agents.List(ctx, c.Config))
	f.reports = sourceOf(agents.Reports(ctx, c))
	f.collector = owners.ReadCollector(ctx, c)
	f.collectorPods = sourceOf(readOwnPods(ctx, core, nodepod.OfCollector))
	f.enforcerPods, _ = readOwnPods(ctx, core, nodepod.OfEnforcer) // The part Collector reports the error.
	f.pods = sourceOf(readPendingPods(ctx, core))
	f.services = sourceOf(owners.ListServices(ctx, c, fields.Set{"spec.type": string(corev1.ServiceTypeLoadBalancer)}))
	f.kubeProxy = sourceOf(preflight.ReadKubeProxy(ctx, core, sample))
	f.hasPolicies = sourceOf(readHasPolicies(ctx, c.Config))
	if f.snapshot.err != nil {
		return
	}
	f.foreignPods = sourceOf(readForeignPods(ctx, core, f.snapshot.value.AllPools()))
	tunnelFacts, err := tunnels.Read(ctx, c, f.snapshot.value, r.progress)
	if f.tunnels.err = err; err != nil {
		return
	}
	f.tunnels.value = tunnelFacts.List()
	if slices.ContainsFunc(f.nodes.value, func(n node) bool { return !n.isDown && !f.agents.value[n.name].Running }) {
		f.agentStops = readAgentStops(ctx, core, f)
		f.blockClaims = readBlockClaims(ctx, c, f)
	}
}

// forEach lists objects page by page, and calls visit for each. T is the type of the list's items.
func forEach[T any, L runtime.Object](ctx context.Context, list func(context.Context, metav1.ListOptions) (L, error), options metav1.ListOptions, visit func(*T)) error {
	pages := pager.New(func(ctx context.Context, o metav1.ListOptions) (runtime.Object, error) { return list(ctx, o) })
	pages.PageBufferSize = 0 // The default keeps ten more pages in memory.
	return pages.EachListItem(ctx, options, func(o runtime.Object) error {
		if item, ok := any(o).(*T); ok {
			visit(item)
		}
		return nil
	})
}

// readNodes returns the Linux nodes by name. sample has a few whole Nodes, which tell the distribution: the first
// one, and those of the control plane.
func readNodes(ctx context.Context, core coreclient.CoreV1Interface) (nodes []node, sample []corev1.Node, err error) {
	err = forEach(ctx, core.Nodes().List, metav1.ListOptions{}, func(whole *corev1.Node) {
		if cmp.Or(whole.Labels[corev1.LabelOSStable], "linux") != "linux" {
			return
		}
		nodes = append(nodes, describeNode(whole))
		if _, isControlPlane := whole.Labels["node-role.kubernetes.io/control-plane"]; isControlPlane || len(sample) == 0 {
			sample = append(sample, *whole)
		}
	})
	slices.SortFunc(nodes, func(a, b node) int { return strings.Compare(a.name, b.name) })
	return nodes, sample, err
}

func describeNode(whole *corev1.Node) node {
	n := node{name: whole.Name, labels: whole.Labels}
	if n.labels == nil { // to package pool, nil labels are unknown ones
		n.labels = map[string]string{}
	}
	for _, a := range whole.Status.Addresses {
		if addr, err := netip.ParseAddr(a.Address); err == nil {
			n.addrs = append(n.addrs, addr)
		}
	}
	for _, c := range whole.Status.Conditions {
		if c.Type == corev1.NodeReady {
			n.isReady, n.isDown = c.Status == corev1.ConditionTrue, c.Status == corev1.ConditionUnknown
			n.readySince, n.whyUnready = c.LastTransitionTime.Time, c.Message
		}
	}
	return n
}

func readOwnPods(ctx context.Context, core coreclient.CoreV1Interface, component string) (pods []corev1.Pod, err error) {
	options := metav1.ListOptions{LabelSelector: trust.Selector(component)}
	err = forEach(ctx, core.Pods(metav1.NamespaceAll).List, options, func(pod *corev1.Pod) {
		if trust.IsOwnPod(pod, component) {
			pods = append(pods, *pod)
		}
	})
	return pods, err
}

// podEvents selects the Events of pods, without the most frequent ones that say nothing about a sandbox.
const podEvents = "involvedObject.kind=Pod,reason!=Scheduled,reason!=FailedScheduling,reason!=Created,reason!=Started,reason!=Killing,reason!=Unhealthy"

// readPendingPods returns the scheduled pods that have no IP and no sandbox, the oldest first.
func readPendingPods(ctx context.Context, core coreclient.CoreV1Interface) ([]pendingPod, error) {
	// A user can write an Event with any UID, but only into their own namespace.
	type key struct{ namespace, uid string }
	byUID := map[key]*pendingPod{}
	err := forEach(ctx, core.Pods(metav1.NamespaceAll).List, metav1.ListOptions{FieldSelector: "status.phase=Pending,spec.nodeName!="}, func(pod *corev1.Pod) {
		if pod.Spec.HostNetwork || pod.Status.PodIP != "" || pod.DeletionTimestamp != nil || podstatus.HasSandbox(pod) {
			return
		}
		uid := cmp.Or(staticpod.UID(pod.Annotations), string(pod.UID))
		byUID[key{pod.Namespace, uid}] = &pendingPod{namespace: pod.Namespace, name: pod.Name, uid: uid, node: pod.Spec.NodeName, since: owners.ScheduledAt(pod)}
	})
	if err != nil || len(byUID) == 0 {
		return nil, err
	}
	err = forEach(ctx, core.Events(metav1.NamespaceAll).List, metav1.ListOptions{FieldSelector: podEvents}, func(e *corev1.Event) {
		if pod := byUID[key{e.Namespace, string(e.InvolvedObject.UID)}]; pod != nil {
			pod.noteEvent(e)
		}
	})
	if err != nil {
		return nil, err
	}
	var pods []pendingPod
	for _, pod := range byUID {
		pods = append(pods, *pod)
	}
	slices.SortFunc(pods, func(a, b pendingPod) int {
		return cmp.Or(a.since.Compare(b.since), strings.Compare(a.namespace, b.namespace), strings.Compare(a.name, b.name))
	})
	return pods, nil
}

// noteEvent keeps the last Event about the pod's sandbox, and whether the pod waits for something else.
func (p *pendingPod) noteEvent(e *corev1.Event) {
	switch e.Reason {
	case "NetworkNotReady", "FailedCreatePodSandBox":
		if !timeOfEvent(e).Before(p.eventAt) {
			p.event, p.eventAt = e.Message, timeOfEvent(e)
		}
	case "Pulling", "Pulled", "FailedMount", "FailedAttachVolume", "FailedMapVolume", "FailedPrepareDynamicResources":
		p.hasOtherCause = true
	}
}

// blamesNetwork reports whether an Event says that a pod's network could not be set up. containerd, CRI-O and the
// kubelet all use the word.
func blamesNetwork(event string) bool {
	return strings.Contains(event, "network") && !blamesImage(event)
}

// blamesImage reports whether an Event says that a sandbox has failed because its pause image cannot be pulled.
func blamesImage(event string) bool { return strings.Contains(event, "sandbox image") }

func timeOfEvent(e *corev1.Event) time.Time {
	if e.LastTimestamp.IsZero() {
		return e.CreationTimestamp.Time
	}
	return e.LastTimestamp.Time
}

// readAgentStops returns when kubelets stopped the pods that have written the reports. Events expire after an hour.
func readAgentStops(ctx context.Context, core coreclient.CoreV1Interface, f *facts) map[string]time.Time {
	// The pod is gone, so Allod's other pods tell in which namespace its Events are. Users can write to other ones.
	isOwnNamespace := map[string]bool{metav1.NamespaceSystem: true}
	for _, agent := range f.agents.value {
		isOwnNamespace[agent.Namespace] = true
	}
	for _, pod := range f.collectorPods.value {
		isOwnNamespace[pod.Namespace] = true
	}
	isAgent := map[string]bool{}
	for _, report := range f.reports.value {
		isAgent[report.Status.PodUID] = true
	}
	stops := map[string]time.Time{}
	// Without the Events the finding gives the time of the last report instead.
	_ = forEach(ctx, core.Events(metav1.NamespaceAll).List, metav1.ListOptions{FieldSelector: "reason=Killing"}, func(e *corev1.Event) {
		uid := string(e.InvolvedObject.UID)
		if isAgent[uid] && isOwnNamespace[e.Namespace] && timeOfEvent(e).After(stops[uid]) {
			stops[uid] = timeOfEvent(e)
		}
	})
	return stops
}

// readBlockClaims returns when each block got its node, which is when its BlockAffinity was created.
func readBlockClaims(ctx context.Context, c *store.Cluster, f *facts) map[netip.Prefix]time.Time {
	api, err := apiclient.Metadata(c.Config)
	if err != nil {
		return nil
	}
	cidrOf := map[string]netip.Prefix{}
	for _, a := range f.snapshot.value.Affinities {
		cidrOf[v1alpha1.AffinityName(a.Key)] = a.Key.CIDR
	}
	claims := map[netip.Prefix]time.Time{}
	// Without these times the finding names no blocks.
	_ = forEach(ctx, api.Resource(v1alpha1.Resource(v1alpha1.KindAffinity)).List, metav1.ListOptions{}, func(o *metav1.PartialObjectMetadata) {
		claims[cidrOf[o.Name]] = o.CreationTimestamp.Time
	})
	return claims
}
