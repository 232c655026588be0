// SPDX-License-Identifier: Apache-2.0

package network

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/allod/allod/tunnel"
)

// Metrics are the metrics of a node's network, listed in docs/metrics.md. Methods are safe for
// concurrent use.
type Metrics struct {
	peers, routes                *prometheus.GaugeVec
	problems, missing, clearText prometheus.Gauge
	drift                        *prometheus.CounterVec
	duration                     prometheus.Histogram
}

// NewMetrics registers the metrics. Call it once for a registry.
func NewMetrics(registry *prometheus.Registry) *Metrics {
	m := &Metrics{
		peers: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "ipam_tunnel_peers", Help: "Other nodes, by result: routed, unreachable, or silent for routed WireGuard peers that no longer answer.",
		}, []string{"result"}),
		routes: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "ipam_tunnel_routes", Help: "Routes to other nodes, by result: vxlan, ipip, wireguard or direct.",
		}, []string{"result"}),
		problems: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "ipam_tunnel_problems", Help: "Network faults of this node, not counting warnings.",
		}),
		missing: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "ipam_tunnel_kernel_feature_missing", Help: "1 if the node's kernel lacks VXLAN, IPIP, WireGuard, IPv6 or a part of nftables that the pools need.",
		}),
		clearText: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "ipam_tunnel_not_encrypted", Help: "1 if WireGuard is preferred, and has not worked to some other node for 20 seconds.",
		}),
		drift: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "ipam_tunnel_drift_repaired_total", Help: "Kernel objects that the agent repaired after another program changed them.",
		}, []string{"op"}),
		duration: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "ipam_tunnel_sync_duration_seconds", Help: "Time to update the links, routes and rules in the kernel.",
			Buckets: prometheus.ExponentialBuckets(.001, 4, 8),
		}),
	}
	registry.MustRegister(m.peers, m.routes, m.problems, m.missing, m.clearText, m.drift, m.duration)
	for _, k := range tunnel.Kinds() { // all series start at 0. Otherwise rate() would miss the first event
		m.drift.WithLabelValues(string(k))
	}
	m.Passed(nil, nil)
	return m
}

// Synced counts one run of the reconciler.
func (m *Metrics) Synced(o tunnel.Outcome, took time.Duration) {
	m.duration.Observe(took.Seconds())
	for _, c := range o.Repaired {
		m.drift.WithLabelValues(string(c.Object().Kind())).Inc()
	}
}

// Passed sets the gauges after a pass. plan is nil if the node has no network.
func (m *Metrics) Passed(plan *tunnel.Desired, err error) {
	if plan == nil {
		plan = new(tunnel.Desired)
	}
	var faults float64
	gaugeByReason := map[tunnel.Reason]float64{}
	if err != nil {
		faults++
	}
	for _, p := range plan.Endpoint.Problems {
		if p.IsFault() {
			faults++
		}
		gaugeByReason[p.Reason] = 1
	}
	m.peers.WithLabelValues("routed").Set(float64(plan.Reached))
	m.peers.WithLabelValues("unreachable").Set(float64(plan.Unreachable))
	m.peers.WithLabelValues("silent").Set(float64(plan.Silent))
	for encap, count := range plan.RouteCounts {
		m.routes.WithLabelValues(tunnel.Encap(encap).String()).Set(float64(count))
	}
	m.problems.Set(faults)
	m.missing.Set(gaugeByReason[tunnel.KernelFeatureMissing])
	m.clearText.Set(gaugeByReason[tunnel.NotEncrypted])
}
