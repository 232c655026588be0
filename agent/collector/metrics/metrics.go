// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"cmp"
	"maps"
	"math/big"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/allod/allod/gc"
	"github.com/allod/allod/internal/rules/fullness"
	"github.com/allod/allod/ipam/pool"
)

// The labels of blocks and addresses without a pool, of addresses without a recorded node, and of
// blocks without a node. No pool and no node can have these names.
const (
	noPool      = "no_ippool"
	unknownNode = "unknown_node"
	noAffinity  = "no_affinity"
)

// goneNodeKept is the time for which the counter of a node's reclaimed addresses outlives the
// node's last address and block. Most addresses are reclaimed when the node is gone, and Prometheus
// must still read the counter.
const goneNodeKept = time.Hour

// Metrics reports the results of a Runner to Prometheus. The series of pools and nodes come from
// the last Snapshot, so a pool that is gone has no series. Only the active collector has these series.
// Methods are safe for concurrent use.
type Metrics struct {
	// PerNode adds three gauges that sum the figures of a node over all pools. Set it before the Metrics are
	// registered.
	PerNode bool

	passes prometheus.Histogram
	failed *prometheus.CounterVec
	leads  prometheus.Gauge
	oldest prometheus.Gauge

	mu        sync.Mutex
	last      gc.Snapshot
	reclaimed map[series]reclaimed
	services  map[string]int // replaced, never changed
}

// series has the labels of a counter of reclaimed addresses.
type series struct{ pool, node string }

// reclaimed counts the leaked addresses of a node in a pool that were released.
type reclaimed struct {
	n    int
	seen time.Time // when the node last had a block or address of the pool
}

var _ interface {
	prometheus.Collector
	gc.Observer
} = (*Metrics)(nil)

// New returns Metrics to register. more are further values of the label op, for failures
// outside of a Runner.
func New(more ...string) *Metrics {
	m := &Metrics{
		passes: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "ipam_gc_pass_duration_seconds", Help: "Time to check all blocks for leaks, not counting the releases.",
			Buckets: []float64{.001, .005, .02, .1, .5, 1, 2, 5, 10, 30},
		}),
		failed: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "ipam_gc_failures_total", Help: "Failed operations, which the collector retries.",
		}, []string{"op"}),
		leads: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "ipam_gc_leader", Help: "1 for the replica that collects, 0 for those that stand by.",
		}),
		oldest: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "ipam_gc_oldest_leak_seconds", Help: "How long the oldest leaked address has been past its grace period; 0 if there is none.",
		}),
		reclaimed: map[series]reclaimed{},
	}
	for _, op := range append(more, gc.ListOperations()...) {
		m.failed.WithLabelValues(op) // a series that begins with its first event hides it from rate()
	}
	return m
}

// Lead records whether this process is the active collector.
func (m *Metrics) Lead(yes bool) {
	if yes {
		m.leads.Set(1)
		return
	}
	m.leads.Set(0)
	m.Services(nil)
}

// Services records how many served Services have each reason in their condition. The counts replace
// the earlier ones, and Lead(false) drops them.
func (m *Metrics) Services(byReason map[string]int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.services = maps.Clone(byReason)
}

// Scanned implements Observer. It keeps s for Collect, and carries the counters of reclaimed addresses over. The
// counter of a node that s no longer lists stays for goneNodeKept, if it is above 0 and its pool still exists.
func (m *Metrics) Scanned(s gc.Snapshot, took time.Duration) {
	m.passes.Observe(took.Seconds())
	m.oldest.Set(s.LongestOverdue().Seconds())
	m.mu.Lock()
	defer m.mu.Unlock()
	before := m.reclaimed
	m.last, m.reclaimed = s, make(map[series]reclaimed, len(s.Nodes))
	for _, u := range s.Nodes {
		k := series{u.Pool, u.Node}
		m.reclaimed[k] = reclaimed{n: before[k].n, seen: s.At}
	}
	pools := map[string]bool{"": true} // "" stands for the addresses outside all pools
	for _, p := range s.Pools {
		pools[p.Pool.Name] = true
	}
	for k, r := range before {
		_, isCurrent := m.reclaimed[k]
		isWorthKeeping := r.n > 0 && pools[k.pool] && s.At.Sub(r.seen) < goneNodeKept
		if !isCurrent && isWorthKeeping {
			m.reclaimed[k] = r
		}
	}
}

