// SPDX-License-Identifier: Apache-2.0

package pools

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// Kubernetes cannot cancel a deletion. So apply brings a pool back by renaming it twice: to a stand-in, and back to its
// name. The addresses have a pool at every moment, and the next apply goes on from wherever one was killed.

// renameTimeout limits the wait for a pool to disappear after its successor has taken over.
const renameTimeout = 30 * time.Second

// canRestore reports whether next has the addresses of a pool that is being deleted, and that no rename or split is
// meant to replace.
func canRestore(s snapshot.Snapshot, next pool.Pool) bool {
	old, exists := s.Pool(next.Name)
	if !exists || !old.Deleting || !old.Status.Finalizer || old.Spec.CIDR != next.Spec.CIDR {
		return false
	}
	successors := s.Successors(old)
	if rename := findHeir(s, old); rename.Verdict == pool.HeirFits { // Activation may not have seen the deletion yet.
		successors = append(successors, rename.To)
	}
	return !slices.ContainsFunc(successors, func(name string) bool { return name != pool.NameStandIn(old.Name) })
}

// listToRestore returns the pools among objects that are being deleted, or whose restoration is unfinished.
func listToRestore(before snapshot.Snapshot, objects []v1alpha1.Object) (names []string) {
	for _, next := range poolsAmong(objects) {
		s := before.In(next.Spec.AddressSpace)
		standIn, hasStandIn := s.Pool(pool.NameStandIn(next.Name))
		if canRestore(s, next) || (hasStandIn && slices.Contains(standIn.FormerNames, next.Name)) {
			names = append(names, next.Name)
		}
	}
	return names
}

// restorePool brings back a pool of [listToRestore], with its spec, its labels and its annotations.
func (c ClusterEditor) restorePool(ctx context.Context, before snapshot.Snapshot, name string) error {
	standIn := pool.NameStandIn(name)
	if old, _ := before.OfPool(name).Pool(name); old.Deleting {
		others, err := c.foreignFinalizers(ctx, name)
		if err != nil {
			return err
		}
		if len(others) > 0 {
			return fmt.Errorf("it has finalizers that others have to remove first: %s", strings.Join(others, ", "))
		}
		if err := c.renamePool(ctx, old, standIn); err != nil {
			return err
		}
	}
	return c.renamePool(ctx, pool.Pool{Name: standIn}, name)
}

// renamePool makes a copy of a pool, and lets that take over. The collector may have done a step already.
func (c ClusterEditor) renamePool(ctx context.Context, from pool.Pool, to string) error {
	pools := c.API.Dynamic.Resource(v1alpha1.Resource(v1alpha1.KindPool))
	old, err := pools.Get(ctx, from.Name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return nil
	}
	if err != nil {
		return err
	}
	next := &unstructured.Unstructured{Object: map[string]any{"spec": old.Object["spec"]}}
	if from.Edit != nil { // The stored spec is not in effect, and a copy with it might not take over.
		inEffect := v1alpha1.FromPool(from.WithSpec(from.Spec))
		if next.Object["spec"], err = runtime.DefaultUnstructuredConverter.ToUnstructured(&inEffect.Spec); err != nil {
			return err
		}
	}
	next.SetGroupVersionKind(old.GroupVersionKind())
	next.SetName(to)
	next.SetLabels(old.GetLabels())
	next.SetAnnotations(old.GetAnnotations())
	if _, err := pools.Create(ctx, next, metav1.CreateOptions{}); err != nil && !apierrors.IsAlreadyExists(err) {
		return err
	}
	_, err = c.Delete(ctx, []store.Ref{{Kind: store.KindPool, Name: from.Name}}, renameTimeout, output.NewProgress(io.Discard))
	if errors.Is(err, datastore.ErrNotFound) {
		return nil
	}
	return err
}

// noteRestored changes the results of these pools.
func noteRestored(done []Applied, names []string) {
	for _, name := range names {
		if a := resultOfPool(done, name); a != nil {
			a.Result = Restored
		}
	}
}
