// SPDX-License-Identifier: Apache-2.0

package storewatch

import (
	"maps"
	"slices"
	"testing"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

type (
	event = Event[string, int]
	items = map[string]int
)

func TestEvents(t *testing.T) {
	var m Map[string, int]
	wasListed := false
	for i, step := range []struct {
		kind     datastore.ChangeKind
		key      string
		value    int
		want     []event
		items    items
		isSynced bool
	}{
		{Started, "", 0, nil, nil, false},
		{datastore.Put, "a", 1, []event{{Changed, "a", 0, 1}}, items{"a": 1}, false},
		{datastore.Synced, "", 0, []event{{Kind: Listed}}, items{"a": 1}, true},
		{datastore.Put, "a", 2, []event{{Changed, "a", 1, 2}}, items{"a": 2}, true},
		{datastore.Put, "b", 3, []event{{Changed, "b", 0, 3}}, items{"a": 2, "b": 3}, true},
		// This list breaks off, so it deletes nothing, and does not keep b for the next one.
		{Started, "", 0, nil, items{"a": 2, "b": 3}, false},
		{datastore.Put, "b", 4, []event{{Changed, "b", 3, 4}}, items{"a": 2, "b": 4}, false},
		{Started, "", 0, nil, items{"a": 2, "b": 4}, false},
		{datastore.Put, "a", 2, []event{{Changed, "a", 2, 2}}, items{"a": 2, "b": 4}, false},
		{datastore.Synced, "", 0, []event{{Deleted, "b", 4, 0}, {Kind: ListedAgain}}, items{"a": 2}, true},
		{datastore.Deleted, "a", 9, []event{{Deleted, "a", 2, 0}}, nil, true},
		{Started, "", 0, nil, nil, false},
		{datastore.Synced, "", 0, []event{{Kind: ListedAgain}}, nil, true},
	} {
		var got []event
		m.Apply(step.kind, step.key, step.value, func(e event) { got = append(got, e) })
		wasListed = wasListed || step.isSynced
		if !slices.Equal(got, step.want) || !maps.Equal(m.Items, step.items) || m.IsSynced() != step.isSynced || m.WasListed() != wasListed {
			t.Errorf("step %d: events %v and %+v; want %+v", i, got, m, step)
		}
	}
}

// Users of gc.State may fill it without the zero Change.
func TestListWithoutStartKeepsItsObjects(t *testing.T) {
	var m Map[string, int]
	m.Apply(datastore.Put, "a", 1, func(event) {})
	m.Apply(datastore.Synced, "", 0, func(event) {})
	if m.Items["a"] != 1 || !m.IsSynced() {
		t.Errorf("got %+v", m)
	}
}

func TestWriteAllocatesNothing(t *testing.T) {
	var m Map[string, pool.Pool]
	told := 0
	allocs := testing.AllocsPerRun(100, func() {
		m.Apply(datastore.Put, "a", pool.Pool{Name: "a"}, func(e Event[string, pool.Pool]) { told += len(e.After.Name) })
	})
	if allocs != 0 || told == 0 {
		t.Errorf("%v allocations for each of %d events", allocs, told)
	}
}

func TestTapSeesEachWatchFromItsStart(t *testing.T) {
	table := memstore.New(memstore.Options{}).Store().Config
	if _, err := table.Create(t.Context(), datastore.DefaultConfig, datastore.ConfigDefaults()); err != nil {
		t.Fatal(err)
	}
	var seen, yielded []datastore.ChangeKind
	tap := Tap[string, datastore.Config]{table, func(c datastore.Change[string, datastore.Config]) { seen = append(seen, c.Kind) }}
	for range 2 {
		for c, err := range tap.Watch(t.Context()) {
			if yielded = append(yielded, c.Kind); err != nil || c.Kind == datastore.Synced {
				break
			}
		}
	}
	one := []datastore.ChangeKind{Started, datastore.Put, datastore.Synced}
	if !slices.Equal(seen, slices.Repeat(one, 2)) || !slices.Equal(yielded, slices.Repeat(one[1:], 2)) {
		t.Errorf("the tap saw %v, and its user %v", seen, yielded)
	}
}
