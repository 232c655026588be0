// SPDX-License-Identifier: Apache-2.0

package storecache

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
)

type blockEntry = datastore.Entry[netip.Prefix, block.Block]

// blocks is the cache of the blocks in which the node has its affinity or an allocation.
//
// Calls to the store run without the mutex, so their answers can arrive out of order. A logical clock
// keeps an old answer from replacing a newer one. Each answer that is cached raises clock and stamps the
// block with it. A read notes the clock before it asks the store, and its answer is dropped if the
// block has a later stamp by then. In the same way, a list of all blocks makes the cache complete only
// if invalidate was not called while the list ran.
type blocks struct {
	datastore.Table[netip.Prefix, block.Block]
	node    string
	forgot  func(was blockEntry) // Options.Forgot
	changed func()               // Options.Changed

	turn *semaphore.Weighted // held while one list asks the store for all others

	mu            sync.Mutex
	clock         uint64 // number of changes to the cache: an answer to an earlier request is ignored
	cached        map[netip.Prefix]cachedBlock
	complete      bool                 // cached has every allocation of the node
	comparedAt    time.Time            // start of the last read of all blocks that succeeded
	invalidations uint64               // number of calls of invalidate
	updating      map[netip.Prefix]int // number of this node's updates without an answer yet

	sent map[netip.Prefix]sentChanges // guarded by mu
}

// cachedBlock is a block as it was last seen.
type cachedBlock struct {
	entry  blockEntry
	at     uint64 // blocks.clock when the entry was cached
	status status
	// unused means that the node has neither its affinity nor an allocation in the block. The entry stays
	// in the cache, so that the answer to an earlier read does not bring the block back.
	unused bool
	// shared means that another process of the node may have written the block since. Then a
	// missing allocation is no sign of a restored store.
	shared bool
	// maybeRestored means that the store may have been restored since. Then an allocation can be
	// missing that nobody released, also if others have written the block meanwhile.
	maybeRestored bool
}

// status says whether the cached block can be used.
type status uint8

const (
	current     status = iota
	outdated           // another client has written the block
	unsettled          // a write at entry.Rev may still be applied (INV-7)
	unfenceable        // like unsettled, but the store refuses the fence that would stop that write
)

// isDoubtful reports whether the block must be read again before the cache can answer a list.
func (s status) isDoubtful() bool { return s == outdated || s == unsettled }

// List implements datastore.Table. The cache answers only the query for all blocks of its own node,
// and only with MayBeStale. All other queries go to the store.
func (t *blocks) List(ctx context.Context, q datastore.Query) ([]blockEntry, error) {
	switch {
	case (q.Sticky != "" || q.Space != nil) && !q.MayBeStale:
		// Cache the answer, so that the next write starts from these blocks and not from older ones.
		began, _ := t.readCounters()
		list, err := t.Table.List(ctx, q)
		for _, e := range list {
			if _, isUsed, _ := t.findHome(e.Key); isUsed || q.Sticky != "" {
				t.addRead(e, began)
			}
		}
		return list, err
	case q.Node != t.node || hasOtherFilter(q) || q.Strict:
		return t.Table.List(ctx, q)
	case !q.MayBeStale:
		return t.listAll(ctx)
	}
	if out, ok := t.cachedList(); ok {
		return out, nil
	}
	// One request asks the store, and the others wait for its result.
	if t.turn.Acquire(ctx, 1) != nil {
		return nil, context.Cause(ctx)
	}
	defer t.turn.Release(1)
	for range maxRounds {
		if out, ok := t.cachedList(); ok {
			return out, nil
		}
		if err := t.refresh(ctx); err != nil {
			return nil, err
		}
	}
	return nil, errors.New("the node's blocks keep changing")
}

// hasOtherFilter reports whether q selects blocks by anything but their node.
func hasOtherFilter(q datastore.Query) bool {
	return q.Sticky != "" || q.Pool != "" || q.Pools != nil || q.Space != nil || q.Empty
}

// maxRounds is the number of attempts to refresh the cache for one list.
const maxRounds = 8

// cachedList returns the node's blocks from the cache. ok is false if the store has to be asked
// first.
func (t *blocks) cachedList() (out []blockEntry, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.complete {
		return nil, false
	}
	var cidrs []netip.Prefix // entries are large, so their keys are sorted instead
	for cidr, known := range t.cached {
		if known.status.isDoubtful() {
			return nil, false
		}
		if !known.unused {
			cidrs = append(cidrs, cidr)
		}
	}
	slices.SortFunc(cidrs, netip.Prefix.Compare)
	out = slices.Grow(out, len(cidrs))
	for _, cidr := range cidrs {
		out = append(out, t.cached[cidr].entry)
	}
	return out, true
}

// cachedOne returns one block from the cache. ok is false if the block is not cached or not
// current.
func (t *blocks) cachedOne(cidr netip.Prefix) (e blockEntry, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	known, ok := t.cached[cidr]
	return known.entry, ok && !known.unused && known.status == current
}

