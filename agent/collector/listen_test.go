// SPDX-License-Identifier: Apache-2.0

package collector

import (
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"syscall"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/allod/allod/agent/collector/metrics"
)

// onWrite is a writer that calls itself.
type onWrite func()

func (f onWrite) Write(p []byte) (int, error) {
	f()
	return len(p), nil
}

func TestSecondReplicaOnANodeWaitsForThePort(t *testing.T) {
	registry := prometheus.NewRegistry()
	registry.MustRegister(metrics.New())
	first := httptest.NewServer(promhttp.HandlerFor(registry, promhttp.HandlerOpts{}))
	defer first.Close()
	address := first.Listener.Addr().String()

	// The first replica ends when the second one logs that it stands by.
	listener, err := listenOrStandBy(t.Context(), address, slog.New(slog.NewTextHandler(onWrite(first.Close), nil)))
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	if got := listener.Addr().String(); got != address {
		t.Errorf("it listens on %s, want %s", got, address)
	}
}

func TestPortOfAnotherProgramIsAnError(t *testing.T) {
	other := httptest.NewServer(http.NotFoundHandler())
	defer other.Close()
	_, err := listenOrStandBy(t.Context(), other.Listener.Addr().String(), slog.New(slog.DiscardHandler))
	if !errors.Is(err, syscall.EADDRINUSE) {
		t.Errorf("got %v, want that the address is in use", err)
	}
}