// Reclaimed implements Observer.
func (m *Metrics) Reclaimed(l gc.Leak) {
	m.mu.Lock()
	defer m.mu.Unlock()
	k := series{l.Pool, l.CountedNode()}
	r, ok := m.reclaimed[k]
	if !ok {
		r.seen = m.last.At
	}
	r.n++
	m.reclaimed[k] = r
}

// Failed implements Observer.
func (m *Metrics) Failed(what string) { m.failed.WithLabelValues(what).Inc() }

func poolDesc(name, help string) *prometheus.Desc {
	return prometheus.NewDesc(name, help, []string{"ippool"}, nil)
}

func nodeDesc(name, help string) *prometheus.Desc {
	return prometheus.NewDesc(name, help, []string{"ippool", "node"}, nil)
}

// usageDescs describes the gauges of a pool.Usage.
type usageDescs struct{ size, allocated, cooling, reserved, available *prometheus.Desc }

func newUsageDescs(prefix, noun string, labels ...string) usageDescs {
	desc := func(name, help string) *prometheus.Desc {
		return prometheus.NewDesc(prefix+name, "Addresses of the "+noun+help, labels, nil)
	}
	return usageDescs{
		size:      desc("size", "."),
		allocated: desc("allocated", " in use."),
		cooling:   desc("cooling", " that are in cooldown after their release."),
		reserved:  desc("reserved", " that are never allocated automatically, and are not in use."),
		available: desc("available", " that can be allocated."),
	}
}

func (d usageDescs) describe(out chan<- *prometheus.Desc) {
	for _, desc := range []*prometheus.Desc{d.size, d.allocated, d.cooling, d.reserved, d.available} {
		out <- desc
	}
}

func (d usageDescs) collect(out chan<- prometheus.Metric, u pool.Usage, isRestUnusable bool, labels ...string) {
	if isRestUnusable {
		u = fullness.ReserveRest(u)
	}
	for desc, n := range map[*prometheus.Desc]*big.Int{
		d.size: u.Capacity, d.allocated: u.Allocated, d.cooling: u.Cooling, d.reserved: u.Reserved, d.available: u.Available,
	} {
		v, _ := n.Float64() // 53 bits are exact enough for a large IPv6 pool
		out <- newSample(desc, prometheus.GaugeValue, v, labels)
	}
}

// Operators know most of these names from other products. So the last one, a counter, does not end
// in _total.
var (
	poolUsage       = newUsageDescs("ipam_ippool_", "pool", "ippool")
	rangeUsage      = newUsageDescs("ipam_ippool_range_", "range", "ippool", "range")
	poolEditPending = poolDesc("ipam_ippool_edit_pending", "1 if a change of cidr, ranges, gateway or nodeSubnets is not in effect yet.")
	poolServes      = poolDesc("ipam_ippool_allocatable", "1 if the pool allocates addresses, 0 if it is disabled, deleted or refused.")

	nodeBlocks     = nodeDesc("ipam_blocks", "Blocks, by the node that has them.")
	nodeInUse      = nodeDesc("ipam_allocations_in_use", "Addresses in use, by the node that uses them.")
	nodeBorrowed   = nodeDesc("ipam_allocations_borrowed", "IPs that the node has borrowed from other nodes' blocks.")
	nodeCandidates = nodeDesc("ipam_allocations_gc_candidates", "Addresses in use whose owner is gone.")
	nodeReclaimed  = nodeDesc("ipam_allocations_gc_reclamations", "Leaked addresses that were released, by the node that had used them.")
)

// Older dashboards use these names, which have no label for the pool.
var (
	blocksPerNode   = prometheus.NewDesc("ipam_blocks_per_node", "Blocks of the node in all pools. Only with per-node-metrics.", []string{"node"}, nil)
	inUsePerNode    = prometheus.NewDesc("ipam_allocations_per_node", "Addresses that the node uses in all pools. Only with per-node-metrics.", []string{"node"}, nil)
	borrowedPerNode = prometheus.NewDesc("ipam_allocations_borrowed_per_node", "Addresses that the node borrows in all pools. Only with per-node-metrics.", []string{"node"}, nil)
)

var servedServices = prometheus.NewDesc("ipam_services", "LoadBalancer Services that Allod serves, by the reason of their condition.", []string{"result"}, nil)

