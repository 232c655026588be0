// SPDX-License-Identifier: Apache-2.0

package monitoring

import (
	"errors"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"github.com/prometheus/client_golang/prometheus/testutil/promlint"
)

// used returns metrics. Each metric has been used.
func used(t *testing.T) (*Metrics, *prometheus.Registry) {
	t.Helper()
	registry := prometheus.NewRegistry()
	m := NewMetrics(registry, "v1")
	m.Assigned(OK, 20*time.Millisecond)
	m.Released(Unavailable, time.Minute)
	m.Wrote(12)
	m.Retried()
	m.Swept("released", 2)
	m.Adopt(Conflict, 1)
	m.WatchDelQueue(func() (DelQueue, error) { return DelQueue{Length: 3, Oldest: 90 * time.Second, DeadLetters: 1}, nil })
	m.WatchToken(func() time.Time { return time.Unix(1796119320, 0) })
	m.WatchConflicts(func() int { return 1 })
	m.WatchMemory(func() time.Time { return time.Time{} })
	client := http.Client{Transport: m.CountCalls(answering{})}
	for _, path := range []string{"/apis/ipam.allod.io/v1alpha1/ipamblocks", "/apis/ipam.allod.io/v1alpha1/ipamblocks?limit=1", "/version"} {
		resp, err := client.Get("http://api" + path)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
	}
	return m, registry
}

// answering is a transport that answers every call with an empty answer.
type answering struct{}

func (answering) RoundTrip(r *http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: http.StatusOK, Body: http.NoBody, Request: r}, nil
}

func TestMetricsCount(t *testing.T) {
	_, registry := used(t)
	const want = `
# HELP ipam_adopt_addresses_total Attempts to record an IP that a pod uses and that was missing from the records.
# TYPE ipam_adopt_addresses_total counter
ipam_adopt_addresses_total{result="adopted"} 0
ipam_adopt_addresses_total{result="conflict"} 1
ipam_adopt_addresses_total{result="failed"} 0
# HELP ipam_api_requests_total Requests to the API server.
# TYPE ipam_api_requests_total counter
ipam_api_requests_total{resource="ipamblocks",verb="list"} 2
ipam_api_requests_total{resource="none",verb="get"} 1
# HELP ipam_del_queue_dead_letters Releases that the API server has refused. The agent retries them after a restart.
# TYPE ipam_del_queue_dead_letters gauge
ipam_del_queue_dead_letters 1
# HELP ipam_del_queue_length Releases that wait on the node's disk for the API server.
# TYPE ipam_del_queue_length gauge
ipam_del_queue_length 3
# HELP ipam_del_queue_oldest_seconds How long the oldest queued DEL has been waiting.
# TYPE ipam_del_queue_oldest_seconds gauge
ipam_del_queue_oldest_seconds 90
`
	names := regexp.MustCompile(`(?m)^# TYPE (\S+)`).FindAllStringSubmatch(want, -1)
	var only []string
	for _, n := range names {
		only = append(only, n[1])
	}
	if err := testutil.GatherAndCompare(registry, strings.NewReader(want), only...); err != nil {
		t.Error(err)
	}
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	sums := map[string]float64{}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			if h := m.GetHistogram(); h != nil {
				sums[f.GetName()] += h.GetSampleSum()
			}
		}
	}
	if diff := cmp.Diff(map[string]float64{"ipam_assign_duration_seconds": .02, "ipam_release_duration_seconds": 60, "ipam_batch_size": 12}, sums); diff != "" {
		t.Errorf("sums (-want +got):\n%s", diff)
	}
}

// A gauge that cannot be read is absent, not zero. The other metrics are still served.
func TestDelQueueThatCannotBeRead(t *testing.T) {
	registry := prometheus.NewRegistry()
	NewMetrics(registry, "v1").WatchDelQueue(func() (DelQueue, error) { return DelQueue{}, errors.New("scripted") })
	families, err := registry.Gather()
	if err == nil || !strings.Contains(err.Error(), "scripted") {
		t.Errorf("got %v", err)
	}
	names := map[string]bool{}
	for _, f := range families {
		names[f.GetName()] = true
	}
	if names["ipam_del_queue_length"] || names["ipam_del_queue_dead_letters"] || !names["ipam_cas_retries_total"] {
		t.Errorf("gathered %v", names)
	}
}

func TestMetricsLint(t *testing.T) {
	// Operators have alerts on this name.
	known := []promlint.Problem{{Metric: "ipam_allocations_gc_reclamations", Text: `counter metrics should have "_total" suffix`}}
	for mode, registry := range modes(t) {
		problems, err := testutil.GatherAndLint(registry)
		problems = slices.DeleteFunc(problems, func(p promlint.Problem) bool { return slices.Contains(known, p) })
		if err != nil || len(problems) > 0 {
			t.Errorf("%s: %v, %v", mode, problems, err)
		}
		// Labels have few values: no pod, no handle, no address.
		families, err := registry.Gather()
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range families {
			for _, m := range f.GetMetric() {
				for _, l := range m.GetLabel() {
					allowed := []string{"ippool", "range", "node", "result", "op", "verb", "resource", "condition"}
					if strings.HasPrefix(f.GetName(), "ipam_") && f.GetName() != "ipam_build_info" && !slices.Contains(allowed, l.GetName()) {
						t.Errorf("%s: %s has the label %s", mode, f.GetName(), l.GetName())
					}
				}
			}
		}
	}
}
