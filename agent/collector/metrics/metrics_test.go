// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/allod/allod/gc"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

var epoch = time.Date(2026, 12, 1, 10, 0, 0, 0, time.UTC)

// useOf returns a Snapshot of one pool and its use by these nodes.
func useOf(name, cidr string, nodes ...gc.NodeUse) gc.Snapshot {
	p := pool.Pool{Name: name, Spec: pool.Spec{CIDR: netip.MustParsePrefix(cidr)}.WithDefaults(), Status: pool.Status{Allocatable: true}}
	s := gc.Snapshot{At: epoch, Nodes: nodes}
	s.Pools = []gc.PoolUse{{Pool: p, Usage: pool.UsageOf(p.Spec.CIDR, pool.NewUnassignable(p, nil), []netip.Addr{p.Spec.CIDR.Addr()}, nil)}}
	return s
}

func leakOf(pool, node string) gc.Leak {
	return gc.Leak{Pool: pool, Slot: block.Slot{Active: block.Owner{Node: node}}}
}

// compare checks the metrics with these names against want.
func compare(t *testing.T, m *Metrics, want string, names ...string) {
	t.Helper()
	if err := testutil.CollectAndCompare(m, strings.NewReader(want), names...); err != nil {
		t.Error(err)
	}
}

func TestPoolWithoutActivationHasNoAvailableAddresses(t *testing.T) {
	m, s := New(), useOf("v4", "10.0.0.0/24")
	s.Pools[0].Pool.Status = pool.Status{}
	m.Scanned(s, time.Second)
	compare(t, m, `
# HELP ipam_ippool_available Addresses of the pool that can be allocated.
# TYPE ipam_ippool_available gauge
ipam_ippool_available{ippool="v4"} 0
`, "ipam_ippool_available")
}

// Case C9: values are numbers, and labels are bounded. Deleted pools and nodes have no series. Only
// the count of addresses reclaimed from a node stays for another hour.
func TestMetrics(t *testing.T) {
	m := New()
	m.Scanned(useOf("v4", "10.0.0.0/24", gc.NodeUse{Pool: "v4", Node: "a", Blocks: 2, InUse: 3, Borrowed: 1, Candidates: 1}, gc.NodeUse{Blocks: 1, InUse: 1}), time.Second)
	m.Reclaimed(leakOf("v4", "a"))
	m.Reclaimed(leakOf("v4", "b"))
	names := []string{
		"ipam_ippool_size", "ipam_ippool_available", "ipam_blocks", "ipam_allocations_in_use", "ipam_allocations_borrowed",
		"ipam_allocations_gc_candidates", "ipam_allocations_gc_reclamations",
	}
	compare(t, m, `
# HELP ipam_allocations_borrowed IPs that the node has borrowed from other nodes' blocks.
# TYPE ipam_allocations_borrowed gauge
ipam_allocations_borrowed{ippool="no_ippool",node="unknown_node"} 0
ipam_allocations_borrowed{ippool="v4",node="a"} 1
# HELP ipam_allocations_gc_candidates Addresses in use whose owner is gone.
# TYPE ipam_allocations_gc_candidates gauge
ipam_allocations_gc_candidates{ippool="no_ippool",node="unknown_node"} 0
ipam_allocations_gc_candidates{ippool="v4",node="a"} 1
# HELP ipam_allocations_gc_reclamations Leaked addresses that were released, by the node that had used them.
# TYPE ipam_allocations_gc_reclamations counter
ipam_allocations_gc_reclamations{ippool="no_ippool",node="unknown_node"} 0
ipam_allocations_gc_reclamations{ippool="v4",node="a"} 1
ipam_allocations_gc_reclamations{ippool="v4",node="b"} 1
# HELP ipam_allocations_in_use Addresses in use, by the node that uses them.
# TYPE ipam_allocations_in_use gauge
ipam_allocations_in_use{ippool="no_ippool",node="unknown_node"} 1
ipam_allocations_in_use{ippool="v4",node="a"} 3
# HELP ipam_blocks Blocks, by the node that has them.
# TYPE ipam_blocks gauge
ipam_blocks{ippool="no_ippool",node="no_affinity"} 1
ipam_blocks{ippool="v4",node="a"} 2
# HELP ipam_ippool_available Addresses of the pool that can be allocated.
# TYPE ipam_ippool_available gauge
ipam_ippool_available{ippool="v4"} 255
# HELP ipam_ippool_size Addresses of the pool.
# TYPE ipam_ippool_size gauge
ipam_ippool_size{ippool="v4"} 256
`, names...)

	s := useOf("v4", "10.0.0.0/24")
	s.At = epoch.Add(goneNodeKept - time.Second)
	m.Scanned(s, time.Second)
	const kept = `
# HELP ipam_allocations_gc_reclamations Leaked addresses that were released, by the node that had used them.
# TYPE ipam_allocations_gc_reclamations counter
ipam_allocations_gc_reclamations{ippool="v4",node="a"} 1
ipam_allocations_gc_reclamations{ippool="v4",node="b"} 1
`
	compare(t, m, kept, names[2:]...)
	s.At = epoch.Add(goneNodeKept)
	m.Scanned(s, time.Second)
	compare(t, m, "", names[2:]...)

	m.Scanned(useOf("v6", "fd00::/48", gc.NodeUse{Pool: "v6", Node: "a"}), time.Second)
	m.Reclaimed(leakOf("v6", "a"))
	m.Scanned(useOf("other", "fd00::/48"), time.Second)
	compare(t, m, `
# HELP ipam_ippool_size Addresses of the pool.
# TYPE ipam_ippool_size gauge
ipam_ippool_size{ippool="other"} 1.2089258196146292e+24
`, append(names[2:], "ipam_ippool_size")...)
}

