// SPDX-License-Identifier: Apache-2.0

package kubestore

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	apiwatch "k8s.io/apimachinery/pkg/watch"

	"github.com/allod/allod/internal/kubewatch"
	"github.com/allod/allod/ipam/datastore"
)

// watchFor is the shortest time-out of a WATCH. The time-out is random, up to twice watchFor,
// as the API server's own default is.
const watchFor = 30 * time.Minute

// reopenEvery is the shortest time between two WATCH calls of one watch, so that a server that
// ends each call at once is not flooded.
const reopenEvery = time.Second

// errStopped means that the consumer has left the loop.
var errStopped = errors.New("the consumer stopped")

// watch is one run of Watch.
type watch[K comparable, V any] struct {
	*table[K, V]
	yield    func(datastore.Change[K, V], error) bool
	seen     map[string]datastore.Entry[K, V] // by name, without values
	rev      string                           // the revision of the last change that was yielded
	nextList kubewatch.RelistDeadline         // of a watch that has resumed after an interruption
}

// Watch implements datastore.Table. After the time-out of a WATCH it opens another one at the
// same revision. If that call fails, or the revision was compacted, the sequence ends with the
// error. If a WATCH does not end at its time-out, the sequence ends with datastore.ErrInterrupted.
func (t *table[K, V]) Watch(ctx context.Context) iter.Seq2[datastore.Change[K, V], error] {
	return func(yield func(datastore.Change[K, V], error) bool) {
		w := &watch[K, V]{table: t, yield: yield, seen: map[string]datastore.Entry[K, V]{}}
		if last := t.lastDeadline.Swap(nil); last != nil {
			w.nextList = last.AfterList(time.Now())
		}
		err := w.yieldExisting(ctx)
		for err == nil {
			if err = w.streamChanges(ctx); err == nil {
				err = w.checkNotRestored(ctx)
			}
		}
		if ctx.Err() == nil && !errors.Is(err, errStopped) {
			yield(datastore.Change[K, V]{}, err)
		}
	}
}

func (w *watch[K, V]) yieldChange(kind datastore.ChangeKind, e datastore.Entry[K, V]) error {
	if !w.yield(datastore.Change[K, V]{Kind: kind, Entry: e}, nil) {
		return errStopped
	}
	return nil
}

// yieldExisting lists the objects page by page, yields each as a Put, and then yields Synced.
func (w *watch[K, V]) yieldExisting(ctx context.Context) error {
	var abandoned []string // the objects that were yielded before the list had to start again
	restart := func() {
		abandoned = slices.Collect(maps.Keys(w.seen))
		clear(w.seen)
	}
	var yieldErr error
	rev, err := w.readPages(ctx, w.resource, w.spaceSelector, consistentList, restart, func(page []json.RawMessage) error {
		for i, raw := range page {
			if yieldErr = w.yieldPut(ctx, raw); yieldErr != nil {
				return yieldErr
			}
			page[i] = nil // frees the text; the consumer may keep the values
		}
		return nil
	})
	if yieldErr != nil {
		return yieldErr
	}
	if err != nil {
		return w.translateError(verbList, "", err)
	}
	for _, name := range abandoned {
		// No event would report the deletion of this object, so the consumer must start again.
		if _, exists := w.seen[name]; !exists {
			return w.translateError(verbList, "", datastore.ErrInterrupted)
		}
	}
	w.rev = rev
	return w.yieldChange(datastore.Synced, datastore.Entry[K, V]{})
}

// checkNotRestored returns an error if the store has a lower revision than the last change: the
// store was restored from a backup. A WATCH would yield nothing until the store reaches the old
// revision.
func (w *watch[K, V]) checkNotRestored(ctx context.Context) error {
	raw, err := doRequest(ctx, w.api.Get().Resource(w.resource).Param("limit", "1"))
	if err != nil {
		return w.translateError(verbList, "", err)
	}
	_, meta, err := w.decodePage(raw)
	if err != nil {
		return w.translateError(verbList, "", err)
	}
	storeRev, storeErr := strconv.ParseUint(meta.ResourceVersion, 10, 64)
	seenRev, seenErr := strconv.ParseUint(w.rev, 10, 64)
	if storeErr == nil && seenErr == nil && storeRev < seenRev {
		return w.translateError(verbWatch, "", fmt.Errorf("the API server is at revision %d, and was at %d before: was it restored from a backup?", storeRev, seenRev))
	}
	return nil
}

// event is one line of a WATCH.
type event struct {
	Type   apiwatch.EventType `json:"type"`
	Object json.RawMessage    `json:"object"`
}

