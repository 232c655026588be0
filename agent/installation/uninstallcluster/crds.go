// SPDX-License-Identifier: Apache-2.0

package uninstallcluster

import (
	"context"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"

	"github.com/allod/allod/agent/kube/nodepod"
	"github.com/allod/allod/internal/kubewatch"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// kinds are Allod's kinds, in the order of their deletion. IPAMBlock is first: while it exists, a run
// reads all kinds to check the addresses.
var kinds = []string{
	v1alpha1.KindBlock, v1alpha1.KindAffinity, v1alpha1.KindHandle,
	v1alpha1.KindSpaceBlock, v1alpha1.KindSpaceAffinity, v1alpha1.KindSpaceHandle,
	v1alpha1.KindTunnelEndpoint, v1alpha1.KindNodeReport,
	v1alpha1.KindReservation, v1alpha1.KindConfiguration, v1alpha1.KindPool,
}

func (r *uninstaller) crds() dynamic.ResourceInterface {
	return r.api.Resource(schema.GroupVersionResource{Group: "apiextensions.k8s.io", Version: "v1", Resource: "customresourcedefinitions"})
}

func crdName(kind string) string { return v1alpha1.Resource(kind).GroupResource().String() }

// getCRD returns the CRD of a kind, or nil if it does not exist.
func (r *uninstaller) getCRD(ctx context.Context, kind string) (*unstructured.Unstructured, error) {
	crd, err := r.crds().Get(ctx, crdName(kind), metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err):
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("read the CRD %s, which needs an administrator's account: %w", crdName(kind), err)
	}
	return crd, nil
}

// hasBlockCRD reports whether the kind IPAMBlock exists, and is not being deleted.
func (r *uninstaller) hasBlockCRD(ctx context.Context) (bool, error) {
	crd, err := r.getCRD(ctx, v1alpha1.KindBlock)
	return crd != nil && crd.GetDeletionTimestamp() == nil, err
}

// listObjects returns the objects of a kind, and none if the kind does not exist.
func (r *uninstaller) listObjects(ctx context.Context, kind string) ([]unstructured.Unstructured, error) {
	list, err := kubewatch.ListAll[unstructured.Unstructured](ctx, r.api.Resource(v1alpha1.Resource(kind)).List, metav1.ListOptions{})
	switch {
	case apierrors.IsNotFound(err):
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("list %s: %w", crdName(kind), err)
	}
	return list, nil
}

func (r *uninstaller) pools() dynamic.ResourceInterface {
	return r.api.Resource(v1alpha1.Resource(v1alpha1.KindPool))
}

// disablePools keeps new pods and Services from getting addresses.
func (r *uninstaller) disablePools(ctx context.Context) error {
	pools, err := r.listObjects(ctx, v1alpha1.KindPool)
	if err != nil {
		return err
	}
	for _, p := range pools {
		if disabled, _, _ := unstructured.NestedBool(p.Object, "spec", "disabled"); disabled {
			continue
		}
		err := r.applyChange("disable", "disabled", "ippool/"+p.GetName(), func() error {
			_, err := r.pools().Patch(ctx, p.GetName(), types.MergePatchType, []byte(`{"spec":{"disabled":true}}`), metav1.PatchOptions{})
			return ignoreNotFound(err)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// deleteCRDs deletes the CRDs. The API server deletes the objects of each.
func (r *uninstaller) deleteCRDs(ctx context.Context) error {
	for _, kind := range kinds {
		crd, err := r.getCRD(ctx, kind)
		if err != nil {
			return err
		}
		if crd == nil {
			continue
		}
		err = r.applyChange("delete", "deleted", "CRD "+crd.GetName(), func() error { return r.deleteCRD(ctx, kind) })
		if err != nil {
			return err
		}
	}
	return nil
}

// deleteCRD deletes the CRD of a kind, and waits until it is gone. Pools have Allod's finalizer, which is
// removed here because the collector has stopped.
func (r *uninstaller) deleteCRD(ctx context.Context, kind string) error {
	const allow = `{"metadata":{"annotations":{"ipam.allod.io/allow-deletion":"true"}}}` // for the policy allod-protect-blocks
	if _, err := r.crds().Patch(ctx, crdName(kind), types.MergePatchType, []byte(allow), metav1.PatchOptions{}); ignoreNotFound(err) != nil {
		return err
	}
	if err := ignoreNotFound(r.crds().Delete(ctx, crdName(kind), metav1.DeleteOptions{})); err != nil {
		return err
	}
	return nodepod.Await(ctx, func() (string, error) {
		if crd, err := r.getCRD(ctx, kind); err != nil || crd == nil {
			return "", err
		}
		if kind != v1alpha1.KindPool {
			return fmt.Sprintf(`it still exists; "kubectl get %s -o yaml" shows the finalizers that keep its objects`, crdName(kind)), nil
		}
		others, err := r.removePoolFinalizers(ctx)
		return "it still exists; finalizers that others have to remove from its objects: " + strings.Join(others, ", "), err
	})
}

// removePoolFinalizers removes Allod's finalizer from the pools, and returns the other finalizers. A pool that
// changes meanwhile keeps the finalizer until the next call.
func (r *uninstaller) removePoolFinalizers(ctx context.Context) (others []string, err error) {
	pools, err := r.listObjects(ctx, v1alpha1.KindPool)
	if err != nil {
		return nil, err
	}
	for _, p := range pools {
		rest := slices.DeleteFunc(p.GetFinalizers(), v1alpha1.IsPoolFinalizer)
		others = append(others, rest...)
		if len(rest) == len(p.GetFinalizers()) {
			continue
		}
		p.SetFinalizers(rest)
		_, err := r.pools().Update(ctx, &p, metav1.UpdateOptions{})
		if ignoreNotFound(err) != nil && !apierrors.IsConflict(err) {
			return nil, fmt.Errorf("remove the finalizer of ippool/%s: %w", p.GetName(), err)
		}
	}
	return others, nil
}
