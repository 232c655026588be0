// SPDX-License-Identifier: Apache-2.0

package kubewatch

import (
	"context"
	"fmt"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/tools/cache"
)

// entry is a trimmed object with its key. It is a runtime.Object so that lists can contain it.
type entry[K comparable, V any] struct {
	key   K
	value V
}

// GetObjectKind implements runtime.Object.
func (entry[K, V]) GetObjectKind() schema.ObjectKind { return schema.EmptyObjectKind }

// DeepCopyObject implements runtime.Object. An entry does not change.
func (e entry[K, V]) DeepCopyObject() runtime.Object { return e }

func (w *Objects[K, V]) trimToEntry(o any) (entry[K, V], error) {
	if e, ok := o.(entry[K, V]); ok {
		return e, nil
	}
	if m, ok := o.(metav1.Object); ok {
		if key, value, ok := w.source.Trim(m); ok {
			return entry[K, V]{key, value}, nil
		}
	}
	return entry[K, V]{}, fmt.Errorf("%s: the API server sent a %T", w.source.Resource, o)
}

// list reads all objects, in pages of the size in o. It trims each page before it reads the next:
// the untrimmed pods of a large cluster take gigabytes. A watch needs all objects of one revision, so its list fails when
// the token expires.
func (w *Objects[K, V]) list(ctx context.Context, o metav1.ListOptions, isForWatch bool, progress func(n int)) (*internalversion.List, error) {
	all := &internalversion.List{}
	for {
		page, err := w.source.Server.ListWithContext(ctx, o)
		if resumed, ok := ResumeList(o, err); ok && !isForWatch {
			if o = resumed; o.Continue == "" {
				all.Items = nil
			}
			continue
		}
		if err != nil {
			return nil, err
		}
		m, err := meta.ListAccessor(page)
		if err != nil {
			return nil, err
		}
		if err := meta.EachListItem(page, func(o runtime.Object) error {
			e, err := w.trimToEntry(o)
			all.Items = append(all.Items, e)
			return err
		}); err != nil {
			return nil, err
		}
		progress(len(all.Items))
		all.ResourceVersion = m.GetResourceVersion()
		if m.GetContinue() == "" {
			return all, nil
		}
		o = metav1.ListOptions{Limit: o.Limit, Continue: m.GetContinue()} // the token of Continue contains the revision
	}
}

// Fill reads all objects once, for a user that does not call Run. After each page it calls progress
// with the number of objects read so far.
func (w *Objects[K, V]) Fill(ctx context.Context, progress func(n int)) error {
	const isForWatch = false
	all, err := w.list(ctx, metav1.ListOptions{Limit: PageSize}, isForWatch, progress)
	if err != nil {
		return fmt.Errorf("list %s: %w", w.source.Resource, AdvisedIn(w.source.Group, err, "the verb list on "+w.source.Resource))
	}
	items := make([]any, 0, len(all.Items))
	for _, e := range all.Items {
		items = append(items, e)
	}
	return w.Set(items)
}

// Set replaces all objects, for a user that does not call Run.
func (w *Objects[K, V]) Set(objects []any) error { return store[K, V]{w}.Replace(objects, "") }

// store receives the objects from the reflector.
type store[K comparable, V any] struct{ *Objects[K, V] }

// A TransformingStore trims the objects of a streamed list one by one, as they arrive.
var _ cache.TransformingStore = store[string, int]{}

// Transformer implements cache.TransformingStore.
func (s store[K, V]) Transformer() cache.TransformFunc {
	return func(o any) (any, error) { return s.trimToEntry(o) }
}

// Replace implements cache.ReflectorStore.
func (s store[K, V]) Replace(list []any, _ string) error {
	items := make(map[K]V, len(list))
	for _, o := range list {
		e, err := s.trimToEntry(o)
		if err != nil {
			return err
		}
		items[e.key] = e.value
	}
	s.replace(items)
	s.source.Observe(Event[K, V]{IsList: true})
	return nil
}

// Add implements cache.ReflectorStore.
func (s store[K, V]) Add(o any) error {
	e, err := s.trimToEntry(o)
	if err != nil {
		return err
	}
	s.mu.Lock()
	before := s.items[e.key]
	s.items[e.key] = e.value
	s.source.KeyChanged(e.key)
	s.mu.Unlock()
	s.source.Observe(Event[K, V]{Key: e.key, Before: before, After: e.value, ResourceVersion: resourceVersionOf(o)})
	if !s.source.Same(before, e.value) {
		s.source.Changed()
	}
	return nil
}

// Update implements cache.ReflectorStore.
func (s store[K, V]) Update(o any) error { return s.Add(o) }

// Delete implements cache.ReflectorStore.
func (s store[K, V]) Delete(o any) error {
	e, err := s.trimToEntry(o)
	if err != nil {
		return err
	}
	s.mu.Lock()
	before := s.items[e.key]
	delete(s.items, e.key)
	s.source.KeyChanged(e.key)
	s.mu.Unlock()
	s.gone.Notify()
	s.source.Observe(Event[K, V]{Key: e.key, Before: before, ResourceVersion: resourceVersionOf(o)})
	if !s.source.Same(before, *new(V)) {
		s.source.Changed()
	}
	return nil
}

// resourceVersionOf returns the resource version of the object of an event, which arrives untrimmed.
func resourceVersionOf(o any) string {
	if m, ok := o.(metav1.Object); ok {
		return m.GetResourceVersion()
	}
	return ""
}

// Resync implements cache.ReflectorStore: there is nothing to repeat.
func (store[K, V]) Resync() error { return nil }
