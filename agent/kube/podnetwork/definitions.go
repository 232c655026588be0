// SPDX-License-Identifier: Apache-2.0

package podnetwork

import (
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"

	"github.com/allod/allod/internal/kubewatch"
)

// DefinitionResource is the resource of NetworkAttachmentDefinitions.
var DefinitionResource = schema.GroupVersionResource{Group: "k8s.cni.cncf.io", Version: "v1", Resource: "network-attachment-definitions"}

// ListDefinitions returns the networks by NAMESPACE/NAME. A cluster without their CRD has none.
func ListDefinitions(ctx context.Context, api dynamic.Interface) (map[string]Network, error) {
	networks := map[string]Network{}
	err := kubewatch.ForEach(ctx, api.Resource(DefinitionResource).List, metav1.ListOptions{}, func(o *unstructured.Unstructured) {
		config, _, _ := unstructured.NestedString(o.Object, "spec", "config")
		networks[o.GetNamespace()+"/"+o.GetName()] = ParseDefinition(config, o.GetName())
	})
	if err != nil && !apierrors.IsNotFound(err) {
		return nil, err
	}
	return networks, nil
}
