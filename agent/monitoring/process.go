// SPDX-License-Identifier: Apache-2.0

package monitoring

import (
	"net/http"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/allod/allod/ipam/datastore/kubestore"
)

// Process has the metrics of every mode. Methods are safe for concurrent use.
type Process struct {
	retries prometheus.Counter
	calls   *prometheus.CounterVec
}

// NewProcess registers the metrics of a process with this version, and the metrics of the Go
// runtime. Call it once for a registry.
func NewProcess(registry *prometheus.Registry, version string) *Process {
	p := &Process{
		retries: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "ipam_cas_retries_total", Help: "Writes that were tried again because the object had changed since it was read.",
		}),
		calls: newCounterVec("ipam_api_requests_total", "Requests to the API server.", "verb", "resource"),
	}
	build := prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "ipam_build_info", Help: "Always 1, with the version as a label.", ConstLabels: prometheus.Labels{"version": version},
	})
	build.Set(1)
	registry.MustRegister(p.retries, p.calls, build)
	registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return p
}

// Retried counts a write that is tried again after a conflict.
func (p *Process) Retried() { p.retries.Inc() }

// CountCalls counts the calls of a client, for rest.Config.Wrap.
func (p *Process) CountCalls(next http.RoundTripper) http.RoundTripper {
	return &countingTransport{next: next, calls: p.calls}
}

type countingTransport struct {
	next  http.RoundTripper
	calls *prometheus.CounterVec
}

// RoundTrip implements http.RoundTripper.
func (c *countingTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	right := kubestore.RightFor(r.Method, r.URL)
	if right.Resource == "" {
		right.Resource = "none" // discovery, /version
	}
	c.calls.WithLabelValues(right.Verb, right.Resource).Inc()
	return c.next.RoundTrip(r)
}

// WrappedRoundTripper lets client-go find the transport below.
func (c *countingTransport) WrappedRoundTripper() http.RoundTripper { return c.next }