// A leak does not count as overdue within its grace period.
func TestOldestLeak(t *testing.T) {
	m := New()
	s := gc.Snapshot{At: epoch, Policy: gc.Policy{Grace: 15 * time.Minute}}
	for _, tt := range []struct {
		gone []time.Duration
		want float64
	}{
		{nil, 0}, {[]time.Duration{14 * time.Minute}, 0}, {[]time.Duration{time.Minute, 75 * time.Minute, 20 * time.Minute}, 3600}, {nil, 0},
	} {
		s.Suspects = nil
		for _, d := range tt.gone {
			s.Suspects = append(s.Suspects, gc.Leak{GoneFor: d, Slot: block.Slot{Type: block.Workload}})
		}
		m.Scanned(s, time.Second)
		if got := testutil.ToFloat64(m.oldest); got != tt.want {
			t.Errorf("owners gone for %v: %v, want %v", tt.gone, got, tt.want)
		}
	}
}

// A standby replica has no series of pools. ipam_gc_leader tells it from the collector of an empty
// cluster.
func TestMetricsOfAFollower(t *testing.T) {
	m := New()
	m.Lead(false)
	m.Failed(gc.ListOperations()[0])
	const want = `
# HELP ipam_gc_leader 1 for the replica that collects, 0 for those that stand by.
# TYPE ipam_gc_leader gauge
ipam_gc_leader 0
`
	compare(t, m, want, "ipam_gc_leader", "ipam_ippool_size", "ipam_allocations_in_use")
	m.Lead(true)
	compare(t, m, strings.Replace(want, "leader 0", "leader 1", 1), "ipam_gc_leader")
	if n := testutil.ToFloat64(m.failed.WithLabelValues(gc.ListOperations()[0])); n != 1 {
		t.Errorf("%v failures, want 1", n)
	}
}

// A scrape of 5,000 nodes with two pools: 50,000 series.
func BenchmarkScrape(b *testing.B) {
	m, registry := New(), prometheus.NewRegistry()
	registry.MustRegister(m)
	var s gc.Snapshot
	for _, p := range []string{"v4", "v6"} {
		s.Pools = append(s.Pools, useOf(p, "10.0.0.0/8").Pools...)
		for n := range 5000 {
			s.Nodes = append(s.Nodes, gc.NodeUse{Pool: p, Node: fmt.Sprintf("node-%d.example", n), Blocks: 2, InUse: 100})
		}
	}
	m.Scanned(s, time.Second)
	h := promhttp.HandlerFor(registry, promhttp.HandlerOpts{})
	b.ReportAllocs()
	for b.Loop() {
		w := httptest.NewRecorder()
		h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics", http.NoBody))
		b.ReportMetric(float64(w.Body.Len()), "B/scrape")
	}
}

