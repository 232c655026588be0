// SPDX-License-Identifier: Apache-2.0

package kubewatch

import (
	"context"
	"errors"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
)

// These functions read a list of the API server page by page, also if that takes longer than its token lasts.

// PageSize is the number of objects in a page, unless the caller's options have a limit.
const PageSize = 500

// ListFunc is the method List of a client.
type ListFunc[L runtime.Object] = func(context.Context, metav1.ListOptions) (L, error)

// ListItem is the pointer to an item of a list, such as *corev1.Pod.
type ListItem[T any] interface {
	*T
	metav1.Object
}

// ResumeList returns the options with which a list goes on after the request o has failed with err, or false if it cannot.
//
// A token expires with its revision, after some minutes. The API server then offers one that continues at the newest
// revision, so the list still has every object that exists from its start to its end. But no watch can start from
// it. Without that offer the list starts again as one page, which cannot expire.
func ResumeList(o metav1.ListOptions, err error) (metav1.ListOptions, bool) {
	status, isAnswer := errors.AsType[*apierrors.StatusError](err)
	if o.Continue == "" || !isAnswer || !apierrors.IsResourceExpired(err) {
		return o, false
	}
	if offered := status.Status().Continue; offered != "" && offered != o.Continue {
		o.Continue = offered
	} else {
		o.Continue, o.Limit = "", 0
	}
	return o, true
}

// TryEach calls visit once for each object, and stops at its first error. It keeps one page in memory.
func TryEach[T any, O ListItem[T], L runtime.Object](ctx context.Context, list ListFunc[L], o metav1.ListOptions, visit func(O) error) error {
	if o.Limit == 0 {
		o.Limit = PageSize
	}
	visited := map[types.NamespacedName]bool{} // for a list that starts again
	visitOnce := func(item runtime.Object) error {
		object, ok := item.(O)
		if !ok {
			return fmt.Errorf("the list has a %T", item)
		}
		name := types.NamespacedName{Namespace: object.GetNamespace(), Name: object.GetName()}
		if visited[name] {
			return nil
		}
		visited[name] = true
		return visit(object)
	}
	for {
		page, err := list(ctx, o)
		if resumed, ok := ResumeList(o, err); ok {
			o = resumed
			continue
		}
		if err != nil {
			return err
		}
		if err := meta.EachListItem(page, visitOnce); err != nil {
			return err
		}
		position, err := meta.ListAccessor(page)
		if err != nil {
			return err
		}
		if o.Continue = position.GetContinue(); o.Continue == "" {
			return nil
		}
	}
}

// ForEach is [TryEach] for a visit that cannot fail.
func ForEach[T any, O ListItem[T], L runtime.Object](ctx context.Context, list ListFunc[L], o metav1.ListOptions, visit func(O)) error {
	return TryEach(ctx, list, o, func(object O) error {
		visit(object)
		return nil
	})
}

// ListAll returns all objects.
func ListAll[T any, O ListItem[T], L runtime.Object](ctx context.Context, list ListFunc[L], o metav1.ListOptions) (all []T, err error) {
	err = ForEach(ctx, list, o, func(object O) { all = append(all, *object) })
	return all, err
}
