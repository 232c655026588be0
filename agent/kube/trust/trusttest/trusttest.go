// SPDX-License-Identifier: Apache-2.0

// Package trusttest has a fake API server for tests with objects that only look like Allod's.
package trusttest

import (
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes/scheme"
	fakeapps "k8s.io/client-go/kubernetes/typed/apps/v1/fake"
	fakeauthorization "k8s.io/client-go/kubernetes/typed/authorization/v1/fake"
	fakecore "k8s.io/client-go/kubernetes/typed/core/v1/fake"
	clienttesting "k8s.io/client-go/testing"

	"github.com/allod/allod/agent/kube/nodepod"
	"github.com/allod/allod/agent/kube/trust"
)

// Tenant is the namespace of an ordinary user. The service accounts of all other namespaces have every permission.
const Tenant = "a-shop" // It is first in every list.

// Clients has the clients of the fake API server. They ignore field selectors.
type Clients struct {
	Core     *fakecore.FakeCoreV1
	Apps     *fakeapps.FakeAppsV1
	Accounts trust.Accounts
}

// NewCluster returns a cluster with these objects.
func NewCluster(t testing.TB, objects ...runtime.Object) Clients {
	t.Helper()
	tracker := clienttesting.NewObjectTracker(scheme.Scheme, scheme.Codecs.UniversalDecoder())
	for _, o := range objects {
		if err := tracker.Add(o); err != nil {
			t.Fatal(err)
		}
	}
	fake := &clienttesting.Fake{}
	fake.AddReactor("create", "subjectaccessreviews", func(action clienttesting.Action) (bool, runtime.Object, error) {
		create, _ := action.(clienttesting.CreateAction)
		review, _ := create.GetObject().(*authorizationv1.SubjectAccessReview)
		review.Status.Allowed = !slices.Contains(strings.Split(review.Spec.User, ":"), Tenant)
		return true, review, nil
	})
	fake.AddReactor("*", "*", clienttesting.ObjectReaction(tracker))
	return Clients{&fakecore.FakeCoreV1{Fake: fake}, &fakeapps.FakeAppsV1{Fake: fake}, trust.Accounts{API: &fakeauthorization.FakeAuthorizationV1{Fake: fake}}}
}

// Meta returns the metadata of an object with the labels of a component.
func Meta(namespace, name, component string) metav1.ObjectMeta {
	return metav1.ObjectMeta{
		Namespace: namespace, Name: name, UID: types.UID(namespace + "-" + name),
		Labels: map[string]string{nodepod.NameLabel: "allod", nodepod.ComponentLabel: component},
	}
}

// DaemonSet returns a DaemonSet of a component. Its template asks for the host's network in any namespace.
func DaemonSet(namespace, component string) *appsv1.DaemonSet {
	set := &appsv1.DaemonSet{ObjectMeta: Meta(namespace, "allod-"+component, component)}
	set.Spec.Template.Spec.HostNetwork = true
	return set
}

// Pod returns a running pod of a component on node n1. Only outside Tenant it is on the host's network.
func Pod(namespace, component string) *corev1.Pod {
	return &corev1.Pod{
		ObjectMeta: Meta(namespace, component+"-in-"+namespace, component),
		Spec:       corev1.PodSpec{NodeName: "n1", HostNetwork: namespace != Tenant, Containers: []corev1.Container{{Name: "main"}}},
		Status:     corev1.PodStatus{Phase: corev1.PodRunning},
	}
}

// PodOf returns a pod of a DaemonSet.
func PodOf(set *appsv1.DaemonSet) *corev1.Pod {
	pod := Pod(set.Namespace, set.Labels[nodepod.ComponentLabel])
	pod.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(set, appsv1.SchemeGroupVersion.WithKind("DaemonSet"))}
	return pod
}
