// SPDX-License-Identifier: Apache-2.0

package uninstallcluster

import (
	"context"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
)

// The policies that protect the CRDs have a label, because kustomize may have changed their names. No tool deletes them,
// because they have a finalizer and the annotations of the CRDs.
const (
	protectionLabel     = "ipam.allod.io/protects=crds"
	protectionFinalizer = "ipam.allod.io/protects-crds"
)

// deleteProtections deletes these policies and their bindings. The CRDs must be gone.
func (r *uninstaller) deleteProtections(ctx context.Context) error {
	const release = `{"metadata":{"$deleteFromPrimitiveList/finalizers":["` + protectionFinalizer + `"]}}`
	for _, resource := range []string{"validatingadmissionpolicybindings", "validatingadmissionpolicies"} {
		objects := r.api.Resource(schema.GroupVersionResource{Group: "admissionregistration.k8s.io", Version: "v1", Resource: resource})
		list, err := objects.List(ctx, metav1.ListOptions{LabelSelector: protectionLabel})
		if err != nil {
			return fmt.Errorf("list the %s: %w", resource, err)
		}
		for _, o := range list.Items {
			err := r.applyChange("delete", "deleted", o.GetKind()+" "+o.GetName(), func() error {
				if _, err := objects.Patch(ctx, o.GetName(), types.StrategicMergePatchType, []byte(release), metav1.PatchOptions{}); err != nil {
					return ignoreNotFound(err)
				}
				return ignoreNotFound(objects.Delete(ctx, o.GetName(), metav1.DeleteOptions{}))
			})
			if err != nil {
				return err
			}
		}
	}
	return nil
}
