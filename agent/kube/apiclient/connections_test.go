// SPDX-License-Identifier: Apache-2.0

package apiclient

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestWatchEndsWithItsLocalAddress(t *testing.T) {
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
	}))
	server.EnableHTTP2 = true
	server.StartTLS()
	defer server.Close()
	c := NewConnections()
	request, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, server.URL, nil)
	response, err := c.Watch(server.Client().Transport).RoundTrip(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	own, answer := netip.MustParseAddr("127.0.0.1"), func(isLost bool) func() bool { return func() bool { return isLost } }
	if c.CloseFrom(netip.MustParseAddr("192.0.2.1"), answer(true)) || c.CloseFrom(own, answer(false)) {
		t.Error("a connection that works was closed")
	}
	if !c.CloseFrom(own, answer(true)) {
		t.Fatal("the connection stays open")
	}
	if _, err := io.ReadAll(response.Body); err == nil {
		t.Error("the watch has ended without an error")
	}
}

func TestSimultaneousCallsShareOneConnection(t *testing.T) {
	const calls = 10
	var connections atomic.Int32
	var arrived, answered sync.WaitGroup
	arrived.Add(calls)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		arrived.Done()
		arrived.Wait() // No call may wait for the answer to another.
	}))
	server.EnableHTTP2 = true
	server.Config.ConnContext = func(ctx context.Context, _ net.Conn) context.Context {
		connections.Add(1)
		return ctx
	}
	server.StartTLS()
	defer server.Close()
	c := NewConnections()
	c.patience = time.Hour // On a busy machine a handshake can take longer than dialPatience.
	client := http.Client{Transport: c.Watch(server.Client().Transport)}
	for range calls {
		answered.Go(func() {
			response, err := client.Get(server.URL)
			if err != nil {
				t.Error(err)
				return
			}
			response.Body.Close()
		})
	}
	answered.Wait()
	if n := connections.Load(); n != 1 {
		t.Errorf("%d connections, want 1", n)
	}
}

// stuckTransport never gets a connection, and counts its calls.
type stuckTransport struct{ calls atomic.Int32 }

func (s *stuckTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	s.calls.Add(1)
	<-r.Context().Done()
	return nil, r.Context().Err()
}

func TestStuckConnectionDelaysOtherCallsOnlyBriefly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stuck := &stuckTransport{}
		client := http.Client{Transport: NewConnections().Watch(stuck)}
		request, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "https://api.invalid", nil)
		for range 3 {
			go func() { _, _ = client.Do(request) }() // It fails at the end of the test.
		}
		<-time.After(dialPatience)
		synctest.Wait()
		if n := stuck.calls.Load(); n != 3 {
			t.Errorf("%d of 3 calls try to connect", n)
		}
	})
}
