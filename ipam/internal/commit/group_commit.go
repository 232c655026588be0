// SPDX-License-Identifier: Apache-2.0

package commit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/internal/failure"
)

// BlockEntry is a stored block.
type BlockEntry = datastore.Entry[netip.Prefix, block.Block]

// BlockFunc is the Func for a block.
type BlockFunc = Func[netip.Prefix, block.Block]

// Group lets concurrent changes of one block share a write. Without it, all but one of them would
// lose each compare-and-swap and try again.
//
// Each caller puts its change into the block's queue, and waits either for its result or to become the
// leader. There is one leader at a time, and no goroutine in the background. The leader takes all waiting
// changes, applies them in order to one copy of the block, writes that, and hands out the results. Changes
// that arrive meanwhile form the next batch. Every change is pure and recognises its own effect. So a batch
// is such a change too, and CompareAndSwap can repeat it after a lost reply. After a conflict the batch goes back into
// the queue, and grows during the pause: see contention.go.
type Group struct {
	blocks  datastore.Table[netip.Prefix, block.Block]
	backoff Backoff
	options GroupOptions

	mu         sync.Mutex // guards the maps, and users and waiting of each queue
	queues     map[netip.Prefix]*commitQueue
	conflictAt map[netip.Prefix]time.Time // see IsShared
}

// commitQueue has the changes that wait for one block. It exists while somebody waits for a change of the
// block.
type commitQueue struct {
	users   int
	waiting []*queuedChange
	turn    chan struct{} // holds a token while a leader writes; the leader alone uses the fields below
	next    time.Time     // when the next batch may begin
	rivals  rivalry
}

// queuedChange is one change that waits, and its result.
type queuedChange struct {
	hint        *BlockEntry
	fn          BlockFunc
	cancelled   <-chan struct{} // closed when the caller gives up
	cause       func() error    // why it gave up; batchContext tells a deadline from a cancellation
	hasDeadline bool
	conflicts   int
	lost        error // of a write in an earlier batch that may have been applied

	entry BlockEntry
	err   error
	done  chan struct{} // closed when entry and err are set
}

// GroupOptions are the settings of a Group. The functions may be nil, except Now.
type GroupOptions struct {
	// Now reads the clock by which timers run. It only decides pauses and reads.
	Now func() time.Time
	// Gather, Known and Batch are those of ipam.Warm.
	Gather time.Duration
	Known  func(netip.Prefix) (BlockEntry, bool)
	Batch  func(changes int)
	// Changed is that of ipam.Options.
	Changed func(context.Context, Change)
	// OutlivesCaller lets a write go on after its only caller has given up. A node agent wants that, because
	// it would have to read the block again to learn the outcome. Any other process may be about to exit.
	OutlivesCaller bool
	Grace          time.Duration // how long a write goes on after its callers were interrupted
}

// NewGroup returns a Group that writes to the table t.
func NewGroup(t datastore.Table[netip.Prefix, block.Block], b Backoff, o GroupOptions) *Group {
	if o.Batch == nil {
		o.Batch = func(int) {}
	}
	return &Group{blocks: t, backoff: b, options: o, queues: map[netip.Prefix]*commitQueue{}, conflictAt: map[netip.Prefix]time.Time{}}
}

// Known returns the cache's latest copy of a block, or false if there is none.
func (c *Group) Known(cidr netip.Prefix) (BlockEntry, bool) {
	if c.options.Known == nil {
		return BlockEntry{}, false
	}
	return c.options.Known(cidr)
}

// joinWindow is the time that others have to join the write of a request that invited them.
const joinWindow = time.Millisecond