// invalidate makes the next list ask the store. It is called when the store may have a block of
// the node that the cache lacks.
func (t *blocks) invalidate() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.complete = false
	t.invalidations++
}

// markShared invalidates the cache after another process of the node may have written.
func (t *blocks) markShared() { t.invalidateAndMark(func(m *cachedBlock) { m.shared = true }) }

// suspectRestore invalidates the cache after the store may have been restored from a backup.
func (t *blocks) suspectRestore() {
	t.invalidateAndMark(func(m *cachedBlock) { m.maybeRestored = true })
}

// invalidateAndMark invalidates the cache and calls set on every cached block.
func (t *blocks) invalidateAndMark(set func(*cachedBlock)) {
	t.invalidate()
	t.mu.Lock()
	defer t.mu.Unlock()
	for cidr, known := range t.cached {
		set(&known)
		t.cached[cidr] = known
	}
}

// refresh reads from the store what cachedList lacks. A concurrent call can outdate the cache again, so
// the caller must be ready to repeat it.
func (t *blocks) refresh(ctx context.Context) error {
	t.mu.Lock()
	complete := t.complete
	t.mu.Unlock()
	if !complete {
		if _, err := t.listAll(ctx); err != nil {
			return err
		}
	}
	return t.resolveDoubtful(ctx)
}

// listAll lists the node's blocks in the store and caches them. A cached block that the list lacks is
// read by name if it had allocations of the node, and otherwise counts as deleted. The cache is then
// complete, unless it was invalidated meanwhile.
func (t *blocks) listAll(ctx context.Context) ([]blockEntry, error) {
	startedAt := time.Now()
	began, invalidationsBefore := t.readCounters()
	list, err := t.Table.List(ctx, datastore.Query{Node: t.node})
	if err != nil {
		return nil, err
	}
	for _, e := range list {
		t.addRead(e, began)
	}
	for _, was := range t.findUnlisted(list, began) {
		if !t.hasAllocation(was) {
			t.addDeleted(was.Key, began)
			continue
		}
		// Lists select by labels, and somebody may have removed the labels of this block.
		// Without the block a DEL would answer that the pod has no address (INV-10).
		e, err := t.Get(ctx, was.Key)
		if errors.Is(err, datastore.ErrNotFound) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("block %s, which is not listed: %w", was.Key, err)
		}
		if slices.Contains(e.Value.Nodes(), t.node) {
			list = append(list, e)
		}
	}
	t.noteCompared(startedAt)
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.invalidations == invalidationsBefore {
		t.complete = true
	}
	return list, nil
}

// readCounters returns the counters that a caller notes before it asks the store.
func (t *blocks) readCounters() (clock, invalidations uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.clock, t.invalidations
}

// findUnlisted returns the cached blocks that list lacks, except those cached after the clock value
// began. It also skips two kinds of blocks that a list may rightly lack. An unsettled block may have
// nothing of the node until a lost write is applied. A block with an update under way may just have lost
// the node's last allocation.
func (t *blocks) findUnlisted(list []blockEntry, began uint64) []blockEntry {
	t.mu.Lock()
	defer t.mu.Unlock()
	var out []blockEntry
	for cidr, known := range t.cached {
		if known.unused || known.at > began {
			continue
		}
		if known.status == unsettled || t.updating[cidr] != 0 {
			continue
		}
		if !slices.ContainsFunc(list, func(e blockEntry) bool { return e.Key == cidr }) {
			out = append(out, known.entry)
		}
	}
	return out
}

// addRead caches e, the answer to a read. began is t.clock at the start of the read. If the cached block
// has changed since then, e is dropped.
func (t *blocks) addRead(e blockEntry, began uint64) {
	t.add(e, func(m cachedBlock) bool { return m.at > began })
}

// addWritten caches e, the answer to a write, unless a later state was read before the answer
// arrived.
func (t *blocks) addWritten(e blockEntry) {
	t.add(e, func(m cachedBlock) bool { return m.entry.UID == e.UID && isOlder(e.Rev, m.entry.Rev) })
}

// add caches e, unless isLate reports that the cached block is newer. If e shows that the store has
// lost allocations of the node, add calls Options.Forgot.
func (t *blocks) add(e blockEntry, isLate func(cachedBlock) bool) {
	defer t.changed()
	t.mu.Lock()
	known, ok := t.cached[e.Key]
	if ok && isLate(known) {
		t.mu.Unlock()
		return
	}
	if (known.status == unsettled || known.status == unfenceable) && known.entry.Rev == e.Rev {
		// The revision is unchanged, so the lost write may still be applied. A store that has refused
		// the fence may accept it now.
		known.status = unsettled
		t.cached[e.Key] = known
		t.mu.Unlock()
		return
	}
	t.clock++
	if slices.Contains(e.Value.Nodes(), t.node) {
		t.cached[e.Key] = cachedBlock{entry: e, at: t.clock}
	} else {
		t.cached[e.Key] = cachedBlock{entry: blockEntry{Key: e.Key, UID: e.UID, Rev: e.Rev}, at: t.clock, unused: true}
	}
	t.mu.Unlock()
	if ok && t.hasLostRecords(known, e) {
		t.forgot(known.entry)
	}
}

