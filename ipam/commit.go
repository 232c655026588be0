// SPDX-License-Identifier: Apache-2.0

package ipam

import (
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
)

// blockChange is a change of a block; see change.
type blockChange = change[netip.Prefix, block.Block]

// commits lets concurrent changes of one block share a write (group commit). Every change is pure and
// recognises its own effect. So a batch of changes is such a change too, and goes through the one compare-
// and-swap loop.
type commits struct {
	blocks  datastore.Table[netip.Prefix, block.Block]
	backoff backoff
	gather  time.Duration
	batch   func(changes int) // called for each batch
	known   func(netip.Prefix) (blockEntry, bool)
	// finishes: a write goes on if its only caller gives up. An agent would have to read the block again
	// to know the outcome; any other process may be ending.
	finishes bool
	grace    time.Duration // how long a write goes on after its callers were interrupted

	mu     sync.Mutex // guards queues, and users and waiting of each
	queues map[netip.Prefix]*queue
}

// queue has the changes that wait for one block. It exists while somebody waits for a change of the block.
type queue struct {
	users   int
	waiting []*member
	turn    chan struct{} // holds a token while a leader writes; the leader alone uses next
	next    *time.Timer   // after a crowded batch: the time when the next may begin
}

// member is one change that waits, and its result.
type member struct {
	hint *blockEntry
	fn   blockChange
	gone <-chan struct{} // closed when the caller gives up
	why  func() error    // the reason then: a deadline is told apart from an interruption

	entry blockEntry
	err   error
	done  chan struct{} // closed when entry and err are set
}

func newCommits(t datastore.Table[netip.Prefix, block.Block], b backoff, grace time.Duration, w *Warm) *commits {
	c := &commits{blocks: t, backoff: b, grace: grace, queues: make(map[netip.Prefix]*queue)}
	if w != nil {
		c.gather, c.batch, c.known, c.finishes = w.Gather, w.Batch, w.Known, true
	}
	if c.batch == nil {
		c.batch = func(int) {}
	}
	if c.known == nil {
		c.known = func(netip.Prefix) (blockEntry, bool) { return blockEntry{}, false }
	}
	return c
}

// joining is the time that others have to join the write of a request that invited them.
const joining = time.Millisecond

// change is update for a block. If the caller gives up while its change waits, nothing is changed. Once
// the change is being written, the caller gets the result. invite, unless nil, is called when fn has its
// place in the next write, and returns whether others will join.
func (c *commits) change(ctx context.Context, key netip.Prefix, hint *blockEntry, fn blockChange, invite func() bool) (blockEntry, error) {
	m := &member{hint: hint, fn: fn, gone: ctx.Done(), why: func() error { return context.Cause(ctx) }, done: make(chan struct{})}
	q := c.join(key, m)
	defer c.leave(key, q)
	if invite != nil && invite() {
		<-time.After(joining)
	}
	select {
	case <-m.done:
	case q.turn <- struct{}{}:
		c.lead(ctx, key, q)
		<-q.turn
	case <-ctx.Done():
		if c.withdraw(q, m) {
			return blockEntry{}, context.Cause(ctx)
		}
	}
	<-m.done
	return m.entry, m.err
}

func (c *commits) join(key netip.Prefix, m *member) *queue {
	c.mu.Lock()
	defer c.mu.Unlock()
	q := c.queues[key]
	if q == nil {
		q = &queue{turn: make(chan struct{}, 1)}
		c.queues[key] = q
	}
	q.users++
	q.waiting = append(q.waiting, m)
	return q
}

func (c *commits) leave(key netip.Prefix, q *queue) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if q.users--; q.users == 0 {
		delete(c.queues, key)
	}
}

// withdraw takes m out of the queue. false: m is part of a batch.
func (c *commits) withdraw(q *queue, m *member) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	i := slices.Index(q.waiting, m)
	if i >= 0 {
		q.waiting = slices.Delete(q.waiting, i, i+1)
	}
	return i >= 0
}

