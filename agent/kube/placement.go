// SPDX-License-Identifier: Apache-2.0

package kube

import (
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/selection"
	"k8s.io/client-go/kubernetes/scheme"
	scheduling "k8s.io/component-helpers/scheduling/corev1"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"
	"k8s.io/klog/v2"

	"github.com/allod/allod/internal/kubewatch"
)

// nodePageSize is the page size of the lists of nodes.
const nodePageSize = 100

// Outside looks for a node outside selector on which the pod could be scheduled, according to the pod's node
// selector, required node affinity and tolerations. It returns the node's name, or "" if there is none.
func (r *Reader) Outside(ctx context.Context, namespace, name, selector string) (string, error) {
	parsed, err := labels.Parse(selector)
	if err != nil {
		return "", fmt.Errorf("node selector %q: %w", selector, err)
	}
	var pod corev1.Pod
	if err := r.core.Get().Namespace(namespace).Resource("pods").Name(name).Do(ctx).Into(&pod); err != nil {
		return "", fmt.Errorf("read pod %s/%s: %w", namespace, name, kubewatch.Advised(err, "the verb get on pods"))
	}
	terms, _ := parsed.Requirements()
	isOutside := func(n corev1.Node) bool { return !parsed.Matches(labels.Set(n.Labels)) && CanSchedule(&pod, &n) }
	for _, term := range terms { // a node is outside if it fails one term, so only such nodes are listed
		which := labels.SelectorFromSet(pod.Spec.NodeSelector).Add(negateTerm(term)...)
		o := metav1.ListOptions{LabelSelector: which.String(), Limit: nodePageSize}
		for {
			var page corev1.NodeList
			if err := r.core.Get().Resource("nodes").VersionedParams(&o, scheme.ParameterCodec).Do(ctx).Into(&page); err != nil {
				return "", fmt.Errorf("list nodes: %w", err)
			}
			if i := slices.IndexFunc(page.Items, isOutside); i >= 0 {
				return page.Items[i].Name, nil
			}
			if page.Continue == "" {
				break
			}
			o.Continue = page.Continue
		}
	}
	return "", nil
}

var opposites = map[selection.Operator]selection.Operator{
	selection.Equals: selection.NotIn, selection.DoubleEquals: selection.NotIn, selection.In: selection.NotIn,
	selection.NotEquals: selection.In, selection.NotIn: selection.In,
	selection.Exists: selection.DoesNotExist, selection.DoesNotExist: selection.Exists,
}

// negateTerm returns the opposite of a term of a label selector. It returns nil for a comparison of numbers, which
// has no opposite. The caller then lists the nodes without this filter.
func negateTerm(term labels.Requirement) []labels.Requirement {
	opposite, err := labels.NewRequirement(term.Key(), opposites[term.Operator()], term.ValuesUnsorted())
	if err != nil {
		return nil
	}
	return []labels.Requirement{*opposite}
}

// CanSchedule reports whether the scheduler could bind pod to node. Taints that Kubernetes sets for the state of
// a node do not count, because they go away: a node that is cordoned today can get the pod tomorrow.
func CanSchedule(pod *corev1.Pod, node *corev1.Node) bool {
	matches, _ := nodeaffinity.GetRequiredNodeAffinity(pod).Match(node) // an invalid term matches no node
	const allowComparisons = true                                       // tolerations may have the operators Lt and Gt

	_, repelled := scheduling.FindMatchingUntoleratedTaint(klog.Logger{}, node.Spec.Taints, pod.Spec.Tolerations, func(t *corev1.Taint) bool {
		return t.Effect != corev1.TaintEffectPreferNoSchedule && !strings.HasPrefix(t.Key, "node.kubernetes.io/")
	}, allowComparisons)
	return matches && !repelled
}
