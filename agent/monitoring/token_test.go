// SPDX-License-Identifier: Apache-2.0

package monitoring

import (
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
)

func TestWatchToken(t *testing.T) {
	registry := prometheus.NewRegistry()
	NewMetrics(registry, "v1").WatchToken(func() time.Time { return time.Unix(1796119320, 0) })
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		if f.GetName() == "ipam_node_token_expiry_timestamp_seconds" && f.GetMetric()[0].GetGauge().GetValue() == 1796119320 {
			problems, err := testutil.GatherAndLint(registry, f.GetName())
			if len(problems) > 0 || err != nil {
				t.Errorf("%v, %v", problems, err)
			}
			return
		}
	}
	t.Errorf("it is not in %v", families)
}
