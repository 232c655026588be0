// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubevirt

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"

	"github.com/allod/allod/test/fixture/suite"
)

// vmNamespace is the namespace of the VM in the manual.
const vmNamespace = "shop"

type fields = map[string]any

// userClient returns the administrator's client for a resource in the namespace of the VMs.
func userClient(resource schema.GroupVersionResource) dynamic.ResourceInterface {
	return cluster.Kinds.Resource(resource).Namespace(vmNamespace)
}

// readField returns the value at a path such as "status.phase" as text, or "" if there is none.
func readField(object *unstructured.Unstructured, path string) string {
	value, found, err := unstructured.NestedFieldNoCopy(object.Object, strings.Split(path, ".")...)
	if err != nil || !found {
		return ""
	}
	return fmt.Sprint(value)
}

// awaitField waits until the value at a path is want, and returns the object.
func awaitField(ctx context.Context, resource schema.GroupVersionResource, name, path, want string) *unstructured.Unstructured {
	GinkgoHelper()
	var object *unstructured.Unstructured
	Eventually(ctx, func(g Gomega) {
		var err error
		object, err = userClient(resource).Get(ctx, name, metav1.GetOptions{})
		g.Expect(err).NotTo(HaveOccurred())
		g.Expect(readField(object, path)).To(Equal(want), "%s of %s %s, with the status %v", path, resource.Resource, name, object.Object["status"])
	}).Should(Succeed())
	return object
}

// awaitRemoval waits until an object no longer exists, which needs KubeVirt to drop its finalizers.
func awaitRemoval(ctx context.Context, resource schema.GroupVersionResource, name string) {
	GinkgoHelper()
	Eventually(ctx, func() error {
		_, err := userClient(resource).Get(ctx, name, metav1.GetOptions{})
		return err
	}).Should(Satisfy(apierrors.IsNotFound), "%s %s still exists", resource.Resource, name)
}

func deleteObject(ctx context.Context, resource schema.GroupVersionResource, name string) {
	GinkgoHelper()
	Expect(userClient(resource).Delete(ctx, name, metav1.DeleteOptions{})).To(Succeed())
}

// patchObject applies a JSON merge patch.
func patchObject(ctx context.Context, client dynamic.ResourceInterface, name string, changes fields, subresource ...string) {
	GinkgoHelper()
	text := suite.Must(json.Marshal(changes))
	suite.Must(client.Patch(ctx, name, types.MergePatchType, text, metav1.PatchOptions{}, subresource...))
}
