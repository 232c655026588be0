// SPDX-License-Identifier: Apache-2.0

// Package agents finds the node agents of a cluster and their reports, and asks an agent questions through
// the API server's exec.
package agents

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"

	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/kube/nodepod"
	"github.com/allod/allod/agent/kube/trust"
	"github.com/allod/allod/internal/kubewatch"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// Agent describes the pod of a node agent.
type Agent struct {
	Node, Namespace, Pod, UID string
	Container                 string
	Image                     string
	Running, Ready            bool
	// State is the reason why the agent is not running, as kubectl shows it: "Init:CrashLoopBackOff", for example.
	State string
	// Since is the time at which Ready last changed.
	Since time.Time
	// Changed is the time at which the pod was created, or began to terminate.
	Changed time.Time
	// Started is the time at which the running container was started.
	Started time.Time
	// DaemonSet and Revision tell the pods of a rollout apart.
	DaemonSet, Revision string
	// Terminating is true if the pod is being deleted.
	Terminating bool
	// HasFailed is true if a container has crashed or cannot start. Of a terminating pod only a crash loop counts.
	HasFailed bool
}

// Wrote reports whether the agent is running and r is its report. Any other report is outdated.
func (a Agent) Wrote(r *v1alpha1.NodeReport) bool {
	return a.Running && r != nil && r.Status.PodUID == a.UID
}

// List returns the agents of all nodes, by the name of the node. They are all in one namespace, or it returns a
// [trust.AmbiguousError].
func List(ctx context.Context, c *store.Cluster) (map[string]Agent, error) {
	return list(ctx, c, fields.Everything())
}

// OnNode returns the agent of one node. It returns false if the node has no agent pod.
func OnNode(ctx context.Context, c *store.Cluster, node string) (Agent, bool, error) {
	all, err := list(ctx, c, fields.OneTermEqualSelector("spec.nodeName", node))
	agent, found := all[node]
	return agent, found, err
}

func list(ctx context.Context, c *store.Cluster, selector fields.Selector) (map[string]Agent, error) {
	options := metav1.ListOptions{LabelSelector: trust.Selector(nodepod.OfAgent), FieldSelector: selector.String()}
	var all []Agent
	err := kubewatch.ForEach(ctx, c.API.Core.Pods(metav1.NamespaceAll).List, options, func(pod *corev1.Pod) {
		if pod.Spec.NodeName != "" && trust.IsOwnPod(pod, nodepod.OfAgent) {
			all = append(all, Describe(pod))
		}
	})
	if err != nil {
		return nil, fmt.Errorf("cannot list the agent pods: %w", err)
	}
	return Choose(all)
}

// Choose returns one agent for each node. After Allod has moved to another namespace, its old pods terminate
// for as long as their nodes are down. So terminating pods decide on the namespace only if there are no others.
func Choose(all []Agent) (map[string]Agent, error) {
	hasLivePod := slices.ContainsFunc(all, func(a Agent) bool { return !a.Terminating })
	var namespaces []string
	for _, a := range all {
		if !a.Terminating || !hasLivePod {
			namespaces = append(namespaces, a.Namespace)
		}
	}
	if err := trust.CheckOneNamespace("pods of Allod's node agent", namespaces); err != nil {
		return nil, err
	}
	byNode := map[string]Agent{}
	for _, a := range all {
		// During an update a node can have two agent pods. The running one counts.
		if a.Namespace == namespaces[0] && !byNode[a.Node].Running {
			byNode[a.Node] = a
		}
	}
	return byNode, nil
}

// Describe returns the state of a pod whose first container matters. It serves for collectors and kube-proxy too.
func Describe(pod *corev1.Pod) Agent {
	var container corev1.Container
	if len(pod.Spec.Containers) > 0 {
		container = pod.Spec.Containers[0]
	}
	a := Agent{
		Node: pod.Spec.NodeName, Namespace: pod.Namespace, Pod: pod.Name, UID: string(pod.UID),
		Container: container.Name, Image: container.Image, State: string(pod.Status.Phase), Since: pod.CreationTimestamp.Time,
	}
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodReady {
			a.Ready, a.Since = c.Status == corev1.ConditionTrue, c.LastTransitionTime.Time
		}
	}
	for _, c := range pod.Status.ContainerStatuses {
		if c.Name == a.Container {
			if a.Running = c.State.Running != nil; a.Running {
				a.Started = cmp.Or(c.State.Running.StartedAt.Time, pod.CreationTimestamp.Time)
			}
			if reason := stopReason(c); reason != "" {
				a.State = reason
			}
		}
	}
	for _, c := range pod.Status.InitContainerStatuses {
		if reason := stopReason(c); reason != "" && reason != "Completed" {
			a.State = "Init:" + reason
		}
	}
	if owner := metav1.GetControllerOfNoCopy(pod); owner != nil {
		a.DaemonSet, a.Revision = owner.Name, pod.Labels[appsv1.ControllerRevisionHashLabelKey]
	}
	a.Changed = pod.CreationTimestamp.Time
	a.HasFailed = pod.Status.Phase == corev1.PodFailed ||
		slices.ContainsFunc(slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses), hasFailed)
	if end := pod.DeletionTimestamp; end != nil {
		a.Terminating, a.Changed, a.HasFailed = true, end.Time, strings.HasSuffix(a.State, "CrashLoopBackOff")
		if grace := pod.DeletionGracePeriodSeconds; grace != nil { // The timestamp is the end of the grace period.
			a.Changed = end.Add(-time.Duration(*grace) * time.Second)
		}
	}
	return a
}

func hasFailed(c corev1.ContainerStatus) bool {
	return c.RestartCount > 0 || !slices.Contains([]string{"", "ContainerCreating", "PodInitializing", "Completed"}, stopReason(c))
}

// stopReason returns why a container is not running, or "" if it is running.
func stopReason(c corev1.ContainerStatus) string {
	switch {
	case c.State.Waiting != nil:
		return c.State.Waiting.Reason
	case c.State.Terminated != nil:
		return c.State.Terminated.Reason
	}
	return ""
}