// Submit applies fn to a block, in one write with the other changes that wait. If the caller gives up while
// its change waits, nothing is changed. Once the change is part of a batch, the caller waits for the
// result. invite, unless nil, is called as soon as the change is in the queue. If it reports that other
// requests will follow, Submit gives them a moment to join.
func (c *Group) Submit(ctx context.Context, key netip.Prefix, hint *BlockEntry, fn BlockFunc, invite func() bool) (BlockEntry, error) {
	var tracker changeTracker
	if c.options.Changed != nil {
		fn = tracker.wrap(fn)
	}
	m := &queuedChange{hint: hint, fn: fn, cancelled: ctx.Done(), cause: func() error { return context.Cause(ctx) }, done: make(chan struct{})}
	_, m.hasDeadline = ctx.Deadline()
	q := c.enqueue(key, m)
	defer c.releaseQueue(key, q)
	if invite != nil && invite() {
		<-time.After(joinWindow)
	}
	for !isClosed(m.done) {
		select {
		case <-m.done: // another caller has written the change
		case q.turn <- struct{}{}: // this caller is the leader now
			c.leadBatch(ctx, key, q, m)
			<-q.turn
		case <-ctx.Done():
			if c.dequeue(q, m) {
				m.giveUp()
			}
			<-m.done
		}
	}
	if m.err == nil {
		for _, change := range tracker.result {
			c.options.Changed(ctx, change)
		}
	}
	return m.entry, m.err
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

func (m *queuedChange) fail(err error) {
	m.err = joinLostWrite(m.lost, err)
	close(m.done)
}

// giveUp fails a change whose caller has given up.
func (m *queuedChange) giveUp() {
	if m.conflicts < 2 { // one conflict only shows an old copy
		m.fail(m.cause())
		return
	}
	m.fail(fmt.Errorf("%w: others have written first %d times: %w", failure.ErrContention, m.conflicts, m.cause()))
}

// enqueue adds m to the queue of a block, which it creates if needed. The caller must call releaseQueue
// afterwards.
func (c *Group) enqueue(key netip.Prefix, m *queuedChange) *commitQueue {
	c.mu.Lock()
	defer c.mu.Unlock()
	q := c.queues[key]
	if q == nil {
		q = &commitQueue{turn: make(chan struct{}, 1)}
		c.queues[key] = q
	}
	q.users++
	q.waiting = append(q.waiting, m)
	return q
}

// releaseQueue ends a caller's use of q. The last caller deletes the queue.
func (c *Group) releaseQueue(key netip.Prefix, q *commitQueue) {
	c.mu.Lock()
	defer c.mu.Unlock()
	q.users--
	if q.users == 0 {
		delete(c.queues, key)
	}
}

// dequeue takes m out of the queue. It returns false if a leader has taken m already.
func (c *Group) dequeue(q *commitQueue, m *queuedChange) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	i := slices.Index(q.waiting, m)
	if i >= 0 {
		q.waiting = slices.Delete(q.waiting, i, i+1)
	}
	return i >= 0
}

// leadBatch writes all changes that wait in q as one batch. Only the caller that holds q.turn may call it.
// It does nothing if the previous leader has written that caller's change.
func (c *Group) leadBatch(ctx context.Context, key netip.Prefix, q *commitQueue, own *queuedChange) {
	if isClosed(own.done) {
		return
	}
	if pause := q.next.Sub(c.options.Now()); pause > 0 && c.backoff.Sleep(ctx, pause) != nil {
		return
	}
	runtime.Gosched() // give requests that are about to join a chance to run
	batch := c.takeBatch(q)
	if len(batch) == 0 {
		return
	}
	ctx, cancel := c.batchContext(ctx, batch)
	defer cancel()
	start := c.startingBlock(key, batch)
	if q.rivals.estimate > 0 {
		start = nil // a read costs less than a write that fails
	}
	began := c.options.Now()
	switch overtaken := c.writeBatch(ctx, key, start, batch); {
	case len(overtaken) > 0:
		q.next = c.options.Now().Add(c.backoff.UpTo(q.rivals.noteConflict(c.options.Now().Sub(began), start == nil)))
		c.requeue(key, q, overtaken)
	case len(batch) > 1: // under load, a pause lets more requests share the next write
		q.next = began.Add(c.options.Gather)
		fallthrough
	default:
		q.rivals.noteSuccess()
	}
}

// takeBatch empties the queue and returns its changes. A change whose caller has given up fails instead.
func (c *Group) takeBatch(q *commitQueue) []*queuedChange {
	c.mu.Lock()
	defer c.mu.Unlock()
	var batch []*queuedChange
	for _, m := range q.waiting {
		if isClosed(m.cancelled) {
			m.giveUp()
		} else {
			batch = append(batch, m)
		}
	}
	q.waiting = nil
	return batch
}

