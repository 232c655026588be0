// SPDX-License-Identifier: Apache-2.0

// Package trust decides whether a pod or a workload is Allod's own.
//
// A user who may edit one namespace can give any object there any name, labels and owner references, and can write
// anything into the template of a workload. So these only select the candidates. The proof is something that an
// administrator has allowed: for a pod the host's network, and for a workload a permission in the whole cluster.
package trust

import (
	"context"
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	authorizationclient "k8s.io/client-go/kubernetes/typed/authorization/v1"

	"github.com/allod/allod/agent/kube/nodepod"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// Selector returns the label selector for the candidates of a component.
func Selector(component string) string {
	return nodepod.NameLabel + "=allod," + nodepod.ComponentLabel + "=" + component
}

// IsOwnPod reports whether a pod is Allod's own pod of a component.
func IsOwnPod(pod *corev1.Pod, component string) bool {
	return ComponentOf(pod.Labels, pod.Spec.HostNetwork) == component
}

// ComponentOf returns the component of one of Allod's own pods, and "" for any other pod.
func ComponentOf(podLabels labels.Set, hasHostNetwork bool) string {
	if !hasHostNetwork || podLabels[nodepod.NameLabel] != "allod" {
		return ""
	}
	return podLabels[nodepod.ComponentLabel]
}

// IsControlledBy reports whether one of the DaemonSets controls a pod. An owner reference can have any UID, so the
// namespaces must be equal too.
func IsControlledBy(pod *corev1.Pod, sets []appsv1.DaemonSet) bool {
	return slices.ContainsFunc(sets, func(set appsv1.DaemonSet) bool {
		return set.Namespace == pod.Namespace && metav1.IsControlledBy(pod, &set)
	})
}

// AmbiguousError says that Allod seems to be installed in several namespaces.
type AmbiguousError struct {
	Objects    string // what was found, in the plural
	Namespaces []string
}

func (e *AmbiguousError) Error() string {
	return fmt.Sprintf("several namespaces have %s: %s; a cluster can have only one installation, so delete those that do not belong to it",
		e.Objects, strings.Join(e.Namespaces, ", "))
}

// CheckOneNamespace returns an [AmbiguousError] if the namespaces of some objects differ.
func CheckOneNamespace(objects string, namespaces []string) error {
	distinct := slices.Compact(slices.Sorted(slices.Values(namespaces)))
	if len(distinct) > 1 {
		return &AmbiguousError{Objects: objects, Namespaces: distinct}
	}
	return nil
}

// Permission is a permission in the whole cluster, which no role of a namespace can grant.
type Permission struct{ Verb, Group, Resource, Subresource string }

func (p Permission) String() string {
	return strings.TrimSuffix(p.Verb+" "+p.Resource+"/"+p.Subresource, "/")
}

// The permissions that prove a workload of Allod. The manifests of every release grant them.
var (
	WriteBlocks  = Permission{Verb: "update", Group: v1alpha1.Group, Resource: v1alpha1.Resource(v1alpha1.KindBlock).Resource} // agent and collector
	ReadPolicies = Permission{Verb: "list", Group: "networking.k8s.io", Resource: "networkpolicies"}                           // enforcer
)

// Accounts asks the API server about the service accounts of workloads. It needs an administrator's account.
type Accounts struct {
	API authorizationclient.SubjectAccessReviewsGetter
}

// HasPermission reports whether the service account of a pod template in a namespace has a permission. Unlike the
// host's network, this proof also works for a workload that has no pods.
func (a Accounts) HasPermission(ctx context.Context, namespace string, template *corev1.PodTemplateSpec, p Permission) (bool, error) {
	account := template.Spec.ServiceAccountName
	if account == "" {
		account = "default"
	}
	review, err := a.API.SubjectAccessReviews().Create(ctx, &authorizationv1.SubjectAccessReview{
		Spec: authorizationv1.SubjectAccessReviewSpec{
			User:               "system:serviceaccount:" + namespace + ":" + account,
			Groups:             []string{"system:serviceaccounts", "system:serviceaccounts:" + namespace, "system:authenticated"},
			ResourceAttributes: &authorizationv1.ResourceAttributes{Verb: p.Verb, Group: p.Group, Resource: p.Resource, Subresource: p.Subresource},
		},
	}, metav1.CreateOptions{})
	if err != nil {
		return false, fmt.Errorf("check the permissions of ServiceAccount %s/%s, which needs an administrator's account: %w", namespace, account, err)
	}
	return review.Status.Allowed, nil
}

// SplitDaemonSets separates the DaemonSets whose service account has a permission from the others.
func (a Accounts) SplitDaemonSets(ctx context.Context, sets []appsv1.DaemonSet, p Permission) (proven, others []appsv1.DaemonSet, err error) {
	for _, set := range sets {
		isProven, err := a.HasPermission(ctx, set.Namespace, &set.Spec.Template, p)
		if err != nil {
			return nil, nil, err
		}
		if isProven {
			proven = append(proven, set)
		} else {
			others = append(others, set)
		}
	}
	return proven, others, nil
}
