// SPDX-License-Identifier: Apache-2.0

package store

import (
	"net/netip"
	"testing"

	"github.com/allod/allod/gc/snapshot"
	"github.com/allod/allod/gc/snapshot/snapshottest"
	"github.com/allod/allod/ipam/pool"
)

func TestCanRestore(t *testing.T) {
	next := snapshottest.Pool()
	deleted := next
	deleted.UID, deleted.Deleting, deleted.Status.Finalizer = "old", true, true
	live, released, elsewhere := deleted, deleted, deleted
	live.Deleting = false
	released.Status.Finalizer = false
	elsewhere.Spec.CIDR = netip.MustParsePrefix("198.51.100.0/24")
	successor := func(name string) pool.Pool {
		p := next
		p.Name, p.UID, p.Succeeds = name, "new", deleted.UID
		return p
	}
	for name, c := range map[string]struct {
		pools []pool.Pool
		want  bool
	}{
		"being deleted":         {[]pool.Pool{deleted}, true},
		"with its stand-in":     {[]pool.Pool{deleted, successor(nameStandIn(next.Name))}, true},
		"being renamed":         {[]pool.Pool{deleted, successor("renamed")}, false},
		"not deleted":           {[]pool.Pool{live}, false},
		"without its finalizer": {[]pool.Pool{released}, false},
		"with another CIDR":     {[]pool.Pool{elsewhere}, false},
		"gone":                  {nil, false},
	} {
		if got := canRestore(snapshot.Snapshot{Pools: c.pools}, next); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