// batchContext returns the context for the write of a batch. The leader's ctx will not do, because one
// caller that gives up must not fail the others. So the context ends when all callers have given up. If one
// of them was cancelled before its deadline, the write gets c.options.Grace more, so that its outcome is usually
// known.
//
// It watches the callers and does not use their deadlines, because a caller may wait longer while the store
// is slow.
func (c *Group) batchContext(ctx context.Context, batch []*queuedChange) (context.Context, context.CancelFunc) {
	isLeaderAlone := len(batch) == 1 && batch[0].cancelled == ctx.Done()
	if isLeaderAlone && !c.options.OutlivesCaller {
		return context.WithCancel(ctx)
	}
	ctx, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	var watching sync.WaitGroup
	watching.Go(func() {
		var grace time.Duration
		for _, m := range batch {
			select {
			case <-m.cancelled:
			case <-ctx.Done():
				return
			}
			if !errors.Is(m.cause(), context.DeadlineExceeded) {
				grace = c.options.Grace
			}
		}
		select {
		case <-time.After(grace):
			cancel(context.DeadlineExceeded)
		case <-ctx.Done():
		}
	})
	return ctx, func() {
		cancel(nil)
		watching.Wait()
	}
}

// writeBatch writes the changes of a batch, and gives each caller its result. All share the outcome of the
// write, because each change was made on the result of those before it. If the store refuses the write, the
// two halves of the batch are tried separately, until only the change that is to blame fails.
//
// A batch is not split after a write of unknown outcome. That write has the changes of all callers and may
// still be applied. So every caller gets ErrUnknownOutcome, even one whose change failed in a later
// attempt.
//
// start is the copy of the block to begin with, or nil. The changes that have met a conflict get no result, and are returned.
func (c *Group) writeBatch(ctx context.Context, key netip.Prefix, start *BlockEntry, batch []*queuedChange) (overtaken []*queuedChange) {
	e, err := compareAndSwap(ctx, c.backoff, c.blocks, key, start, combineChanges(batch), true /* yields */)
	if conflict, ok := errors.AsType[overtakenError](err); ok {
		for _, m := range batch {
			m.lost = cmp.Or(conflict.lost, m.lost)
		}
		return batch
	}
	cause := context.Cause(ctx)
	if err != nil && cause != nil && !errors.Is(err, cause) {
		err = fmt.Errorf("%w: %w", err, cause) // the store may only say that its call was cancelled
	}
	unknown := errors.Is(err, failure.ErrUnknownOutcome)
	if len(batch) > 1 && errors.Is(err, datastore.ErrRefused) && !unknown {
		for _, half := range [][]*queuedChange{batch[:len(batch)/2], batch[len(batch)/2:]} {
			overtaken = append(overtaken, c.writeBatch(ctx, key, c.startingBlock(key, half), half)...)
		}
		return overtaken
	}
	c.options.Batch(len(batch))
	for _, m := range batch {
		m.entry = e
		if m.lost != nil && err != nil && !unknown && !errors.Is(err, datastore.ErrNotFound) {
			m.fail(err)
			continue
		}
		if m.err == nil || unknown {
			m.err = err
		}
		close(m.done)
	}
	return nil
}

// startingBlock returns the copy of the block on which a batch is tried first, or nil if the block must be read.
// It prefers the cache, which has the result of the previous batch and so may be newer than the callers' hints.
//
// A hint serves only if all callers have it. In a copy that is older than its caller's, a release finds nothing to
// do. If the batch then writes nothing, no conflict reveals that, and the address leaks.
func (c *Group) startingBlock(key netip.Prefix, batch []*queuedChange) *BlockEntry {
	if slices.ContainsFunc(batch, func(m *queuedChange) bool { return m.hint == nil }) {
		return nil
	}
	if e, ok := c.Known(key); ok {
		return &e
	}
	hint := batch[0].hint
	if slices.ContainsFunc(batch, func(m *queuedChange) bool { return m.hint.UID != hint.UID || m.hint.Rev != hint.Rev }) {
		return nil
	}
	return hint
}

// combineChanges returns the change that makes the changes of a batch, one after the other. If one of them
// fails, it changes nothing, and only its own caller gets the error.
func combineChanges(batch []*queuedChange) BlockFunc {
	return func(e BlockEntry) (block.Block, bool, error) {
		changed := false
		for _, m := range batch {
			next, write, err := m.fn(e)
			m.err = err
			if err == nil && write {
				e.Value = next
				changed = true
			}
		}
		return e.Value, changed, nil
	}
}
