// SPDX-License-Identifier: Apache-2.0

package kube

import (
	"io"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/client-go/rest"
)

// slowNamespace answers each request with a namespace, after a second.
type slowNamespace struct{ reads atomic.Int32 }

func (s *slowNamespace) RoundTrip(*http.Request) (*http.Response, error) {
	s.reads.Add(1)
	<-time.After(time.Second)
	body := strings.NewReader(`{"kind": "PartialObjectMetadata", "apiVersion": "meta.k8s.io/v1", "metadata": {"name": "shop", "uid": "u1"}}`)
	return &http.Response{StatusCode: http.StatusOK, Header: http.Header{"Content-Type": {"application/json"}}, Body: io.NopCloser(body)}, nil
}

func TestPodsShareTheReadOfANamespaceWhileItsWatchIsLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := &slowNamespace{}
		f, err := NewCache(&rest.Config{Host: "http://127.0.0.1", Transport: server, QPS: -1}, "node-a", slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		read := func() {
			if m, err := f.Namespace(t.Context(), "shop"); err != nil || m.UID != "u1" {
				t.Errorf("got %+v, %v", m, err)
			}
		}
		read() // it waits for the watch in vain
		var pods sync.WaitGroup
		for range 20 {
			pods.Go(read)
		}
		if pods.Wait(); server.reads.Load() != 2 {
			t.Errorf("%d reads", server.reads.Load())
		}
	})
}

// A namespace without its labels and annotations would get addresses of other pools.
func TestUnreadableNamespaceIsNotEmpty(t *testing.T) {
	f, err := NewCache(readerOf(t, http.StatusForbidden, "").cfg, "node-a", slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	f.askedOnce.Do(func() {}) // Only the first call waits for the watch.
	if m, err := f.Namespace(t.Context(), "shop"); err == nil {
		t.Errorf("got %+v", m)
	}
}
