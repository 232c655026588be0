// SPDX-License-Identifier: Apache-2.0

package storetest

import (
	"context"
	"errors"
	"reflect"
	"testing"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
)

// testTable runs the tests that every table must pass.
func testTable[K comparable, V any](t *testing.T, open Open, f fixture[K, V]) {
	for name, test := range map[string]func(*testing.T, datastore.Table[K, V], fixture[K, V]){
		"Create":          testCreate[K, V],
		"Missing":         testMissing[K, V],
		"Update":          testUpdate[K, V],
		"StaleUpdate":     testStaleUpdate[K, V],
		"Fence":           testFence[K, V],
		"Delete":          testDelete[K, V],
		"Recreate":        testRecreate[K, V],
		"List":            testList[K, V],
		"ReadsNeverWrite": testReadsNeverWrite[K, V],
		"Aliasing":        testAliasing[K, V],
		"Cancelled":       testCancelled[K, V],
		"Watch":           testWatch[K, V],
		"WatchRecreate":   testWatchRecreate[K, V],
		"WatchStops":      testWatchStops[K, V],
	} {
		t.Run(name, func(t *testing.T) { test(t, f.of(open(t)), f) })
	}
}

// wantErr checks that err is want and none of the other sentinels.
func wantErr(t *testing.T, what string, err, want error) {
	t.Helper()
	for _, s := range []error{datastore.ErrNotFound, datastore.ErrExists, datastore.ErrConflict} {
		if errors.Is(err, s) != errors.Is(want, s) {
			t.Errorf("%s: error %v; want %v", what, err, want)
			return
		}
	}
	if (err == nil) != (want == nil) {
		t.Errorf("%s: error %v; want %v", what, err, want)
	}
}

func mustCreate[K comparable, V any](t *testing.T, table datastore.Table[K, V], k K, v V) datastore.Entry[K, V] {
	t.Helper()
	e, err := table.Create(t.Context(), k, v)
	if err != nil {
		t.Fatalf("create %v: %v", k, err)
	}
	return e
}

func mustGet[K comparable, V any](t *testing.T, table datastore.Table[K, V], k K) datastore.Entry[K, V] {
	t.Helper()
	e, err := table.Get(t.Context(), k)
	if err != nil {
		t.Fatalf("get %v: %v", k, err)
	}
	return e
}

func mustUpdate[K comparable, V any](t *testing.T, table datastore.Table[K, V], e datastore.Entry[K, V], v V) datastore.Entry[K, V] {
	t.Helper()
	e.Value = v
	e, err := table.Update(t.Context(), e)
	if err != nil {
		t.Fatalf("update %v: %v", e.Key, err)
	}
	return e
}

func mustDelete[K comparable, V any](t *testing.T, table datastore.Table[K, V], e datastore.Entry[K, V]) {
	t.Helper()
	if err := table.Delete(t.Context(), e); err != nil {
		t.Fatalf("delete %v: %v", e.Key, err)
	}
}

// checkUnchanged checks that the stored object is still e.
func checkUnchanged[K comparable, V any](t *testing.T, table datastore.Table[K, V], f fixture[K, V], e datastore.Entry[K, V]) {
	t.Helper()
	now := mustGet(t, table, e.Key)
	if now.Rev != e.Rev || now.UID != e.UID {
		t.Errorf("%v: revision %s, UID %s; want %s, %s untouched", e.Key, now.Rev, now.UID, e.Rev, e.UID)
	}
	f.checkSame(t, "untouched object", e.Value, now.Value)
}

func testCreate[K comparable, V any](t *testing.T, table datastore.Table[K, V], f fixture[K, V]) {
	o := f.objects[0]
	e := mustCreate(t, table, o.key, o.one)
	if e.Key != o.key || e.Rev == "" || e.UID == "" {
		t.Errorf("created entry: key %v, revision %q, UID %q; want %v and neither empty", e.Key, e.Rev, e.UID, o.key)
	}
	f.checkSame(t, "create", o.one, e.Value)
	checkUnchanged(t, table, f, e)

	_, err := table.Create(t.Context(), o.key, o.other)
	wantErr(t, "create again", err, datastore.ErrExists)
	checkUnchanged(t, table, f, e)
}

func testMissing[K comparable, V any](t *testing.T, table datastore.Table[K, V], f fixture[K, V]) {
	o := f.objects[0]
	_, err := table.Get(t.Context(), o.key)
	wantErr(t, "get", err, datastore.ErrNotFound)
	e := mustCreate(t, table, o.key, o.one)
	mustDelete(t, table, e)
	_, err = table.Get(t.Context(), o.key)
	wantErr(t, "get", err, datastore.ErrNotFound)
	_, err = table.Update(t.Context(), e)
	wantErr(t, "update", err, datastore.ErrNotFound)
	wantErr(t, "delete", table.Delete(t.Context(), e), datastore.ErrNotFound)
	if es, err := table.List(t.Context(), datastore.Query{}); err != nil || len(es) != 0 {
		t.Errorf("list: %v, %v; want nothing", es, err)
	}
}

