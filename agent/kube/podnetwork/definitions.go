// SPDX-License-Identifier: Apache-2.0

package podnetwork

import (
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"

	"github.com/allod/allod/agent/kube/apiclient"
)

// DefinitionResource is the resource of NetworkAttachmentDefinitions.
var DefinitionResource = schema.GroupVersionResource{Group: "k8s.cni.cncf.io", Version: "v1", Resource: "network-attachment-definitions"}

// ListDefinitions returns the networks by NAMESPACE/NAME. A cluster without their CRD has none.
func ListDefinitions(ctx context.Context, cfg *rest.Config) (map[string]Network, error) {
	api, err := apiclient.Dynamic(cfg)
	if err != nil {
		return nil, err
	}
	networks := map[string]Network{}
	for options := (metav1.ListOptions{Limit: 500}); ; {
		page, err := api.Resource(DefinitionResource).List(ctx, options)
		if apierrors.IsNotFound(err) {
			return networks, nil
		}
		if err != nil {
			return nil, err
		}
		for _, o := range page.Items {
			config, _, _ := unstructured.NestedString(o.Object, "spec", "config")
			networks[o.GetNamespace()+"/"+o.GetName()] = ParseDefinition(config, o.GetName())
		}
		if options.Continue = page.GetContinue(); options.Continue == "" {
			return networks, nil
		}
	}
}
