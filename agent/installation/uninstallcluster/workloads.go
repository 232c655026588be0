// SPDX-License-Identifier: Apache-2.0

package uninstallcluster

import (
	"context"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/agent/kube/nodepod"
	"github.com/allod/allod/agent/kube/trust"
	"github.com/allod/allod/internal/kubeobjects"
	"github.com/allod/allod/internal/kubewatch"
	"github.com/allod/allod/internal/plaintext"
)

// stopLabel is a label that no node has. A DaemonSet that selects it has no pods.
const stopLabel = annotation.Prefix + "uninstalled"

// findDaemonSets returns the DaemonSets of a component whose service account has a permission.
func (r *uninstaller) findDaemonSets(ctx context.Context, component string, proof trust.Permission) ([]appsv1.DaemonSet, error) {
	list, err := r.apps.DaemonSets("").List(ctx, metav1.ListOptions{LabelSelector: trust.Selector(component)})
	if err != nil {
		return nil, fmt.Errorf("list DaemonSets, which needs an administrator's account: %w", err)
	}
	own, others, err := r.accounts.SplitDaemonSets(ctx, list.Items, proof)
	for _, set := range others {
		r.sayIgnored("DaemonSet", &set, proof)
	}
	return own, err
}

func (r *uninstaller) sayIgnored(kind string, o metav1.Object, proof trust.Permission) {
	r.Say("ignored %s %s/%s: it has Allod's labels, but its service account may not %s", kind, o.GetNamespace(), o.GetName(), proof)
}

func (r *uninstaller) listOwnPods(ctx context.Context, component string) ([]corev1.Pod, error) {
	list, err := kubewatch.ListAll[corev1.Pod](ctx, r.core.Pods("").List, metav1.ListOptions{LabelSelector: trust.Selector(component)})
	if err != nil {
		return nil, fmt.Errorf("list Allod's pods: %w", err)
	}
	return slices.DeleteFunc(list, func(p corev1.Pod) bool { return !trust.IsOwnPod(&p, component) }), nil
}

// stopAgents ends the pods of the node agent with a node selector that matches no node. It does not delete
// the DaemonSet, because a repeated run needs it as the model for the pods that clean the nodes.
func (r *uninstaller) stopAgents(ctx context.Context, in installation) error {
	return r.stopDaemonSets(ctx, nodepod.OfAgent, in.agents)
}

// stopEnforcers ends the pods that enforce NetworkPolicies. It must run before the nodes are cleaned, because
// an enforcer would write its rules again.
func (r *uninstaller) stopEnforcers(ctx context.Context) error {
	sets, err := r.findDaemonSets(ctx, nodepod.OfEnforcer, trust.ReadPolicies)
	if err != nil {
		return err
	}
	return r.stopDaemonSets(ctx, nodepod.OfEnforcer, sets)
}

// stopDaemonSets makes the DaemonSets of a component select no node, and waits for their pods to end.
func (r *uninstaller) stopDaemonSets(ctx context.Context, component string, sets []appsv1.DaemonSet) error {
	for _, set := range sets {
		if set.Spec.Template.Spec.NodeSelector[stopLabel] != "" {
			continue
		}
		err := r.applyChange("stop", "stopped", "DaemonSet "+set.Namespace+"/"+set.Name, func() error {
			patch := fmt.Appendf(nil, `{"spec":{"template":{"spec":{"nodeSelector":{%q:"true"}}}}}`, stopLabel)
			_, err := r.apps.DaemonSets(set.Namespace).Patch(ctx, set.Name, types.MergePatchType, patch, metav1.PatchOptions{})
			return err
		})
		if err != nil {
			return err
		}
	}
	return r.waitForPodsToEnd(ctx, component, r.isSkipped)
}

// stopCollectors scales the collectors to zero, and waits for their pods to end. It must run before the Lease
// and the finalizers are removed, because a collector would write them again.
func (r *uninstaller) stopCollectors(ctx context.Context) error {
	all, err := r.apps.Deployments("").List(ctx, metav1.ListOptions{LabelSelector: trust.Selector(nodepod.OfCollector)})
	if err != nil {
		return fmt.Errorf("list Deployments: %w", err)
	}
	for _, d := range all.Items {
		if ptr.Deref(d.Spec.Replicas, 1) == 0 {
			continue
		}
		isOwn, err := r.accounts.HasPermission(ctx, d.Namespace, &d.Spec.Template, trust.WriteBlocks)
		if err != nil {
			return err
		}
		if !isOwn {
			r.sayIgnored("Deployment", &d, trust.WriteBlocks)
			continue
		}
		err = r.applyChange("stop", "stopped", "Deployment "+d.Namespace+"/"+d.Name, func() error {
			_, err := r.apps.Deployments(d.Namespace).Patch(ctx, d.Name, types.MergePatchType, []byte(`{"spec":{"replicas":0}}`), metav1.PatchOptions{})
			return err
		})
		if err != nil {
			return err
		}
	}
	nodes, err := kubewatch.ListAll[corev1.Node](ctx, r.core.Nodes().List, metav1.ListOptions{})
	if err != nil {
		return fmt.Errorf("list nodes: %w", err)
	}
	silent := map[string]bool{}
	for _, n := range nodes {
		silent[n.Name] = !kubeobjects.ReadNodeState(&n).IsReporting()
	}
	return r.waitForPodsToEnd(ctx, nodepod.OfCollector, func(node string) bool { return silent[node] })
}

// waitForPodsToEnd waits until a component has no pods that may run, except on the ignored nodes.
func (r *uninstaller) waitForPodsToEnd(ctx context.Context, component string, ignored func(node string) bool) error {
	if r.DryRun {
		return nil
	}
	return nodepod.Await(ctx, func() (string, error) {
		pods, err := r.listOwnPods(ctx, component)
		if err != nil {
			return "", err
		}
		var left []string
		for _, p := range pods {
			if !kubeobjects.HasEnded(&p) && !ignored(p.Spec.NodeName) {
				left = append(left, p.Namespace+"/"+p.Name+" on node "+p.Spec.NodeName)
			}
		}
		if left == nil {
			return "", nil
		}
		return "these pods have not ended: " + plaintext.FirstFew(left) + "; look at their kubelets, and suspend any tool that restores Allod's manifests", nil
	})
}

// deleteLeases deletes the collector's Lease in every namespace. An installation that has moved has two.
func (r *uninstaller) deleteLeases(ctx context.Context) error {
	leases := r.api.Resource(coordinationv1.SchemeGroupVersion.WithResource("leases"))
	all, err := leases.List(ctx, metav1.ListOptions{FieldSelector: metav1.ObjectNameField + "=" + config.DefaultLeaseName})
	if err != nil {
		return fmt.Errorf("list Leases: %w", err)
	}
	for _, l := range all.Items {
		err := r.applyChange("delete", "deleted", "Lease "+l.GetNamespace()+"/"+l.GetName(), func() error {
			return ignoreNotFound(leases.Namespace(l.GetNamespace()).Delete(ctx, l.GetName(), metav1.DeleteOptions{}))
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func ignoreNotFound(err error) error {
	if apierrors.IsNotFound(err) {
		return nil
	}
	return err
}
