// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/allod/allod/internal/storewatch"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// This file tells whether address spaces are in use, without a call to the API server.

type poolEntry = datastore.Entry[string, pool.Pool]

// allPools has the pools of all address spaces. The cache of the default space watches them, and ignores those of
// other spaces. allPools taps that watch, so that the agent needs no second one.
type allPools struct {
	table datastore.Table[string, pool.Pool]
	// spacesChanged is called after each list, and after a pool outside the default space has appeared, or has changed
	// while it was not active. The collector or a migration may have recorded addresses of this node in it.
	spacesChanged func()

	mu    sync.Mutex
	pools storewatch.Map[string, poolEntry]
}

func (t *allPools) applyChange(c datastore.Change[string, pool.Pool]) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.pools.Apply(c.Kind, c.Entry.Key, c.Entry, func(e storewatch.Event[string, poolEntry]) {
		before, after := e.Before.Value, e.After.Value
		// A write of the pool's usage leaves the value as it was.
		mayHaveRecords := after.Spec.AddressSpace != "" && !before.Status.Allocatable && !reflect.DeepEqual(before, after)
		if mayHaveRecords || e.Kind == storewatch.Listed || e.Kind == storewatch.ListedAgain {
			t.spacesChanged()
		}
	})
}

// listWatched is List, from the copy if the query allows that.
func (t *allPools) listWatched(ctx context.Context, q datastore.Query) ([]poolEntry, error) {
	t.mu.Lock()
	isKnown := t.pools.WasListed()
	entries := slices.SortedFunc(maps.Values(t.pools.Items), func(x, y poolEntry) int { return strings.Compare(x.Key, y.Key) })
	t.mu.Unlock()
	if !isKnown || !q.MayBeStale {
		return t.table.List(ctx, q)
	}
	return entries, nil
}

// listInNamedSpaces returns the pools outside the default address space, from the copy. isKnown is false if there is no copy yet.
func (t *allPools) listInNamedSpaces() (pools []pool.Pool, isKnown bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, e := range t.pools.Items {
		if e.Value.Spec.AddressSpace != "" {
			pools = append(pools, e.Value)
		}
	}
	return pools, t.pools.WasListed()
}

// listAllPools returns the pools of all address spaces.
func (all *spaces) listAllPools(ctx context.Context, q datastore.Query) ([]pool.Pool, error) {
	entries, err := all.pools.listWatched(ctx, q)
	if err != nil {
		return nil, fmt.Errorf("list IP pools: %w", err)
	}
	var pools []pool.Pool
	for _, e := range entries {
		pools = append(pools, e.Value)
	}
	return pools, nil
}

// spacesMarker is an empty file in the state directory of a node that has used an address space. A DEL in direct
// mode reads no pools. It looks for blocks in other spaces only if this file exists or its network names a space.
const spacesMarker = "uses-address-spaces"

// markSpacesUsed ignores errors, because the DEL of a network in a space does not depend on the marker.
func markSpacesUsed(stateDir string) {
	_ = os.MkdirAll(stateDir, 0o700)
	_ = os.WriteFile(filepath.Join(stateDir, spacesMarker), nil, 0o600)
}

func hasUsedSpaces(stateDir string) bool {
	_, err := os.Stat(filepath.Join(stateDir, spacesMarker))
	return err == nil
}

// ListAllPools implements recovery.Spaces.
func (all *spaces) ListAllPools(ctx context.Context) ([]pool.Pool, error) {
	return all.listAllPools(ctx, datastore.Query{MayBeStale: true})
}
