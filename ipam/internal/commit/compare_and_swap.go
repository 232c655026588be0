// SPDX-License-Identifier: Apache-2.0

// Package commit writes objects to a store: by compare-and-swap, with a fence after a write of unknown outcome, and
// with one write for the concurrent changes of a block. It knows nothing of pools, hosts or requests.
package commit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/internal/failure"
)

// The bounds of the retry loop: 16 attempts with doubling pauses from 1 ms to
// 250 ms, each jittered, are about 2 s of contention.
const (
	maxAttempts = 16
	MaxFaults   = 3 // writes of unknown outcome in one CompareAndSwap
	firstPause  = time.Millisecond
	lastPause   = 250 * time.Millisecond
)

// Backoff gives jittered pauses; safe for concurrent use.
type Backoff struct {
	mu      *sync.Mutex
	rand    *rand.Rand
	retried func() // told of each conflict
}

// NewBackoff returns a Backoff. Both arguments may be nil.
func NewBackoff(r *rand.Rand, retried func()) Backoff {
	if r == nil {
		r = rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64()))
	}
	if retried == nil {
		retried = func() {}
	}
	return Backoff{mu: new(sync.Mutex), rand: r, retried: retried}
}

// Pause waits before the next attempt. The pause doubles with each attempt up to lastPause, and is jittered
// by half in both directions. It returns an error if ctx ends first.
func (b Backoff) Pause(ctx context.Context, attempt int) error {
	d := min(firstPause<<min(attempt, 20), lastPause)
	return b.Sleep(ctx, d/2+b.UpTo(d))
}

// Sleep waits for the time d. It returns an error if ctx ends first.
func (Backoff) Sleep(ctx context.Context, d time.Duration) error {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-t.C:
		return nil
	}
}

// UpTo returns a random time below d.
func (b Backoff) UpTo(d time.Duration) time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	return time.Duration(b.rand.Int64N(int64(d)))
}

// A Func returns the new value of an object, and whether to write it. It is pure, is called once for
// each attempt with the present value, and must recognise its own effect: for a value that it has already
// changed there is nothing to write. So CompareAndSwap can be repeated after a lost reply (INV-7).
type Func[K comparable, V any] = func(datastore.Entry[K, V]) (next V, write bool, err error)

// CompareAndSwap applies fn to an object. It starts from hint if the
// caller knows the object, and otherwise reads it. After a conflict it pauses, reads the object again, and
// calls fn again.
//
// Any other failure, such as a timeout, leaves the outcome unknown: the write may have been applied, may
// never be, or may still be on its way (INV-7). The loop then reads the object again. If its revision has
// moved, the lost write was applied or can no longer be, and fn sees which. If the revision is the same,
// the lost write can still arrive. So the loop writes even if fn has nothing to change. That write is the
// fence: it moves the revision, which makes the lost write fail.
//
// CompareAndSwap returns ErrUnknownOutcome if it could not settle a lost write, and ErrContention if it
// lost every race. Errors of fn and datastore.ErrNotFound are returned as they are.
func CompareAndSwap[K comparable, V any](
	ctx context.Context, b Backoff, t datastore.Table[K, V], key K, hint *datastore.Entry[K, V], fn Func[K, V],
) (datastore.Entry[K, V], error) {
	return compareAndSwap(ctx, b, t, key, hint, fn, false /* yields */)
}

// overtakenError says that another writer was faster, so that no write of the call can be applied any more. Unless lost
// is nil, one may have been.
type overtakenError struct{ lost error }

func (overtakenError) Error() string { return "another writer was faster" }

