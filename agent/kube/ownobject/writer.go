// SPDX-License-Identifier: Apache-2.0

// Package ownobject writes an object that belongs to one node, such as its TunnelEndpoint. Others hardly ever change
// such an object, so most writes need no read.
package ownobject

import (
	"context"
	"sync/atomic"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Client has the calls of a typed client of Kubernetes that a Writer makes.
type Client[P any] interface {
	Get(ctx context.Context, name string, o metav1.GetOptions) (P, error)
	Create(ctx context.Context, object P, o metav1.CreateOptions) (P, error)
	Update(ctx context.Context, object P, o metav1.UpdateOptions) (P, error)
}

// Pointer is a pointer to an object of the type O.
type Pointer[O any] interface {
	*O
	metav1.Object
	DeepCopy() *O
}

// Writer creates or updates an object. Its method is safe for concurrent use.
type Writer[O any, P Pointer[O]] struct {
	Client Client[P]

	last atomic.Pointer[O] // the answer to the last call
}

// Write stores the object as edit leaves it. edit gets a copy of the stored object, or an empty one, and reports
// whether it has changed that. Write returns the written object, or nil if the stored one needs no change.
//
// To save a read, Write first tries to update the object that it has seen last. Otherwise it reads with the given
// options.
func (w *Writer[O, P]) Write(ctx context.Context, name string, read metav1.GetOptions, edit func(P) bool) (P, error) {
	if last := P(w.last.Swap(nil)); last != nil && last.GetName() == name {
		if o := P(last.DeepCopy()); edit(o) {
			updated, err := w.remember(w.Client.Update(ctx, o, metav1.UpdateOptions{}))
			wasOutdated := apierrors.IsConflict(err) || apierrors.IsNotFound(err)
			if !wasOutdated {
				return updated, err
			}
		}
	}

	stored, err := w.Client.Get(ctx, name, read)
	if apierrors.IsNotFound(err) {
		o := P(new(O))
		o.SetName(name)
		edit(o)
		return w.remember(w.Client.Create(ctx, o, metav1.CreateOptions{}))
	}
	if err != nil {
		return nil, err
	}
	if o := P(stored.DeepCopy()); edit(o) {
		return w.remember(w.Client.Update(ctx, o, metav1.UpdateOptions{}))
	}
	w.last.Store(stored)
	return nil, nil
}

func (w *Writer[O, P]) remember(written P, err error) (P, error) {
	if err != nil {
		return nil, err
	}
	w.last.Store(written)
	return written, nil
}