// streamChanges opens a WATCH and yields its changes until the WATCH ends. It returns nil if the caller
// may open the next WATCH at w.rev, but no sooner than reopenEvery after the start. An error ends the
// sequence.
func (w *watch[K, V]) streamChanges(ctx context.Context) error {
	reopen := time.NewTimer(reopenEvery)
	defer reopen.Stop()
	began := time.Now()
	timeout := w.nextList.Shorten(w.watchFor+rand.N(w.watchFor), began).Truncate(time.Second)
	request := w.api.Get().Resource(w.resource)
	if w.spaceSelector != "" {
		request = request.Param("labelSelector", w.spaceSelector)
	}
	stream, err := request.
		Param("watch", "true").Param("resourceVersion", w.rev).Param("allowWatchBookmarks", "true").
		Param("timeoutSeconds", strconv.Itoa(int(timeout.Seconds()))).
		Stream(ctx)
	if err != nil {
		return w.translateError(verbWatch, "", err)
	}
	defer stream.Close()
	var streamErr error
	for dec := json.NewDecoder(stream); streamErr == nil; {
		var e event
		if streamErr = dec.Decode(&e); streamErr == nil {
			if err := w.handleEvent(ctx, e); err != nil {
				return err
			}
		}
	}
	if syntax, garbled := errors.AsType[*json.SyntaxError](streamErr); garbled {
		return w.translateError(verbWatch, "", fmt.Errorf("answer: %w", syntax))
	}
	if ctx.Err() == nil {
		interrupted := !errors.Is(streamErr, io.EOF) || kubewatch.WasInterrupted(began.Add(timeout), time.Now())
		if err := w.checkCanResume(interrupted, time.Now()); err != nil {
			return err
		}
	}
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-reopen.C:
		return nil
	}
}

// checkCanResume is called after a WATCH has ended. It returns nil if the next WATCH may continue at the
// same revision, and ErrInterrupted if the consumer must start again with a LIST.
//
// After an interruption the next API server may have a restored backup, so normally the consumer starts
// again. A table with resumesWatch continues instead, until nextList.
func (w *watch[K, V]) checkCanResume(interrupted bool, now time.Time) error {
	if interrupted && !w.resumesWatch || w.nextList.HasPassed(now) {
		return w.translateError(verbWatch, "", datastore.ErrInterrupted)
	}
	if interrupted {
		w.nextList = w.nextList.AfterInterruption(len(w.seen), now)
		w.lastDeadline.Store(new(w.nextList))
	}
	return nil
}

// handleEvent yields the change of one event, if it has one, and moves w.rev to the event's revision.
func (w *watch[K, V]) handleEvent(ctx context.Context, e event) error {
	if e.Type == apiwatch.Error {
		var s metav1.Status
		if err := json.Unmarshal(e.Object, &s); err != nil {
			return w.translateError(verbWatch, "", fmt.Errorf("event of type %s: %w", e.Type, err))
		}
		return w.translateError(verbWatch, "", apierrors.FromObject(&s))
	}
	var o struct {
		Metadata struct {
			ResourceVersion string `json:"resourceVersion"`
		} `json:"metadata"`
	}
	if err := json.Unmarshal(e.Object, &o); err != nil {
		return w.translateError(verbWatch, "", fmt.Errorf("event of type %s: %w", e.Type, err))
	}
	var err error
	switch e.Type {
	case apiwatch.Added, apiwatch.Modified:
		err = w.yieldPut(ctx, e.Object)
	case apiwatch.Deleted:
		err = w.yieldDeletion(e.Object)
	case apiwatch.Bookmark:
	default:
		err = w.translateError(verbWatch, "", fmt.Errorf("event of unknown type %q", e.Type))
	}
	w.rev = o.Metadata.ResourceVersion
	return err
}

// yieldPut yields an object as a Put. In a lenient table an unreadable object is only logged, so that
// the consumer keeps the last readable version (INV-2). In other tables it is an error.
func (w *watch[K, V]) yieldPut(ctx context.Context, raw []byte) error {
	e, err := w.decodeEntry(raw)
	switch {
	case err == nil:
		w.seen[w.codec.Name(e.Key)] = datastore.Entry[K, V]{Key: e.Key, Rev: e.Rev, UID: e.UID}
		return w.yieldChange(datastore.Put, e)
	case w.lenient:
		w.logUnreadable(ctx, err)
		return nil
	}
	return err
}

// yieldDeletion yields the deletion of an object. The event has the revision of the deletion, but the
// entry has the last revision that was yielded. The entry has no value if the object was
// unreadable at the end.
func (w *watch[K, V]) yieldDeletion(raw []byte) error {
	name := NameOf(raw)
	last, ok := w.seen[name]
	if !ok {
		return nil
	}
	delete(w.seen, name)
	if e, err := w.decodeEntry(raw); err == nil {
		last.Value, last.Origin = e.Value, e.Origin
	}
	return w.yieldChange(datastore.Deleted, last)
}
