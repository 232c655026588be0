// SPDX-License-Identifier: Apache-2.0

package loadbalancer

import (
	"context"
	"errors"
	"net/netip"
	"sync"

	"github.com/allod/allod/agent/collector/loadbalancer/plan"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
)

// mirror is what a Controller knows between two full passes.
//
// The slots and intents of Services in the mirror are those that the last full pass has read, plus the
// Controller's own writes. The Services are those of that pass, plus a gapless run of later changes. So the
// mirror has no slot that is newer than its knowledge of the slot's Services, which is what [plan.State]
// demands. A lagging watch then only makes the Controller a leader that has paused between its reads and its
// writes, and the preconditions of the writes cover that.
//
// A slot or intent that somebody else has written may belong to a Service that the watch has yet to deliver.
// It would look like a leak, so it never enters the mirror. It makes the mirror outdated instead.
type mirror struct {
	// mu guards the fields while the writes of a pass run. At other times one goroutine uses the mirror.
	mu    sync.Mutex
	index *plan.Index // nil: the mirror is outdated, and the next pass is a full one
	setup setup
}

func (m *mirror) markOutdated() { m.update(func(*plan.Index) bool { return false }) }

// update calls change unless the mirror is outdated. If change returns false, the mirror is outdated.
func (m *mirror) update(change func(x *plan.Index) (ok bool)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.index != nil && !change(m.index) {
		m.index = nil
	}
}

// trackStore returns s with tables whose reads and writes of single blocks and intents update the mirror.
func (m *mirror) trackStore(s datastore.Store) datastore.Store {
	s.Blocks = trackedTable[netip.Prefix, block.Block]{s.Blocks, m, putBlock}
	s.Handles = trackedTable[block.HandleID, datastore.Handle]{s.Handles, m, putIntent}
	return s
}

// putBlock stores a block in x, unless somebody else has changed the slots of Services in it.
func putBlock(x *plan.Index, e plan.BlockEntry, isOwnWrite bool) (ok bool) {
	if !x.Territory().Overlaps(e.Key) {
		return !plan.HasServiceAddress(e.Value)
	}
	// An own write is based on a version of the block that has passed this check.
	if !isOwnWrite && !plan.HaveSameServiceSlots(x.Block(e.Key).Value, e.Value) {
		return false
	}
	x.PutBlock(e)
	return true
}

// putIntent stores an intent in x, unless somebody else has changed it.
func putIntent(x *plan.Index, in plan.Intent, isOwnWrite bool) (ok bool) {
	if !isOwnWrite {
		return in.Rev == x.Intent(in.Key).Rev
	}
	x.PutIntent(in)
	return true
}

// trackedTable passes each entry that it reads or writes to put. An entry without a Rev does not exist.
type trackedTable[K comparable, V any] struct {
	datastore.Table[K, V]
	mirror *mirror
	put    func(x *plan.Index, e datastore.Entry[K, V], isOwnWrite bool) (ok bool)
}

// Get implements datastore.Table.
func (t trackedTable[K, V]) Get(ctx context.Context, key K) (datastore.Entry[K, V], error) {
	e, err := t.Table.Get(ctx, key)
	switch {
	case err == nil:
		t.mirror.update(func(x *plan.Index) bool { return t.put(x, e, false) })
	case errors.Is(err, datastore.ErrNotFound):
		t.mirror.update(func(x *plan.Index) bool { return t.put(x, datastore.Entry[K, V]{Key: key}, false) })
	}
	return e, err
}

// Create implements datastore.Table.
func (t trackedTable[K, V]) Create(ctx context.Context, key K, v V) (datastore.Entry[K, V], error) {
	e, err := t.Table.Create(ctx, key, v)
	return e, t.noteWrite(e, err)
}

// Update implements datastore.Table.
func (t trackedTable[K, V]) Update(ctx context.Context, e datastore.Entry[K, V]) (datastore.Entry[K, V], error) {
	e, err := t.Table.Update(ctx, e)
	return e, t.noteWrite(e, err)
}

// Delete implements datastore.Table.
func (t trackedTable[K, V]) Delete(ctx context.Context, e datastore.Entry[K, V]) error {
	return t.noteWrite(datastore.Entry[K, V]{Key: e.Key}, t.Table.Delete(ctx, e))
}

// noteWrite puts e into the mirror if its write has succeeded, and returns err.
func (t trackedTable[K, V]) noteWrite(e datastore.Entry[K, V], err error) error {
	if err == nil {
		t.mirror.update(func(x *plan.Index) bool { return t.put(x, e, true) })
	}
	return err
}
