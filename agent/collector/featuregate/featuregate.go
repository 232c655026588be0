// SPDX-License-Identifier: Apache-2.0

// Package featuregate finds the nodes whose agent would misread a pool that uses a newer feature. The collector
// and "allod-agent apply" hold such a pool back until there are none. The package writes nothing.
package featuregate

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"

	"github.com/allod/allod/agent/kube/apiclient"
	"github.com/allod/allod/agent/kube/nodepod"
	"github.com/allod/allod/agent/kube/trust"
	"github.com/allod/allod/gc/kubefacts"
	"github.com/allod/allod/gc/kubewatch"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/kubeobjects/podstatus"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// Cluster is the source of the agents' features.
type Cluster struct {
	API *rest.Config
	// Affinities are those of the default address space, the only one that older agents know.
	Affinities datastore.Table[datastore.AffinityKey, datastore.Affinity]
	// Nodes returns the nodes. If it is nil, they are listed when they are needed.
	Nodes func(context.Context) ([]kubefacts.Node, error)
}

// agentPod is the pod of a node agent. It is the zero value for a pod that does not count.
type agentPod struct{ node, uid string }

// report has the needed fields of a NodeReport.
type report struct {
	node, podUID string
	features     []string
}

// NodesLacking returns the sorted names of the nodes that have an agent pod or a block affinity, and no current
// NodeReport that lists the feature. It leaves out nodes that are deleted or out of service. It is an
// ipam.Options.NodesLacking.
func (c Cluster) NodesLacking(ctx context.Context, feature pool.Feature) ([]string, error) {
	pods, reports, err := c.newSources(slog.New(slog.DiscardHandler), nil)
	if err != nil {
		return nil, err
	}
	// The reports are read first, so a pod that replaces the writer of a report meanwhile makes it outdated.
	if err := reports.Fill(ctx, func(int) {}); err != nil {
		return nil, err
	}
	if err := pods.Fill(ctx, func(int) {}); err != nil {
		return nil, err
	}
	withBlocks, err := datastore.ListAs(ctx, c.Affinities, datastore.Query{}, func(e datastore.Entry[datastore.AffinityKey, datastore.Affinity]) (string, bool) {
		return e.Key.Owner.Name, e.Key.Owner.Type == block.HostAffinity
	})
	if err != nil {
		return nil, fmt.Errorf("list affinities: %w", err)
	}
	unreported := findUnreported(feature, pods.All(), withBlocks, reports.All())
	if len(unreported) == 0 {
		return nil, nil
	}
	nodes, err := c.listNodes(ctx)
	if err != nil {
		return nil, err
	}
	var lacking []string
	for _, n := range nodes {
		if unreported[n.Name] && n.Is != owner.OutOfService {
			lacking = append(lacking, n.Name)
		}
	}
	slices.Sort(lacking)
	return lacking, nil
}

func (c Cluster) listNodes(ctx context.Context) ([]kubefacts.Node, error) {
	if c.Nodes != nil {
		return c.Nodes(ctx)
	}
	return kubefacts.ListNodes(ctx, c.API, func(int) {})
}

// findUnreported returns the nodes of pods and withBlocks that have no current report of the feature.
//
// A report stays when its agent is rolled back. So it is current only if every agent pod of the node has written
// it, which excludes a node that has two of them during an update. On a node without an agent pod it is current only
// if it names no pod, as the report of an agent that runs as a service of the host.
func findUnreported(feature pool.Feature, pods []agentPod, withBlocks []string, reports []report) map[string]bool {
	writers := map[string]string{} // by node: the UID of the pod that has reported the feature
	for _, r := range reports {
		if slices.Contains(r.features, string(feature)) {
			writers[r.node] = r.podUID
		}
	}
	unreported, hasPod := map[string]bool{}, map[string]bool{}
	for _, p := range pods {
		hasPod[p.node] = true
		if p.node != "" && writers[p.node] != p.uid {
			unreported[p.node] = true
		}
	}
	for _, node := range withBlocks {
		writer, isReported := writers[node]
		isReportedWithoutPod := isReported && writer == ""
		if !hasPod[node] && !isReportedWithoutPod {
			unreported[node] = true
		}
	}
	return unreported
}

// Watch calls changed when the agent pods or their features have been listed or have changed, until ctx ends.
// changed must not block.
func (c Cluster) Watch(ctx context.Context, log *slog.Logger, changed func()) error {
	pods, reports, err := c.newSources(log, changed)
	if err != nil {
		return err
	}
	var watches sync.WaitGroup
	watches.Go(func() { pods.Run(ctx) })
	watches.Go(func() { reports.Run(ctx) })
	watches.Wait()
	return nil
}

// newSources returns the agent pods and the NodeReports, both still empty. It makes no API call.
func (c Cluster) newSources(log *slog.Logger, changed func()) (*kubewatch.Objects[string, agentPod], *kubewatch.Objects[string, report], error) {
	core, err := apiclient.CoreREST(c.API, runtime.ContentTypeJSON)
	if err != nil {
		return nil, nil, err
	}
	own, err := apiclient.AllodREST(c.API)
	if err != nil {
		return nil, nil, err
	}
	const otherwise = "until they are, a pool that waits for the agents is checked only every ten minutes"
	pods := kubewatch.New(kubewatch.Source[string, agentPod]{
		Resource: "pods", Trim: trimPod, Latest: true, Otherwise: otherwise, Log: log, Changed: changed,
		Same: func(before, after agentPod) bool { return before == after },
		Server: cache.NewFilteredListWatchFromClient(core, "pods", metav1.NamespaceAll, func(o *metav1.ListOptions) {
			o.LabelSelector = trust.Selector(nodepod.OfAgent)
		}),
	})
	resource := v1alpha1.Resource(v1alpha1.KindNodeReport).Resource
	reports := kubewatch.New(kubewatch.Source[string, report]{
		Resource: resource, Group: v1alpha1.Group, Trim: trimReport, Latest: true, Otherwise: otherwise, Log: log, Changed: changed,
		Same: func(before, after report) bool {
			return before.podUID == after.podUID && slices.Equal(before.features, after.features)
		},
		Server: cache.NewFilteredListWatchFromClient(own, resource, metav1.NamespaceAll, func(*metav1.ListOptions) {}),
	})
	return pods, reports, nil
}

func trimPod(o metav1.Object) (string, agentPod, bool) {
	p, ok := o.(*corev1.Pod)
	if !ok {
		return "", agentPod{}, false
	}
	key := p.Namespace + "/" + p.Name
	if podstatus.HasEnded(p) || !trust.IsOwnPod(p, nodepod.OfAgent) {
		return key, agentPod{}, true
	}
	return key, agentPod{node: strings.Clone(p.Spec.NodeName), uid: strings.Clone(string(p.UID))}, true
}

func trimReport(o metav1.Object) (string, report, bool) {
	r, ok := o.(*v1alpha1.NodeReport)
	if !ok {
		return "", report{}, false
	}
	return r.Name, report{node: r.Name, podUID: r.Status.PodUID, features: r.Status.Features}, true
}
