// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"context"
	"fmt"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/dynamic"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// AwaitFence returns when the policy of manifests/rbac/fence.yaml holds for a node's token. The API
// server takes up a new policy after about a second.
func (s *Server) AwaitFence(ctx context.Context, token string) error {
	client, err := dynamic.NewForConfig(s.ConfigFor(token))
	if err != nil {
		return err
	}
	foreign := &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": v1alpha1.APIVersion, "kind": v1alpha1.KindAffinity,
		"metadata": map[string]any{"name": "nobody.192-0-2-0-26"},
		"spec":     map[string]any{"name": "nobody", "cidr": "192.0.2.0/26"},
	}}
	return await(ctx, "the API server fences the node", func(ctx context.Context) (fault, err error) {
		_, err = client.Resource(v1alpha1.Resource(v1alpha1.KindAffinity)).Create(ctx, foreign, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
		if err == nil || !strings.Contains(err.Error(), "may not write an affinity") {
			return fmt.Errorf("the creation of another node's affinity is answered with: %v", err), nil //nolint:errorlint // err can be nil
		}
		return nil, nil
	})
}
