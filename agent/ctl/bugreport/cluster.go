// SPDX-License-Identifier: Apache-2.0

package bugreport

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/allod/allod/agent/ctl/agents"
	"github.com/allod/allod/agent/ctl/status"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/kube/nodepod"
	"github.com/allod/allod/internal/kubewatch"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

const (
	// objectsPerFile limits the memory, because an archive needs the size of a file before its content.
	objectsPerFile = 500
	// eventsPerFile is the number of Events of one kind that are kept. The newest ones are.
	eventsPerFile = 500
)

// ofAllod selects the pods and workloads of Allod.
var ofAllod = metav1.ListOptions{LabelSelector: nodepod.NameLabel + "=allod"}

// clusterCollector collects from an API server.
type clusterCollector struct {
	*store.Cluster
	archive *archive
}

func (c *clusterCollector) readServerVersion(ctx context.Context) (string, error) {
	text, err := c.API.Core.RESTClient().Get().AbsPath("/version").DoRaw(ctx)
	if err != nil {
		return "unknown", err
	}
	var version struct{ GitVersion, Platform string }
	if err := json.Unmarshal(text, &version); err != nil {
		return "unknown", err
	}
	return version.GitVersion + " " + version.Platform, nil
}

// collect adds the objects, Events, logs and the nodes' files. It returns the lines with the agents' versions.
func (c *clusterCollector) collect(ctx context.Context, o *options, found []status.Finding) (versions string) {
	c.archive.say("Reading objects and Events")
	for _, kind := range []string{
		v1alpha1.KindPool, v1alpha1.KindReservation, v1alpha1.KindConfiguration, v1alpha1.KindAffinity,
		v1alpha1.KindBlock, v1alpha1.KindHandle, v1alpha1.KindTunnelEndpoint, v1alpha1.KindNodeReport,
		v1alpha1.KindSpaceAffinity, v1alpha1.KindSpaceBlock, v1alpha1.KindSpaceHandle,
	} {
		c.addList(ctx, v1alpha1.Resource(kind), "", metav1.ListOptions{}, nil)
	}
	c.addList(ctx, corev1.SchemeGroupVersion.WithResource("nodes"), "", metav1.ListOptions{}, nil)
	facts := nodeFacts{ranks: rankNodes(found)}
	var err error
	facts.agents, err = agents.List(ctx, c.Cluster)
	c.archive.noteMissing("the logs and routes of the nodes", err)
	facts.reports, err = agents.Reports(ctx, c.Cluster)
	c.archive.noteMissing("the versions of the agents", err)

	namespace := cmp.Or(o.namespace, facts.findNamespace())
	c.addEvents(ctx, namespace)
	nodes := slices.Compact(slices.Sorted(slices.Values(o.nodes)))
	if len(nodes) == 0 {
		nodes = facts.chooseNodes(o.maxNodes)
	}
	versions = facts.describeVersions()
	if len(nodes) < len(facts.agents) {
		scope := fmt.Sprintf("Logs and routes are limited to %d of %d nodes; --node or --max-nodes selects others", len(nodes), len(facts.agents))
		c.archive.say("%s", scope)
		versions += scope + "\n"
	}
	pods := c.addWorkloads(ctx, namespace, nodes)
	c.addSettings(ctx, namespace, pods)
	c.addLogsAndNodes(ctx, pods, nodes, facts.agents)
	return versions
}

// addList adds the objects of a resource for which keep is true, or all if keep is nil.
func (c *clusterCollector) addList(ctx context.Context, r schema.GroupVersionResource, namespace string, o metav1.ListOptions, keep func(*unstructured.Unstructured) bool) {
	var batch []map[string]any
	name, files := r.Resource, 1
	flush := func() {
		c.archive.addObjects("objects/"+name+".yaml", batch)
		files++
		batch, name = nil, fmt.Sprintf("%s-%d", r.Resource, files)
	}
	err := kubewatch.ForEach(ctx, c.API.Dynamic.Resource(r).Namespace(namespace).List, o, func(object *unstructured.Unstructured) {
		if keep == nil || keep(object) {
			batch = append(batch, object.Object)
		}
		if len(batch) == objectsPerFile {
			flush()
		}
	})
	flush()
	c.archive.noteMissing(r.Resource, err)
}