func testUpdate[K comparable, V any](t *testing.T, table datastore.Table[K, V], f fixture[K, V]) {
	o := f.objects[0]
	e1 := mustCreate(t, table, o.key, o.one)
	e2 := mustUpdate(t, table, e1, o.other)
	if e2.Rev == e1.Rev || e2.UID != e1.UID {
		t.Errorf("update: revision %s to %s, UID %s to %s; want another revision and the same UID", e1.Rev, e2.Rev, e1.UID, e2.UID)
	}
	f.checkSame(t, "update", o.other, e2.Value)
	checkUnchanged(t, table, f, e2)
	checkUnchanged(t, table, f, mustUpdate(t, table, e2, o.one))
}

// INV-7: every write is compare-and-swap, and a refused write changes nothing.
func testStaleUpdate[K comparable, V any](t *testing.T, table datastore.Table[K, V], f fixture[K, V]) {
	o := f.objects[0]
	first := mustCreate(t, table, o.key, o.one)
	now := mustUpdate(t, table, first, o.other)
	for name, change := range map[string]func(*datastore.Entry[K, V]){
		"old revision": func(e *datastore.Entry[K, V]) { e.Rev = first.Rev },
		"no revision":  func(e *datastore.Entry[K, V]) { e.Rev = "" },
		"other UID":    func(e *datastore.Entry[K, V]) { e.UID = "00000000-0000-4000-8000-000000000000" },
		"no UID":       func(e *datastore.Entry[K, V]) { e.UID = "" },
	} {
		e := now
		e.Value = o.one
		change(&e)
		_, err := table.Update(t.Context(), e)
		wantErr(t, "update with "+name, err, datastore.ErrConflict)
		wantErr(t, "delete with "+name, table.Delete(t.Context(), e), datastore.ErrConflict)
		checkUnchanged(t, table, f, now)
	}
}

// INV-7: after a write with an unchanged value, an earlier write of another writer at the old
// revision is refused. The same holds for a second such write.
func testFence[K comparable, V any](t *testing.T, table datastore.Table[K, V], f fixture[K, V]) {
	o := f.objects[0]
	now := mustCreate(t, table, o.key, o.one)
	for range 3 {
		late := now
		late.Value = o.other
		now = mustUpdate(t, table, now, now.Value)
		_, err := table.Update(t.Context(), late)
		wantErr(t, "late update", err, datastore.ErrConflict)
		checkUnchanged(t, table, f, now)
	}
}

func testDelete[K comparable, V any](t *testing.T, table datastore.Table[K, V], f fixture[K, V]) {
	var es []datastore.Entry[K, V]
	for _, o := range f.objects {
		es = append(es, mustCreate(t, table, o.key, o.one))
	}
	mustDelete(t, table, mustGet(t, table, es[0].Key))
	_, err := table.Get(t.Context(), es[0].Key)
	wantErr(t, "get of a deleted object", err, datastore.ErrNotFound)
	for _, e := range es[1:] {
		f.checkSame(t, "neighbour of a deleted object", e.Value, mustGet(t, table, e.Key).Value)
	}
}

// A re-created object is another object: a write with an entry of the first one is refused.
func testRecreate[K comparable, V any](t *testing.T, table datastore.Table[K, V], f fixture[K, V]) {
	o := f.objects[0]
	first := mustCreate(t, table, o.key, o.one)
	mustDelete(t, table, first)
	second := mustCreate(t, table, o.key, o.one)
	if second.UID == first.UID {
		t.Errorf("UID %s given twice", first.UID)
	}
	_, err := table.Update(t.Context(), first)
	wantErr(t, "update of the first", err, datastore.ErrConflict)
	wantErr(t, "delete of the first", table.Delete(t.Context(), first), datastore.ErrConflict)
	mixed := second
	mixed.UID = first.UID
	wantErr(t, "delete with the first UID", table.Delete(t.Context(), mixed), datastore.ErrConflict)
	checkUnchanged(t, table, f, second)
}

