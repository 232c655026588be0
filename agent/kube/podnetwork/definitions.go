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
		networks[o.GetNamespace()+"/"+o.GetName()] = parseObject(o)
	})
	if err != nil && !apierrors.IsNotFound(err) {
		return nil, err
	}
	return networks, nil
}

// ReadDefinition returns one network, or the zero value if it does not exist.
func ReadDefinition(ctx context.Context, api dynamic.Interface, namespace, name string) (Network, error) {
	o, err := api.Resource(DefinitionResource).Namespace(namespace).Get(ctx, name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return Network{}, nil
	}
	if err != nil {
		return Network{}, err
	}
	return parseObject(o), nil
}

func parseObject(o *unstructured.Unstructured) Network {
	config, _, _ := unstructured.NestedString(o.Object, "spec", "config")
	network := ParseDefinition(config, o.GetName())
	network.Config = config
	return network
}