// addEvents adds the Events about Allod, pod networking and nodes.
func (c *clusterCollector) addEvents(ctx context.Context, namespace string) {
	add := func(name, namespace, selector, namePart string) {
		var events []map[string]any
		options := metav1.ListOptions{FieldSelector: selector}
		list := c.API.Dynamic.Resource(corev1.SchemeGroupVersion.WithResource("events")).Namespace(namespace).List
		err := kubewatch.ForEach(ctx, list, options, func(event *unstructured.Unstructured) {
			if strings.Contains(event.GetName(), namePart) {
				events = append(events, event.Object)
			}
			if len(events) == 2*eventsPerFile {
				events = keepNewest(events)
			}
		})
		c.archive.noteMissing("events/"+name+".yaml", err)
		c.archive.addObjects("events/"+name+".yaml", keepNewest(events))
	}
	add("allod-pods", namespace, "", "allod") // An Event is named after its object.
	add("collector", "", "source=allod-gc", "")
	add("nodes", "", "involvedObject.kind=Node", "")
	add("network-not-ready", "", "reason=NetworkNotReady", "")
	add("sandbox-deletion", "", "reason=FailedKillPod", "")
	add("sandbox-creation", "", "reason=FailedCreatePodSandBox", "")
}

// keepNewest returns the newest eventsPerFile Events, oldest first.
func keepNewest(events []map[string]any) []map[string]any {
	lastSeen := func(event map[string]any) string {
		last, _, _ := unstructured.NestedString(event, "lastTimestamp")
		created, _, _ := unstructured.NestedString(event, "metadata", "creationTimestamp")
		return cmp.Or(last, created) // Both are in UTC, so they sort as text.
	}
	slices.SortStableFunc(events, func(a, b map[string]any) int { return strings.Compare(lastSeen(a), lastSeen(b)) })
	return slices.Clone(events[max(0, len(events)-eventsPerFile):])
}

// addWorkloads adds Allod's workloads, the collector's pods, and Allod's pods on these nodes. It returns the pods.
func (c *clusterCollector) addWorkloads(ctx context.Context, namespace string, nodes []string) (pods []*corev1.Pod) {
	for _, resource := range []string{"daemonsets", "deployments"} {
		c.addList(ctx, appsv1.SchemeGroupVersion.WithResource(resource), namespace, ofAllod, nil)
	}
	c.addList(ctx, corev1.SchemeGroupVersion.WithResource("pods"), namespace, ofAllod, func(object *unstructured.Unstructured) bool {
		node, _, _ := unstructured.NestedString(object.Object, "spec", "nodeName")
		if object.GetLabels()[nodepod.ComponentLabel] != nodepod.OfCollector && node != "" && !slices.Contains(nodes, node) {
			return false
		}
		pod := new(corev1.Pod)
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, pod); err != nil {
			c.archive.noteMissing("the logs of pod "+object.GetName(), err)
			return true
		}
		pods = append(pods, pod)
		return true
	})
	return pods
}

// addSettings adds the ConfigMaps that the manifests name, and those that the pods read.
func (c *clusterCollector) addSettings(ctx context.Context, namespace string, pods []*corev1.Pod) {
	names := map[string]bool{"allod": true, "allod-collector": true}
	for _, pod := range pods {
		for _, from := range pod.Spec.Containers[0].EnvFrom {
			if from.ConfigMapRef != nil {
				names[from.ConfigMapRef.Name] = true
			}
		}
	}
	configMaps := c.API.Dynamic.Resource(corev1.SchemeGroupVersion.WithResource("configmaps")).Namespace(namespace)
	var found []map[string]any
	for _, name := range slices.Sorted(maps.Keys(names)) {
		object, err := configMaps.Get(ctx, name, metav1.GetOptions{})
		switch {
		case err == nil:
			found = append(found, object.Object)
		case !apierrors.IsNotFound(err): // All of them are optional.
			c.archive.noteMissing("ConfigMap "+name, err)
		}
	}
	c.archive.addObjects("objects/configmaps.yaml", found)
}