func testList[K comparable, V any](t *testing.T, table datastore.Table[K, V], f fixture[K, V]) {
	for i := range f.objects {
		o := f.objects[len(f.objects)-1-i]
		mustCreate(t, table, o.key, o.one)
	}
	for _, q := range []datastore.Query{{}, {MayBeStale: true}, {Strict: true}, {MayBeStale: true, Strict: true}} {
		es, err := table.List(t.Context(), q)
		if err != nil || len(es) != len(f.objects) {
			t.Fatalf("list %+v: %d entries, %v; want %d", q, len(es), err, len(f.objects))
		}
		for i, o := range f.objects {
			if es[i].Key != o.key {
				t.Errorf("list: %v at %d; want %v (ordered by key)", es[i].Key, i, o.key)
			}
			f.checkSame(t, "list", o.one, es[i].Value)
			checkUnchanged(t, table, f, es[i])
		}
	}
}

// INV-12, case R16: reads never write.
func testReadsNeverWrite[K comparable, V any](t *testing.T, table datastore.Table[K, V], f fixture[K, V]) {
	o := f.objects[0]
	// A read of a missing object does not create the object.
	for range 2 {
		_, err := table.Get(t.Context(), o.key)
		wantErr(t, "get of what is not there", err, datastore.ErrNotFound)
	}
	e := mustCreate(t, table, o.key, o.one)
	for _, q := range []datastore.Query{
		{},
		{MayBeStale: true},
		{Node: "node-a"},
		{Pool: "v4"},
		{Empty: true},
		{Space: []block.Space{block.SpaceFree}},
		{Owner: block.Host("node-a")},
	} {
		if _, err := table.List(t.Context(), q); err != nil {
			t.Fatalf("list %+v: %v", q, err)
		}
	}
	for c, err := range table.Watch(t.Context()) {
		if err != nil {
			t.Fatalf("watch: %v", err)
		}
		if c.Kind == datastore.Synced {
			break
		}
	}
	checkUnchanged(t, table, f, e)
}

func testAliasing[K comparable, V any](t *testing.T, table datastore.Table[K, V], f fixture[K, V]) {
	o, want := f.objects[0], f.objects[0].one
	given := cloneSlices(o.one)
	e := mustCreate(t, table, o.key, given)
	zeroSlices(reflect.ValueOf(&given).Elem())
	f.checkSame(t, "after the given value was changed", want, mustGet(t, table, o.key).Value)
	zeroSlices(reflect.ValueOf(&e.Value).Elem())
	e = mustGet(t, table, o.key)
	f.checkSame(t, "after the created value was changed", want, e.Value)
	zeroSlices(reflect.ValueOf(&e.Value).Elem())
	es, err := table.List(t.Context(), datastore.Query{})
	if err != nil || len(es) != 1 {
		t.Fatalf("list: %d entries, %v; want 1", len(es), err)
	}
	f.checkSame(t, "after a read value was changed", want, es[0].Value)
	zeroSlices(reflect.ValueOf(&es[0].Value).Elem())
	f.checkSame(t, "after a listed value was changed", want, mustGet(t, table, o.key).Value)
}

// cloneSlices copies the slices in the exported fields of v.
func cloneSlices[V any](v V) V {
	out := v
	forEachSlice(reflect.ValueOf(&out).Elem(), func(s reflect.Value) {
		if s.IsNil() {
			return
		}
		c := reflect.MakeSlice(s.Type(), s.Len(), s.Len())
		reflect.Copy(c, s)
		s.Set(c)
	})
	return out
}

// zeroSlices overwrites every element of every slice that v holds.
func zeroSlices(v reflect.Value) {
	forEachSlice(v, func(s reflect.Value) {
		for i := range s.Len() {
			s.Index(i).SetZero()
		}
	})
}

// forEachSlice calls fn for the slices in exported fields of v.
func forEachSlice(v reflect.Value, fn func(reflect.Value)) {
	switch v.Kind() {
	case reflect.Slice:
		fn(v)
	case reflect.Struct:
		for i := range v.NumField() {
			if v.Type().Field(i).IsExported() {
				forEachSlice(v.Field(i), fn)
			}
		}
	}
}

func testCancelled[K comparable, V any](t *testing.T, table datastore.Table[K, V], f fixture[K, V]) {
	e := mustCreate(t, table, f.objects[0].key, f.objects[0].one)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	changed := e
	changed.Value = f.objects[0].other
	_, getErr := table.Get(ctx, e.Key)
	_, listErr := table.List(ctx, datastore.Query{})
	_, createErr := table.Create(ctx, e.Key, f.objects[0].one)
	_, updateErr := table.Update(ctx, changed)
	for verb, err := range map[string]error{
		"get": getErr, "list": listErr, "create": createErr, "update": updateErr, "delete": table.Delete(ctx, e),
	} {
		if !errors.Is(err, context.Canceled) {
			t.Errorf("%s with a cancelled context: %v; want %v", verb, err, context.Canceled)
		}
	}
	checkUnchanged(t, table, f, e)
}