// lead writes the changes of all who wait. A caller that gives up during the write does not end it for the
// others. The leader's own change is in this batch, or was in the one before.
func (c *commits) lead(ctx context.Context, key netip.Prefix, q *queue) {
	if q.next != nil {
		<-q.next.C
		q.next = nil
	}
	runtime.Gosched() // requests that found nothing in the block before are about to join
	batch := c.take(q)
	if len(batch) == 0 {
		return
	}
	if len(batch) > 1 && c.gather > 0 { // many requests come: the next ones share a write
		q.next = time.NewTimer(c.gather)
	}
	ctx, cancel := c.lasting(ctx, batch)
	defer cancel()
	c.serve(ctx, key, batch)
}

// take empties the queue, and drops the changes of callers that have given up.
func (c *commits) take(q *queue) []*member {
	c.mu.Lock()
	defer c.mu.Unlock()
	batch := q.waiting[:0:0]
	for _, m := range q.waiting {
		select {
		case <-m.gone:
			m.err = m.why()
			close(m.done)
		default:
			batch = append(batch, m)
		}
	}
	q.waiting = nil
	return batch
}

// lasting returns the context of a batch's write. It ends when all members have given up, and not with the
// leader's ctx alone. If a member was interrupted before its time was up, the write gets some more time, see
// commits.finishes.
//
// The deadlines of the members cannot tell that moment: a caller may wait longer while the store is slow.
func (c *commits) lasting(ctx context.Context, batch []*member) (context.Context, context.CancelFunc) {
	if !c.finishes && len(batch) == 1 && batch[0].gone == ctx.Done() {
		return context.WithCancel(ctx)
	}
	ctx, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	var watching sync.WaitGroup
	watching.Go(func() {
		var grace time.Duration
		for _, m := range batch {
			select {
			case <-m.gone:
			case <-ctx.Done():
				return
			}
			if !errors.Is(m.why(), context.DeadlineExceeded) {
				grace = c.grace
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

// serve writes the changes of a batch. All of them share the outcome, because each was judged on the
// result of those before it. If the store refuses the write, the two halves of the batch are tried, until
// the refused change is alone.
//
// A batch is not split after a write of unknown outcome. That write has the changes of all members and may
// still be applied, so no member may take a refusal, or an error of its own change, for the last word.
func (c *commits) serve(ctx context.Context, key netip.Prefix, batch []*member) {
	e, err := update(ctx, c.backoff, c.blocks, key, c.hint(key, batch), combined(batch))
	if why := context.Cause(ctx); err != nil && why != nil && !errors.Is(err, why) {
		err = fmt.Errorf("%w: %w", err, why) // the store may only say that its call was cancelled
	}
	unknown := errors.Is(err, ErrUnknownOutcome)
	if len(batch) > 1 && errors.Is(err, datastore.ErrRefused) && !unknown {
		c.serve(ctx, key, batch[:len(batch)/2])
		c.serve(ctx, key, batch[len(batch)/2:])
		return
	}
	c.batch(len(batch))
	for _, m := range batch {
		m.entry = e
		if m.err == nil || unknown {
			m.err = err
		}
		close(m.done)
	}
}

// hint returns the block with which a batch begins. nil: it has to be read, because a member demands that.
// The cache may have a newer block than the members, from the batch before.
func (c *commits) hint(key netip.Prefix, batch []*member) *blockEntry {
	if slices.ContainsFunc(batch, func(m *member) bool { return m.hint == nil }) {
		return nil
	}
	if e, ok := c.known(key); ok {
		return &e
	}
	return batch[len(batch)-1].hint
}

// combined returns the change that makes the changes of a batch, one after the other. An error of a member
// changes nothing and is returned to that member only.
func combined(batch []*member) blockChange {
	return func(e blockEntry) (block.Block, bool, error) {
		changed := false
		for _, m := range batch {
			next, write, err := m.fn(e)
			if m.err = err; err == nil && write {
				e.Value, changed = next, true
			}
		}
		return e.Value, changed, nil
	}
}
