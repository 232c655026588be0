// SPDX-License-Identifier: Apache-2.0

package monitoring

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// WatchToken registers the gauge of direct mode's token. Each scrape calls expires, which returns
// 1970 if no token exists. Call WatchToken once.
func (m *Metrics) WatchToken(expires func() time.Time) {
	m.registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "ipam_node_token_expiry_timestamp_seconds",
		Help: "When the token of direct mode expires, in seconds since 1970; 0 if no token exists. The agent renews it at half of its life.",
	}, func() float64 { return float64(expires().Unix()) }))
}
