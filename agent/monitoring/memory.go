// SPDX-License-Identifier: Apache-2.0

package monitoring

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// WatchMemory registers the gauge of the last read of the node's blocks. Each scrape calls read,
// which returns the zero time if the blocks were never read. Call WatchMemory once.
func (m *Metrics) WatchMemory(read func() time.Time) {
	m.registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "ipam_node_blocks_read_timestamp_seconds",
		Help: "When the agent last read all blocks of this node and compared them with its cache, in seconds since 1970; 0 if never.",
	}, func() float64 {
		if at := read(); !at.IsZero() {
			return float64(at.Unix())
		}
		return 0
	}))
}
