// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"context"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// Manifest returns a YAML document with an object of Allod, such as a pool. spec has the form "a: 1, b: 2".
func Manifest(kind, name, spec string) string {
	return fmt.Sprintf("---\napiVersion: %s\nkind: %s\nmetadata: {name: %s}\nspec: {%s}\n", v1alpha1.APIVersion, kind, name, spec)
}

// DeleteRecords deletes every object of these kinds of Allod, even if it has finalizers.
func (s *Server) DeleteRecords(ctx context.Context, kinds ...string) error {
	client, err := dynamic.NewForConfig(s.Config())
	if err != nil {
		return err
	}
	for _, kind := range kinds {
		all := client.Resource(v1alpha1.Resource(kind))
		if err := all.DeleteCollection(ctx, metav1.DeleteOptions{}, metav1.ListOptions{}); err != nil {
			return fmt.Errorf("delete every %s: %w", kind, err)
		}
		left, err := all.List(ctx, metav1.ListOptions{})
		if err != nil {
			return fmt.Errorf("list every %s: %w", kind, err)
		}
		for _, o := range left.Items {
			if _, err := all.Patch(ctx, o.GetName(), types.MergePatchType, []byte(`{"metadata":{"finalizers":null}}`), metav1.PatchOptions{}); err != nil {
				return fmt.Errorf("remove the finalizers of %s %s: %w", kind, o.GetName(), err)
			}
		}
	}
	return nil
}
