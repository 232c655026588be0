// SPDX-License-Identifier: Apache-2.0

package trust_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	clienttesting "k8s.io/client-go/testing"

	"github.com/allod/allod/agent/kube/nodepod"
	"github.com/allod/allod/agent/kube/trust"
	"github.com/allod/allod/agent/kube/trust/trusttest"
)

func TestOwnPodOfDaemonSet(t *testing.T) {
	set := trusttest.DaemonSet("lab", nodepod.OfAgent)
	for name, tt := range map[string]struct {
		change              func(*corev1.Pod)
		isOwn, isControlled bool
	}{
		"the agent":          {func(*corev1.Pod) {}, true, true},
		"on the pod network": {func(p *corev1.Pod) { p.Spec.HostNetwork = false }, false, true},
		"another program":    {func(p *corev1.Pod) { p.Labels[nodepod.NameLabel] = "other" }, false, true},
		"another component":  {func(p *corev1.Pod) { p.Labels[nodepod.ComponentLabel] = nodepod.OfCollector }, false, true},
		"no owner":           {func(p *corev1.Pod) { p.OwnerReferences = nil }, true, false},
		"another UID":        {func(p *corev1.Pod) { p.OwnerReferences[0].UID = "other" }, true, false},
		"another namespace":  {func(p *corev1.Pod) { p.Namespace = trusttest.Tenant }, true, false},
	} {
		pod := trusttest.PodOf(set)
		tt.change(pod)
		isOwn, isControlled := trust.IsOwnPod(pod, nodepod.OfAgent), trust.IsControlledBy(pod, []appsv1.DaemonSet{*set})
		if isOwn != tt.isOwn || isControlled != tt.isControlled {
			t.Errorf("%s: own %t, controlled %t", name, isOwn, isControlled)
		}
	}
}

// The review must name no namespace, because a user can grant a permission within their own.
func TestHasPermissionAsksAboutTheWholeCluster(t *testing.T) {
	c := trusttest.NewCluster(t)
	if _, err := c.Accounts.HasPermission(t.Context(), "lab", &corev1.PodTemplateSpec{}, trust.WriteBlocks); err != nil {
		t.Fatal(err)
	}
	want := authorizationv1.SubjectAccessReviewSpec{
		User: "system:serviceaccount:lab:default", Groups: []string{"system:serviceaccounts", "system:serviceaccounts:lab", "system:authenticated"},
		ResourceAttributes: &authorizationv1.ResourceAttributes{Verb: "update", Group: "ipam.allod.io", Resource: "ipamblocks"},
	}
	got := c.Core.Actions()[0].(clienttesting.CreateAction).GetObject().(*authorizationv1.SubjectAccessReview)
	if diff := cmp.Diff(want, got.Spec); diff != "" {
		t.Error(diff)
	}
}
