// SPDX-License-Identifier: Apache-2.0

package storetest

import (
	"testing"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// testSpaces: the same key names another record in each address space, and lists show only their own space.
// A store without Spaces has one space, so there is nothing to keep apart.
func testSpaces(t *testing.T, open Open) {
	s := open(t)
	if s.Spaces == nil {
		return
	}
	blue, blueSky := s.Spaces.Open("blue"), s.Spaces.Open("blue-sky") // one name begins with the other
	checkSeparate(t, blockFixture(), s, blue, blueSky)
	checkSeparate(t, affinityFixture(), s, blue, blueSky)
	checkSeparate(t, handleFixture(), s, blue, blueSky)

	for node, want := range map[string][]string{"": {"blue-sky"}, "node-a": {"blue-sky"}, "node-z": nil} {
		got, err := s.Spaces.WithBlocks(t.Context(), node)
		if d := diff(want, got); err != nil || d != "" {
			t.Errorf("spaces with blocks of node %q: %v (-want +got):\n%s", node, err, d)
		}
	}

	p := rangedPool()
	p.Spec.AddressSpace = "blue"
	mustCreate(t, blue.Pools, p.Name, p)
	for what, c := range map[string]struct {
		table datastore.Table[string, pool.Pool]
		want  int
	}{"first": {s.Pools, 0}, "blue": {blue.Pools, 1}, "blue-sky": {blueSky.Pools, 0}, "all": {s.Spaces.Pools, 1}} {
		if got, err := c.table.List(t.Context(), datastore.Query{}); err != nil || len(got) != c.want {
			t.Errorf("pools of %s: %d, %v; want %d", what, len(got), err, c.want)
		}
	}
}

// checkSeparate creates one object in three stores, changes it in the second and then deletes it there. It
// must stay unchanged in the first and the third.
func checkSeparate[K comparable, V any](t *testing.T, f fixture[K, V], first, second, third datastore.Store) {
	t.Helper()
	o := f.objects[0]
	inFirst := mustCreate(t, f.of(first), o.key, o.one)
	inSecond := mustCreate(t, f.of(second), o.key, o.one)
	inThird := mustCreate(t, f.of(third), o.key, o.one)
	mustDelete(t, f.of(second), mustUpdate(t, f.of(second), inSecond, o.other))
	checkUnchanged(t, f.of(first), f, inFirst)
	checkUnchanged(t, f.of(third), f, inThird)
	for i, want := range []int{1, 0, 1} {
		table := f.of([]datastore.Store{first, second, third}[i])
		if got, err := table.List(t.Context(), datastore.Query{}); err != nil || len(got) != want {
			t.Errorf("%T in store %d: %d objects, %v; want %d", o.one, i+1, len(got), err, want)
		}
	}
}
