// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node

import (
	"strconv"
	"testing"

	"github.com/allod/allod/internal/storewatch"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// A search for address spaces lists blocks on every node, so a write of a pool's usage must not start one.
func TestWhichPoolChangesStartASearch(t *testing.T) {
	blue := pool.Pool{Name: "blue", Spec: pool.Spec{AddressSpace: "blue"}}
	active := with(blue, func(p *pool.Pool) { p.Status.Allocatable = true })
	var isSearched bool
	pools := &allPools{spacesChanged: func() { isSearched = true }}
	for i, step := range []struct {
		what    string
		kind    datastore.ChangeKind
		pool    pool.Pool
		want    bool
		outside int
	}{
		{"the first list", datastore.Synced, pool.Pool{}, true, 0},
		{"a pool of the default space", datastore.Put, pool.Pool{Name: "default"}, false, 0},
		{"a new pool", datastore.Put, blue, true, 1},
		{"the usage of an inactive pool", datastore.Put, blue, false, 1},
		{"the activation", datastore.Put, active, true, 1},
		{"an edit of an active pool", datastore.Put, with(active, func(p *pool.Pool) { p.Generation++ }), false, 1},
		{"the start of a watch", storewatch.Started, pool.Pool{}, false, 1},
		{"a list without the pool", datastore.Synced, pool.Pool{}, true, 0},
	} {
		isSearched = false
		entry := poolEntry{Key: step.pool.Name, Value: step.pool, Rev: datastore.Rev(strconv.Itoa(i))}
		pools.applyChange(datastore.Change[string, pool.Pool]{Kind: step.kind, Entry: entry})
		if outside, isKnown := pools.listInNamedSpaces(); isSearched != step.want || len(outside) != step.outside || !isKnown {
			t.Errorf("after %s: searched: %t, pools of other spaces: %d, known: %t", step.what, isSearched, len(outside), isKnown)
		}
	}
}
