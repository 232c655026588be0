// SPDX-License-Identifier: Apache-2.0

package kube

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"
)

func TestWatchEndsWithItsLocalAddress(t *testing.T) {
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
	}))
	server.EnableHTTP2 = true
	server.StartTLS()
	defer server.Close()
	var c Connections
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
