// SPDX-License-Identifier: Apache-2.0

package ownerlookup

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/tools/cache"

	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/kubewatch"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

var (
	_ gc.SandboxLookup     = (*Cache)(nil)
	_ gc.SandboxLookup     = (*Partial)(nil)
	_ gc.LiveSandboxLookup = (*Live)(nil)
)

var reportResource = v1alpha1.Resource(v1alpha1.KindNodeReport)

// report has the needed fields of a NodeReport.
type report struct {
	listsStuckPods bool // its agent has that feature
	stuckPods      []string
	agent          owner.Holder // the pod that has written it; without a name if the agent runs in none
}

func trimReport(o metav1.Object) (string, report, bool) {
	whole, ok := o.(*unstructured.Unstructured)
	if !ok {
		return "", report{}, false
	}
	var r report
	features, _, _ := unstructured.NestedStringSlice(whole.Object, "status", "features")
	r.listsStuckPods = slices.Contains(features, v1alpha1.FeatureStuckPods)
	r.stuckPods, _, _ = unstructured.NestedStringSlice(whole.Object, "status", "stuckPods", "uids")
	agentPod, _, _ := unstructured.NestedString(whole.Object, "status", "stuckPods", "agentPod")
	r.agent.Namespace, r.agent.Pod, _ = strings.Cut(agentPod, "/")
	r.agent.PodUID, _, _ = unstructured.NestedString(whole.Object, "status", "podUID")
	return whole.GetName(), r, true
}

// judge returns the stuck pods, unless their agent has stopped: nobody would take a pod off its list. agent is the pod that
// has the agent's name now, or nil.
func (r report) judge(agent *pod) gc.StuckPods {
	if r.agent.Pod == "" {
		return gc.StuckPods{UIDs: r.stuckPods}
	}
	if is := podPresence(agent, &r.agent); is == owner.Absent || is == owner.NodeBound || agent.hasStopped {
		return gc.StuckPods{}
	}
	return gc.StuckPods{UIDs: r.stuckPods}
}

// nodeReports caches the NodeReports. It watches them only while passes find an address whose pod is gone.
type nodeReports struct {
	byNode *kubewatch.Objects[string, report]
	*demand
	// read has the answers of ReadStuckPods by node, and is nil before that.
	read map[string]nodeAnswer
}

// nodeAnswer is what live reads have found about a node.
type nodeAnswer struct {
	listsStuckPods bool
	stuck          gc.StuckPods
}

func newNodeReports(s *server, log *slog.Logger) *nodeReports {
	all := s.custom.Resource(reportResource)
	return &nodeReports{demand: newDemand(), byNode: kubewatch.New(kubewatch.Source[string, report]{
		Resource: reportResource.Resource, Group: reportResource.Group, Trim: trimReport, Latest: true, Log: log,
		Otherwise: "until they are, a deleted pod whose sandbox still runs is counted as a candidate",
		Server: &cache.ListWatch{
			ListWithContextFunc:  func(ctx context.Context, o metav1.ListOptions) (runtime.Object, error) { return all.List(ctx, o) },
			WatchFuncWithContext: all.Watch,
		},
	})}
}

// StuckPods implements gc.SandboxLookup. The first question makes Run watch the NodeReports. While they are not current, no pod
// is stuck, and the live reads keep its addresses.
func (c *Cache) StuckPods(node string) gc.StuckPods {
	if c.reports.read != nil {
		read, wasRead := c.reports.read[node]
		read.stuck.AreUnknown = !wasRead
		return read.stuck
	}
	c.reports.noteQuestion()
	r, _, isCurrent := c.reports.byNode.Get(node)
	if !isCurrent {
		return gc.StuckPods{}
	}
	if agent, exists, _ := c.pods.Get(keyOf(r.agent.Namespace, r.agent.Pod)); exists {
		return r.judge(&agent.pod)
	}
	return r.judge(nil)
}

// ReadStuckPods adds stuck pods to the Cache of [List], for those of the holders whose pod is gone from a Ready node. The stuck
// pods of any other node are unknown, as are those that could not be read. Call it before the Cache is shared.
func (c *Cache) ReadStuckPods(ctx context.Context, holders []owner.Holder) (err error) {
	nodes := map[string]bool{}
	for _, h := range holders {
		if h.PodUID != "" && c.Node(h.Node) == owner.Present && c.Owners(h)[0] == owner.Absent {
			nodes[h.Node] = true
		}
	}
	c.reports.read, err = readEach(ctx, nodes, c.server.readReport)
	return err
}

// ReadStuckPods is like [Cache.ReadStuckPods], for holders that were given to Read.
func (s *Partial) ReadStuckPods(ctx context.Context, holders []owner.Holder) error {
	isUnread := func(h owner.Holder) bool { return !s.HasRead(h.Namespace, h.Pod) }
	return s.cache.ReadStuckPods(ctx, slices.DeleteFunc(slices.Clone(holders), isUnread))
}

// StuckPods implements gc.SandboxLookup.
func (s *Partial) StuckPods(node string) gc.StuckPods { return s.cache.StuckPods(node) }

// MayTurnOutStuck reports whether the pod of h is gone, and an agent that lists stuck pods has not listed it so far.
func (s *Partial) MayTurnOutStuck(h owner.Holder) bool {
	return s.cache.reports.read[h.Node].listsStuckPods && gc.PresenceOfPod(s, h) == owner.Absent
}

// StuckPods implements gc.LiveSandboxLookup.
func (l *Live) StuckPods(ctx context.Context, node string) (gc.StuckPods, error) {
	read, err := l.cache.server.readReport(ctx, node)
	return read.stuck, err
}

// readReport reads the NodeReport of a node, and the agent's pod only if that lists a stuck pod. It uses the verb list,
// which the collector needs anyway.
func (s *server) readReport(ctx context.Context, node string) (nodeAnswer, error) {
	list, err := s.custom.Resource(reportResource).List(ctx, metav1.ListOptions{FieldSelector: fields.OneTermEqualSelector(metav1.ObjectNameField, node).String()})
	if apierrors.IsNotFound(err) { // without the CRD no agent reports
		return nodeAnswer{}, nil
	}
	if err != nil {
		return nodeAnswer{}, fmt.Errorf("read the NodeReport of node %s: %w", node, kubewatch.Advised(err, "the verb list on "+reportResource.Resource))
	}
	if len(list.Items) == 0 {
		return nodeAnswer{}, nil
	}
	_, r, _ := trimReport(&list.Items[0])
	var whole *corev1.Pod
	if r.agent.Pod != "" {
		if whole, err = s.readPod(ctx, r.agent.Namespace, r.agent.Pod); err != nil {
			return nodeAnswer{}, err
		}
	}
	var agent *pod
	if whole != nil {
		agent = new(podOf(whole))
	}
	return nodeAnswer{r.listsStuckPods, r.judge(agent)}, nil
}