func TestMetricsPerNode(t *testing.T) {
	const want = `
# HELP ipam_allocations_borrowed_per_node Addresses that the node borrows in all pools. Only with per-node-metrics.
# TYPE ipam_allocations_borrowed_per_node gauge
ipam_allocations_borrowed_per_node{node="a"} 3
ipam_allocations_borrowed_per_node{node="unknown_node"} 0
# HELP ipam_allocations_per_node Addresses that the node uses in all pools. Only with per-node-metrics.
# TYPE ipam_allocations_per_node gauge
ipam_allocations_per_node{node="a"} 9
ipam_allocations_per_node{node="unknown_node"} 0
# HELP ipam_blocks_per_node Blocks of the node in all pools. Only with per-node-metrics.
# TYPE ipam_blocks_per_node gauge
ipam_blocks_per_node{node="a"} 3
ipam_blocks_per_node{node="no_affinity"} 1
`
	for perNode, want := range map[bool]string{false: "", true: want} {
		m := New()
		m.PerNode = perNode
		m.Scanned(gc.Snapshot{Nodes: []gc.NodeUse{
			{Pool: "v4", Blocks: 1},
			{Pool: "v4", Node: "a", Blocks: 2, InUse: 5, Borrowed: 1},
			{Pool: "v6", Node: "a", Blocks: 1, InUse: 4, Borrowed: 2},
		}}, 0)
		err := testutil.CollectAndCompare(m, strings.NewReader(want), "ipam_allocations_per_node", "ipam_allocations_borrowed_per_node", "ipam_blocks_per_node")
		if err != nil {
			t.Errorf("PerNode %t: %v", perNode, err)
		}
	}
}

// A range with only the broadcast address left has no available one. A range that is listed twice has one series.
func TestMetricsByRange(t *testing.T) {
	s := useOf("v4", "10.0.0.0/28")
	usageOf := func(cidr string, allocated ...netip.Addr) pool.Usage {
		return pool.UsageOf(netip.MustParsePrefix(cidr), pool.Unassignable{}, allocated, nil)
	}
	s.Pools[0].Ranges = []gc.RangeUse{
		{Range: pool.AddressRange{Name: "shop"}, Usage: usageOf("10.0.0.4/30")},
		{
			Range: pool.AddressRange{Addresses: []pool.Interval{"10.0.0.14-10.0.0.15"}},
			Usage: usageOf("10.0.0.14/31", netip.MustParseAddr("10.0.0.14")), OnlyBroadcastLeft: true,
		},
	}
	s.Pools[0].Ranges = append(s.Pools[0].Ranges, s.Pools[0].Ranges[0]) // as in an invalid pool
	m := New()
	m.Scanned(s, 0)
	compare(t, m, `
# HELP ipam_ippool_range_allocated Addresses of the range in use.
# TYPE ipam_ippool_range_allocated gauge
ipam_ippool_range_allocated{ippool="v4",range="10.0.0.14-10.0.0.15"} 1
ipam_ippool_range_allocated{ippool="v4",range="shop"} 0
# HELP ipam_ippool_range_available Addresses of the range that can be allocated.
# TYPE ipam_ippool_range_available gauge
ipam_ippool_range_available{ippool="v4",range="10.0.0.14-10.0.0.15"} 0
ipam_ippool_range_available{ippool="v4",range="shop"} 4
`, "ipam_ippool_range_allocated", "ipam_ippool_range_available")
}

func TestSeriesOfServicesEnd(t *testing.T) {
	m := New()
	series := func(want int) {
		t.Helper()
		if n := testutil.CollectAndCount(m, "ipam_services"); n != want {
			t.Errorf("%d series, want %d", n, want)
		}
	}
	m.Services(map[string]int{"Assigned": 2, "NoPool": 1})
	series(2)
	m.Services(map[string]int{"Assigned": 3})
	series(1)
	m.Lead(false)
	series(0)
}

// rate() does not see the first failure of a series that begins with it.
func TestFailureToWithholdHasASeriesFromTheStart(t *testing.T) {
	m := New()
	before := testutil.CollectAndCount(m.failed)
	m.Failed("withhold the addresses that pods report")
	if after := testutil.CollectAndCount(m.failed); after != before {
		t.Errorf("%d series before the failure, and %d after it", before, after)
	}
}