// compareAndSwap is CompareAndSwap. If it yields, it returns an overtakenError after a conflict, and its caller repeats it.
func compareAndSwap[K comparable, V any](
	ctx context.Context, b Backoff, t datastore.Table[K, V], key K, hint *datastore.Entry[K, V], fn Func[K, V], yields bool,
) (datastore.Entry[K, V], error) {
	var lost error // why the outcome of the last write is unknown
	var lostRev datastore.Rev
	faults := 0
	e := hint
	for attempt := range maxAttempts {
		if e == nil {
			got, err := t.Get(ctx, key)
			switch {
			case errors.Is(err, datastore.ErrNotFound):
				return got, err
			case err != nil:
				return got, joinLostWrite(lost, err)
			}
			e = &got
		}
		next, write, err := fn(*e)
		if err != nil {
			return *e, err
		}
		needsFence := lost != nil && e.Rev == lostRev // the lost write can still be applied
		if !write && !needsFence {
			return *e, nil
		}
		rev := e.Rev
		written, err := t.Update(ctx, datastore.Entry[K, V]{Key: e.Key, Value: next, Rev: e.Rev, UID: e.UID, Origin: e.Origin})
		switch {
		case err == nil:
			return written, nil
		case errors.Is(err, datastore.ErrNotFound):
			return *e, err
		case datastore.IsRejected(err):
			return *e, joinLostWrite(lost, err)
		case errors.Is(err, datastore.ErrConflict):
			// The other write may be our own lost one, so its outcome stays unknown until a read tells.
			b.retried()
			if yields {
				return datastore.Entry[K, V]{}, overtakenError{lost}
			}
		default:
			faults++
			if faults == MaxFaults || ctx.Err() != nil {
				return *e, &unknownWrite{cause: err}
			}
			lost, lostRev = err, rev
		}
		e = nil
		if err := b.Pause(ctx, attempt); err != nil {
			return datastore.Entry[K, V]{}, joinLostWrite(lost, err)
		}
	}
	if lost != nil {
		return datastore.Entry[K, V]{}, &unknownWrite{cause: lost}
	}
	return datastore.Entry[K, V]{}, contentionError(key)
}

func contentionError[K comparable](key K) error {
	return fmt.Errorf("%v after %d attempts: %w", key, maxAttempts, failure.ErrContention)
}

// joinLostWrite returns err, wrapped as ErrUnknownOutcome if lost is not nil. lost is the error of an
// earlier write that may or may not have been applied.
func joinLostWrite(lost, err error) error {
	if lost == nil {
		return err
	}
	return &unknownWrite{cause: errors.Join(lost, err)}
}

// CreateOrUpdate creates an object with the value of initial, or applies fn to it if it exists. With a hint
// it begins with the update. If another writer creates or deletes the object in between, it starts again,
// and calls initial again. A creation that the store refuses is not repeated. But if an earlier creation
// was lost, the object is read to see whether that one has succeeded.
func CreateOrUpdate[K comparable, V any](
	ctx context.Context, b Backoff, t datastore.Table[K, V], key K, hint *datastore.Entry[K, V], initial func() (V, error), fn Func[K, V],
) (datastore.Entry[K, V], error) {
	var lost error // the error of a creation that may have been applied
	for range 3 {
		var refused error // the store has refused a creation that followed a lost one
		if hint == nil {
			v, err := initial()
			if err != nil {
				return datastore.Entry[K, V]{}, err
			}
			e, err := t.Create(ctx, key, v)
			switch {
			case err == nil:
				return e, nil
			case datastore.IsRejected(err) && lost == nil:
				return e, err
			case datastore.IsRejected(err):
				refused = err
			case !IsLostRace(err):
				lost = err // The object may exist now. The read below tells, and a second creation is the fence.
			}
		}
		e, err := CompareAndSwap(ctx, b, t, key, hint, fn)
		hint = nil
		switch {
		case err == nil:
			return e, nil
		case refused != nil || !errors.Is(err, datastore.ErrNotFound):
			return e, joinLostWrite(lost, cmp.Or(refused, err))
		}
	}
	if lost != nil {
		return datastore.Entry[K, V]{}, &unknownWrite{cause: lost}
	}
	return datastore.Entry[K, V]{}, fmt.Errorf("%v is created and deleted at the same time: %w", key, failure.ErrContention)
}

// Constant returns an initial function for CreateOrUpdate that always gives v.
func Constant[V any](v V) func() (V, error) { return func() (V, error) { return v, nil } }

// IsLostRace reports whether a write has failed because another writer changed, created or deleted the
// object first. Such a write was certainly not applied, and it is worth reading the object again. That
// distinguishes it from datastore.ErrRefused, after which reading again does not help.
func IsLostRace(err error) bool {
	return errors.Is(err, datastore.ErrConflict) || errors.Is(err, datastore.ErrExists) || errors.Is(err, datastore.ErrNotFound)
}

// unknownWrite is a write whose outcome could not be found out.
type unknownWrite struct{ cause error }

func (e *unknownWrite) Error() string {
	return fmt.Sprintf("%v: %v", failure.ErrUnknownOutcome, e.cause)
}

func (e *unknownWrite) Is(target error) bool { return target == failure.ErrUnknownOutcome }

func (e *unknownWrite) Unwrap() error { return e.cause }
