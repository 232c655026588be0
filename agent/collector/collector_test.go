// SPDX-License-Identifier: Apache-2.0

package collector

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
	"time"

	"k8s.io/client-go/rest"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/internal/ownerlookup"
	"github.com/allod/allod/test/fixture"
)

// A collector that may not watch pods reads all blocks every minute and releases nothing. The alert
// AllodCollectorFails reports this.
func TestPodsThatCannotBeWatched(t *testing.T) {
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) }))
	defer api.Close()
	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	text := `{clusters: [{name: c, cluster: {server: "` + api.URL + `"}}], contexts: [{name: c, context: {cluster: c, user: c}}], users: [{name: c, user: {token: t}}], current-context: c}`
	if err := os.WriteFile(kubeconfig, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	c, err := New(config.GC{Kubeconfig: kubeconfig, Identity: "a", LeaseNamespace: "n", LeaseName: "l", APIRate: 50, APIBurst: 50}, "v1", "", slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	counted := func() (n float64) {
		t.Helper()
		c.countWatchFailures()
		families, err := c.registry.Gather()
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range families {
			for _, m := range f.GetMetric() {
				if f.GetName() == "ipam_gc_failures_total" && m.GetLabel()[0].GetValue() == opOwners {
					n += m.GetCounter().GetValue()
				}
			}
		}
		return n
	}
	if n := counted(); n != 0 {
		t.Errorf("%v failures before anything was asked", n)
	}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() { ended <- c.cache.Run(ctx) }()
	fixture.Await(t, "the API server has refused", func() bool { return c.cache.Fault() != nil }, nil)
	if n := counted(); n != 1 {
		t.Errorf("%v failures, want 1", n)
	}
	cancel()
	if err := <-ended; err != nil {
		t.Error(err)
	}
}

// Without a pod network nothing lists the endpoints, so no pool would ever become active.
func TestCollectorWithoutAPodNetworkAwaitsNoEndpoints(t *testing.T) {
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		kind := map[string]string{"/api/v1/nodes": "NodeList", "/api/v1/pods": "PodList"}[r.URL.Path]
		w.Header().Set("Content-Type", "application/json")
		_, _ = w.Write([]byte(`{"apiVersion": "v1", "kind": "` + kind + `"}`))
	}))
	defer api.Close()
	cfg := &rest.Config{Host: api.URL}
	cache, errOfFacts := ownerlookup.List(t.Context(), cfg, func(int) {})
	endpoints, err := kube.NewEndpoints(cfg, func(string) {}, slog.New(slog.DiscardHandler))
	if errOfFacts != nil || err != nil {
		t.Fatal(errOfFacts, err)
	}
	c := &Collector{cache: cache, endpoints: endpoints}
	c.o.WithoutPodNetwork = true
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	if err := c.awaitMachines(ctx); err != nil {
		t.Error(err)
	}
}