// Describe implements prometheus.Collector.
func (m *Metrics) Describe(out chan<- *prometheus.Desc) {
	for _, c := range []prometheus.Collector{m.passes, m.failed, m.leads, m.oldest} {
		c.Describe(out)
	}
	poolUsage.describe(out)
	rangeUsage.describe(out)
	for _, d := range []*prometheus.Desc{
		poolServes, poolEditPending,
		nodeBlocks, nodeInUse, nodeBorrowed, nodeCandidates, nodeReclaimed, servedServices,
	} {
		out <- d
	}
	if m.PerNode {
		out <- blocksPerNode
		out <- inUsePerNode
		out <- borrowedPerNode
	}
}

// Collect implements prometheus.Collector.
func (m *Metrics) Collect(out chan<- prometheus.Metric) {
	for _, c := range []prometheus.Collector{m.passes, m.failed, m.leads, m.oldest} {
		c.Collect(out)
	}
	m.mu.Lock()
	s, services := m.last, m.services // neither ever changes
	counts := make(map[series]int, len(m.reclaimed))
	for k, r := range m.reclaimed {
		counts[k] = r.n
	}
	m.mu.Unlock()

	gauge := func(d *prometheus.Desc, v float64, labels ...string) {
		out <- newSample(d, prometheus.GaugeValue, v, labels)
	}
	for _, p := range s.Pools {
		collectPool(out, p)
	}
	for _, u := range s.Nodes {
		pool, node := cmp.Or(u.Pool, noPool), cmp.Or(u.Node, unknownNode)
		if u.Node != gc.NoNode || u.Blocks > 0 {
			gauge(nodeBlocks, float64(u.Blocks), pool, cmp.Or(u.Node, noAffinity))
		}
		gauge(nodeInUse, float64(u.InUse), pool, node)
		gauge(nodeBorrowed, float64(u.Borrowed), pool, node)
		gauge(nodeCandidates, float64(u.Candidates), pool, node)
	}
	if m.PerNode {
		for node, u := range sumByNode(s.Nodes) {
			if node != gc.NoNode || u.Blocks > 0 {
				gauge(blocksPerNode, float64(u.Blocks), cmp.Or(node, noAffinity))
			}
			gauge(inUsePerNode, float64(u.InUse), cmp.Or(node, unknownNode))
			gauge(borrowedPerNode, float64(u.Borrowed), cmp.Or(node, unknownNode))
		}
	}
	for reason, n := range services {
		gauge(servedServices, float64(n), reason)
	}
	for k, n := range counts {
		out <- newSample(nodeReclaimed, prometheus.CounterValue, float64(n), []string{cmp.Or(k.pool, noPool), cmp.Or(k.node, unknownNode)})
	}
}

// collectPool sends the series of a pool and of its ranges.
func collectPool(out chan<- prometheus.Metric, p gc.PoolUse) {
	name := p.Pool.Name
	isActive := p.Pool.Status.Allocatable && !p.IsInactive // The activation that a pass expects may keep failing.
	poolUsage.collect(out, p.Usage, !isActive || p.OnlyBroadcastLeft, name)
	seen := map[string]bool{} // An invalid pool can have a range twice, and a repeated series fails the whole scrape.
	for _, r := range p.Ranges {
		if label := r.Range.String(); !seen[label] {
			seen[label] = true
			rangeUsage.collect(out, r.Usage, !isActive || r.OnlyBroadcastLeft, name, label)
		}
	}
	for d, isTrue := range map[*prometheus.Desc]bool{
		poolServes:      isActive,
		poolEditPending: p.Pool.Edit != nil,
	} {
		v := 0.0
		if isTrue && !p.Pool.Deleting {
			v = 1
		}
		out <- newSample(d, prometheus.GaugeValue, v, []string{name})
	}
}

// sumByNode adds up the blocks and addresses of each node over all pools.
func sumByNode(uses []gc.NodeUse) map[string]gc.NodeUse {
	sums := map[string]gc.NodeUse{}
	for _, u := range uses {
		sums[u.Node] = sums[u.Node].Add(u)
	}
	return sums
}

// newSample returns a sample. If its labels are not valid, Prometheus reports an error for this sample
// alone.
func newSample(d *prometheus.Desc, kind prometheus.ValueType, v float64, labels []string) prometheus.Metric {
	m, err := prometheus.NewConstMetric(d, kind, v, labels...)
	if err != nil {
		return prometheus.NewInvalidMetric(d, err)
	}
	return m
}
