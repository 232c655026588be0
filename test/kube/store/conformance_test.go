// SPDX-License-Identifier: Apache-2.0

//go:build integration

package store

import (
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/allod/allod/internal/fixtures/storetest"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/kubestore"
)

// openWithCurrentCaches returns an empty store whose stale lists contain its own writes, as the suite expects.
func openWithCurrentCaches(t *testing.T) datastore.Store {
	t.Helper()
	empty(t)
	cfg := server.Config()
	cfg.Wrap(func(next http.RoundTripper) http.RoundTripper { return &cacheAwaiter{t: t, next: next} })
	s, _ := client(t, cfg, kubestore.Options{})
	return s.Store()
}

// cacheAwaiter delays the first stale list after a write, until the API server's caches have that write.
type cacheAwaiter struct {
	t         *testing.T
	next      http.RoundTripper
	isCurrent atomic.Bool
}

func (a *cacheAwaiter) RoundTrip(r *http.Request) (*http.Response, error) {
	query := r.URL.Query()
	switch isStaleList := query.Get("resourceVersion") == "0" && !query.Has("watch"); {
	case r.Method != http.MethodGet:
		defer a.isCurrent.Store(false)
	case isStaleList && !a.isCurrent.Swap(true):
		cached(a.t)
	}
	return a.next.RoundTrip(r)
}

func TestConformance(t *testing.T) {
	storetest.Run(t, func(t *testing.T) datastore.Store {
		return openWithCurrentCaches(t)
	}, storetest.WithoutActivation(), storetest.Reencoding())
}

// The records of an address space are objects of other kinds, with other names. The suite's pools and
// reservations name no space, so they stay in the default one.
func TestConformanceInAddressSpace(t *testing.T) {
	storetest.Run(t, func(t *testing.T) datastore.Store {
		tables := openWithCurrentCaches(t)
		blue := tables.Spaces.Open("blue")
		tables.Blocks, tables.Affinities, tables.Handles = blue.Blocks, blue.Affinities, blue.Handles
		tables.Spaces = nil // TestConformance checks that spaces are separate.
		return tables
	}, storetest.WithoutActivation(), storetest.Reencoding())
}