// setStatus records the outcome of a failed update of e. The status unsettled is always recorded, with
// the revision of the lost write, even if the block was not cached. Any other status applies only to a
// cached block that the node uses, and never replaces unsettled.
func (t *blocks) setStatus(e blockEntry, next status) {
	t.mu.Lock()
	defer t.mu.Unlock()
	known, ok := t.cached[e.Key]
	switch {
	case next == unsettled:
		known.status = unsettled
		known.unused = false
		known.entry.Key, known.entry.UID, known.entry.Rev = e.Key, e.UID, e.Rev
	case ok && known.status != unsettled && !known.unused:
		known.status = next
	default:
		return
	}
	t.cached[e.Key] = known
}

// resolveDoubtful reads the blocks that are outdated or unsettled. If a lost write has not been applied,
// it writes a fence: the block with the same value. The lost write can then no longer be applied.
func (t *blocks) resolveDoubtful(ctx context.Context) error {
	t.mu.Lock()
	var doubtful []cachedBlock
	for _, known := range t.cached {
		if known.status.isDoubtful() {
			doubtful = append(doubtful, known)
		}
	}
	t.mu.Unlock()
	for _, known := range doubtful {
		e, err := t.Get(ctx, known.entry.Key)
		needsFence := err == nil && known.status == unsettled && e.Rev == known.entry.Rev
		if needsFence {
			_, err = t.Update(ctx, e)
			if errors.Is(err, datastore.ErrRefused) {
				t.giveUpFence(e)
				continue // one block that cannot be written must not stop the others (case E5)
			}
		}
		if err != nil && !errors.Is(err, datastore.ErrNotFound) && !errors.Is(err, datastore.ErrConflict) {
			return fmt.Errorf("block %s, after a write of unknown outcome: %w", known.entry.Key, err)
		}
	}
	return nil
}

// giveUpFence is called after the store has refused the fence for e. It caches e as unfenceable, so that
// lists can be answered again, although the lost write may still be applied.
func (t *blocks) giveUpFence(e blockEntry) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if known := t.cached[e.Key]; known.status == unsettled && known.entry.Rev == e.Rev {
		t.clock++
		t.cached[e.Key] = cachedBlock{entry: e, at: t.clock, status: unfenceable, unused: !slices.Contains(e.Value.Nodes(), t.node)}
	}
}

// Get implements datastore.Table.
func (t *blocks) Get(ctx context.Context, cidr netip.Prefix) (blockEntry, error) {
	began, _ := t.readCounters()
	e, err := t.Table.Get(ctx, cidr)
	switch {
	case err == nil:
		t.addRead(e, began)
	case errors.Is(err, datastore.ErrNotFound):
		t.addDeleted(cidr, began)
	}
	return e, err
}

// Create implements datastore.Table.
func (t *blocks) Create(ctx context.Context, cidr netip.Prefix, b block.Block) (blockEntry, error) {
	e, err := t.Table.Create(ctx, cidr, b)
	switch {
	case err == nil:
		t.addWritten(e)
	case errors.Is(err, datastore.ErrExists), datastore.IsRejected(err): // nothing was written
	default:
		// The outcome is unknown, so the block may exist. Its affinity stays pending and keeps other nodes out.
		t.invalidate()
	}
	return e, err
}

// Update implements datastore.Table. It records the outcome in the cache. After an error that does not
// say whether the write was applied, the block is unsettled.
func (t *blocks) Update(ctx context.Context, e blockEntry) (blockEntry, error) {
	began, _ := t.readCounters()
	t.noteSent(e)
	done := t.trackUpdate(e.Key)
	defer done()
	written, err := t.Table.Update(ctx, e)
	switch {
	case err == nil:
		t.addWritten(written)
	case errors.Is(err, datastore.ErrNotFound):
		t.addDeleted(e.Key, began)
	case errors.Is(err, datastore.ErrConflict):
		t.setStatus(e, outdated)
	case !datastore.IsRejected(err):
		t.setStatus(e, unsettled)
	}
	return written, err
}

// trackUpdate notes that an update of a block is under way, until done.
func (t *blocks) trackUpdate(cidr netip.Prefix) (done func()) {
	add := func(n int) {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.updating[cidr] += n
		if t.updating[cidr] == 0 {
			delete(t.updating, cidr)
		}
	}
	add(1)
	return func() { add(-1) }
}

// Delete implements datastore.Table.
func (t *blocks) Delete(ctx context.Context, e blockEntry) error {
	if err := t.Table.Delete(ctx, e); err != nil {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.clock++
	t.cached[e.Key] = cachedBlock{at: t.clock, unused: true}
	return nil
}
