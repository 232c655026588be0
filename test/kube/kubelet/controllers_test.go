// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubelet

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	. "github.com/onsi/ginkgo/v2"
	"golang.org/x/sync/errgroup"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/allod/allod/test/fixture"
)

const (
	// controlled selects the pods of Allod's DaemonSets and Deployment.
	controlled = "app.kubernetes.io/name=allod,app.kubernetes.io/component in (node,gc,network-policy)"
	// revisionLabel has the digest of the template that a pod was made of.
	revisionLabel = "controller-revision-hash"
)

// workloads is the state that the controllers and the scheduler of Kubernetes act on.
type workloads struct {
	sets        []appsv1.DaemonSet
	deployments []appsv1.Deployment
	nodes       []corev1.Node
	pods        []corev1.Pod
}

func (c *cluster) workloads(ctx context.Context) (workloads, error) {
	sets, errSets := c.core.AppsV1().DaemonSets(metav1.NamespaceSystem).List(ctx, metav1.ListOptions{LabelSelector: controlled})
	deployments, errDeployments := c.core.AppsV1().Deployments(metav1.NamespaceSystem).List(ctx, metav1.ListOptions{LabelSelector: controlled})
	nodes, errNodes := c.core.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	pods, errPods := c.core.CoreV1().Pods(metav1.NamespaceSystem).List(ctx, metav1.ListOptions{LabelSelector: controlled})
	if err := errors.Join(errSets, errDeployments, errNodes, errPods); err != nil {
		return workloads{}, err
	}
	return workloads{sets.Items, deployments.Items, nodes.Items, pods.Items}, nil
}

// wanted returns the pods that should exist, by name. A node has one replica of a Deployment at most,
// and a cordoned node gets no new one.
func (w workloads) wanted() map[string]*corev1.Pod {
	pods := map[string]*corev1.Pod{}
	add := func(owner metav1.Object, kind string, template corev1.PodTemplateSpec, n corev1.Node) {
		if !labels.SelectorFromSet(template.Spec.NodeSelector).Matches(labels.Set(n.Labels)) {
			return
		}
		p := podOf(template, owner.GetName()+"-"+n.Name, n.Name)
		p.Labels[revisionLabel] = fixture.Digest(template.String())[:10]
		p.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(owner, appsv1.SchemeGroupVersion.WithKind(kind))}
		pods[p.Name] = p
	}
	for i, n := range w.nodes {
		for _, set := range w.sets {
			add(&set, "DaemonSet", set.Spec.Template, n)
		}
		for _, d := range w.deployments {
			if i < int(*d.Spec.Replicas) && (!n.Spec.Unschedulable || w.has(d.Name+"-"+n.Name)) {
				add(&d, "Deployment", d.Spec.Template, n)
			}
		}
	}
	return pods
}

func (w workloads) has(pod string) bool {
	return slices.ContainsFunc(w.pods, func(p corev1.Pod) bool { return p.Name == pod })
}

// next returns the next changes. An outdated pod is deleted only while all pods are ready, as in a
// rolling update. settled: all pods are ready and up to date.
func (w workloads) next() (create []*corev1.Pod, remove []corev1.Pod, settled bool) {
	missing, available := w.wanted(), true
	var outdated []corev1.Pod
	for _, p := range w.pods {
		want := missing[p.Name]
		delete(missing, p.Name)
		available = available && isAvailable(&p) && p.DeletionTimestamp == nil
		switch {
		case p.DeletionTimestamp != nil:
		case want == nil:
			remove = append(remove, p)
		case want.Labels[revisionLabel] != p.Labels[revisionLabel]:
			outdated = append(outdated, p)
		}
	}
	if !available || len(missing)+len(remove) > 0 {
		return slices.Collect(maps.Values(missing)), remove, false
	}
	return nil, outdated[:min(1, len(outdated))], len(outdated) == 0
}

// isAvailable reports whether a rollout may go on past a pod. An enforcer only has to run, because with
// networkPolicy.enabled=true it is never ready on a kernel without nft_queue, and the nodes have the machine's kernel.
func isAvailable(p *corev1.Pod) bool {
	if p.Labels["app.kubernetes.io/component"] == "network-policy" {
		return p.Status.Phase == corev1.PodRunning
	}
	return isReady(p)
}

// runControllers does the work of the controllers and of the scheduler for Allod's DaemonSet and
// Deployment, until the cleanup of the calling Ginkgo node.
func (c *cluster) runControllers() {
	ctx, stop := context.WithCancel(c.t.Context())
	var g errgroup.Group
	g.Go(func() error {
		wait.UntilWithContext(ctx, func(ctx context.Context) {
			if err := c.reconcile(ctx); err != nil {
				GinkgoWriter.Println("controllers, which try again:", err)
			}
		}, 250*time.Millisecond)
		return nil
	})
	DeferCleanup(func() error {
		stop()
		return g.Wait()
	})
}

func (c *cluster) reconcile(ctx context.Context) error {
	w, err := c.workloads(ctx)
	create, remove, _ := w.next()
	pods := c.core.CoreV1().Pods(metav1.NamespaceSystem)
	for _, p := range create {
		_, errCreate := pods.Create(ctx, p, metav1.CreateOptions{})
		err = errors.Join(err, errCreate)
	}
	for _, p := range remove {
		err = errors.Join(err, pods.Delete(ctx, p.Name, *metav1.NewPreconditionDeleteOptions(string(p.UID))))
	}
	return err
}

// awaitRollout waits until the pods of DaemonSet and Deployment are ready and up to date, and returns
// their UIDs by name.
func (c *cluster) awaitRollout() map[string]string {
	c.t.Helper()
	uids := map[string]string{}
	await(c.t, "Allod's pods are ready and up to date", func() error {
		w, err := c.workloads(c.t.Context())
		if err != nil {
			return err
		}
		if _, _, settled := w.next(); !settled {
			return fmt.Errorf("%d pods exist", len(w.pods))
		}
		for _, p := range w.pods {
			uids[p.Name] = string(p.UID)
		}
		return nil
	})
	return uids
}
