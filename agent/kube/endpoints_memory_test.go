// SPDX-License-Identifier: Apache-2.0

package kube

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"sync"
	"testing"

	"k8s.io/client-go/rest"
)

// liveHeap returns the bytes that are in use after a garbage collection.
func liveHeap() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC() // empties the sync.Pools
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// heapOfEndpoints returns the memory of a running watch of n endpoints, each with an annotation of 4 kB.
func heapOfEndpoints(t *testing.T, n int) int64 {
	t.Helper()
	const event = `{"type":%q,"object":{"apiVersion":"ipam.allod.io/v1alpha1","kind":"TunnelEndpoint",` +
		`"metadata":{"name":"node-%d","resourceVersion":"7","annotations":{%q:%q}},"spec":{"nodeUID":"11111111-1111-4111-8111-111111111111",` +
		`"underlayAddress":"192.0.2.1","underlayNetwork":"192.0.2.0/24","vxlanTunnelAddress":"10.64.0.1","mtu":1450}}}` + "\n"
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		for i := range n {
			fmt.Fprintf(w, event, "ADDED", i, "example.org/note", strings.Repeat("x", 4<<10))
		}
		fmt.Fprintf(w, event, "BOOKMARK", 0, "k8s.io/initial-events-end", "true")
		w.(http.Flusher).Flush()
		<-r.Context().Done()
	}))
	defer server.Close()
	endpoints, err := NewEndpoints(&rest.Config{Host: server.URL}, nil, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	before := liveHeap()
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	running.Go(func() { endpoints.Run(ctx) })
	if err := endpoints.Wait(ctx); err != nil || len(endpoints.All()) != n {
		t.Fatalf("%d of %d endpoints, %v", len(endpoints.All()), n, err)
	}
	return liveHeap() - before
}

// Every node watches the endpoints of all nodes, so it must not keep the stored objects.
func TestEndpointsKeepOnlyTheirValues(t *testing.T) {
	const few, many, limit = 100, 1100, 2500
	small := heapOfEndpoints(t, few)
	each := (heapOfEndpoints(t, many) - small) / (many - few)
	t.Logf("%d bytes for each endpoint", each)
	if each > limit {
		t.Errorf("each endpoint takes %d bytes, want at most %d", each, limit)
	}
}
