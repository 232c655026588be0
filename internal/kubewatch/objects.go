// SPDX-License-Identifier: Apache-2.0

package kubewatch

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/cache"

	"github.com/allod/allod/internal/loop"
)

// Source says which objects to watch, and how to trim them.
type Source[K comparable, V any] struct {
	Resource string // "pods"
	Group    string // of a custom resource, for the advice if its CRD is missing
	Server   *cache.ListWatch
	// Trim returns the key and the trimmed copy of an object, and false for an object of another
	// type.
	Trim func(o metav1.Object) (K, V, bool)
	// Latest makes each list read the latest objects. Without it a list may come from the cache
	// of the API server: that is cheaper for the server, and never older than the last list or
	// event. Without it, too, an account that may list and not watch gets the first list.
	Latest bool
	// Otherwise tells the reader of the log the effect of a failed watch: "until they are, none
	// counts as gone".
	Otherwise string
	Log       *slog.Logger
	// Changed, unless nil, is called after each change of the objects. It must not block.
	Changed func()
	// KeyChanged, unless nil, is called before Changed with the key of each object that may have been added,
	// changed or deleted. It must neither block nor use the Objects.
	KeyChanged func(K)
	// Same, unless nil, reports that a change of one object is not worth a call of Changed. An object
	// that does not exist is the zero V.
	Same func(before, after V) bool
	// Observe, unless nil, is called after each event of the watch, in their order. It must not block.
	Observe func(Event[K, V])
}

// Event is the change of one object, or a new list of all objects.
type Event[K comparable, V any] struct {
	IsList          bool // the other fields are zero
	Key             K
	Before, After   V      // the zero V if the object does not exist
	ResourceVersion string // of the change
}

// Objects are the trimmed copies of the objects of a [Source]. They are empty before Run, Fill or
// Set. The methods are safe for concurrent use.
type Objects[K comparable, V any] struct {
	source Source[K, V]
	gone   loop.Signal
	synced chan struct{} // closed when the first list is complete

	mu      sync.RWMutex
	items   map[K]V // nil before the first list is complete
	current bool    // changes arrive; false from a fault of the watch until the next list is complete
	fault   error   // of the last call that failed; nil while a watch is open
}

// New returns the objects of a source. It does not call the API server.
func New[K comparable, V any](of Source[K, V]) *Objects[K, V] {
	if of.Changed == nil {
		of.Changed = func() {}
	}
	if of.KeyChanged == nil {
		of.KeyChanged = func(K) {}
	}
	if of.Same == nil {
		of.Same = func(V, V) bool { return false }
	}
	if of.Observe == nil {
		of.Observe = func(Event[K, V]) {}
	}
	return &Objects[K, V]{source: of, synced: make(chan struct{}), gone: loop.NewSignal()}
}

// Get returns the object with a key, and whether it exists. If current is false, changes may be
// missing: an object may have been created or deleted since.
func (w *Objects[K, V]) Get(key K) (v V, is, current bool) {
	w.mu.RLock()
	defer w.mu.RUnlock()
	v, is = w.items[key]
	return v, is, w.current
}

// GetAll returns the objects with these keys at one moment. For a missing object it returns the
// zero value.
func (w *Objects[K, V]) GetAll(keys []K) (vs []V, current bool) {
	vs = make([]V, len(keys))
	w.mu.RLock()
	defer w.mu.RUnlock()
	for i, k := range keys {
		vs[i] = w.items[k]
	}
	return vs, w.current
}

// All returns all objects, in no order.
func (w *Objects[K, V]) All() []V {
	w.mu.RLock()
	defer w.mu.RUnlock()
	return slices.AppendSeq(slices.Grow([]V(nil), len(w.items)), maps.Values(w.items))
}

// Select returns the objects that match, in no order. matches must neither block nor use the Objects.
func (w *Objects[K, V]) Select(matches func(V) bool) (selected []V) {
	w.mu.RLock()
	defer w.mu.RUnlock()
	for _, v := range w.items {
		if matches(v) {
			selected = append(selected, v)
		}
	}
	return selected
}

// Wait returns when the first list is complete. If ctx ends before, the error contains the fault
// of the list.
func (w *Objects[K, V]) Wait(ctx context.Context) error {
	select {
	case <-w.synced:
		return nil
	case <-ctx.Done():
		w.mu.RLock()
		defer w.mu.RUnlock()
		return fmt.Errorf("%s are not known yet: %w", w.source.Resource, errors.Join(context.Cause(ctx), w.fault))
	}
}

// Fault returns the fault of the watch. It returns nil while the objects are watched, and before
// the first call has failed.
func (w *Objects[K, V]) Fault() error {
	w.mu.RLock()
	defer w.mu.RUnlock()
	return w.fault
}

// Gone receives a token after an object was deleted. The channel holds one token, however many
// objects were deleted.
func (w *Objects[K, V]) Gone() <-chan struct{} { return w.gone }

// replace swaps in a complete list of the objects, and signals Gone if an earlier object is not in the list. It must
// not be called concurrently.
func (w *Objects[K, V]) replace(items map[K]V) {
	defer w.source.Changed()
	for k := range w.items { // only the caller of replace writes items
		if _, still := items[k]; !still {
			w.gone.Notify()
			break
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.items == nil {
		close(w.synced)
	}
	for _, m := range []map[K]V{w.items, items} {
		for k := range m {
			w.source.KeyChanged(k)
		}
	}
	w.items, w.current = items, true
}

// markStale notes that changes are missing from now on, until the next list is complete.
func (w *Objects[K, V]) markStale() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.current = false
}

// markWatching notes that a WATCH is open, and clears the fault. listing says that the WATCH begins with a list of
// all objects. The objects are not current until that list is complete.
func (w *Objects[K, V]) markWatching(listing bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.fault != nil {
		w.source.Log.Info(w.source.Resource + " are watched now")
	}
	w.fault, w.current = nil, !listing
}

// recordFault notes a fault, and logs it unless the last fault was the same.
func (w *Objects[K, V]) recordFault(ctx context.Context, err error) {
	if ctx.Err() != nil {
		return
	}
	err = AdvisedIn(w.source.Group, err, "the verbs list and watch on "+w.source.Resource)
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.fault == nil || serverMessage(w.fault) != serverMessage(err) {
		w.source.Log.Warn(w.source.Resource+" are not watched: "+w.source.Otherwise, "err", err)
	}
	w.fault, w.current = err, false
}
