// SPDX-License-Identifier: Apache-2.0

package networkpolicy

import (
	"context"
	"sync/atomic"

	"github.com/allod/allod/internal/kubewatch"
)

// watch has the objects of a source, and calls the API server only between start and stop.
type watch[V any] struct {
	*kubewatch.Objects[string, V]
	source   kubewatch.Source[string, V]
	isSynced atomic.Bool        // the first list is complete
	cancel   context.CancelFunc // nil before start
}

func newWatch[V any](source kubewatch.Source[string, V]) *watch[V] {
	return &watch[V]{Objects: kubewatch.New(source), source: source}
}

// start does nothing if the watch runs already.
func (w *watch[V]) start(ctx context.Context) {
	if w.cancel != nil {
		return
	}
	ctx, w.cancel = context.WithCancel(ctx) //nolint:gosec // stop calls it
	go w.Run(ctx)
	go func() {
		if w.Wait(ctx) == nil {
			w.isSynced.Store(true)
			w.source.Changed()
		}
	}()
}

// stop returns an empty watch of the same source, which can be started.
func (w *watch[V]) stop() *watch[V] {
	if w.cancel == nil {
		return w
	}
	w.cancel()
	return newWatch(w.source)
}
