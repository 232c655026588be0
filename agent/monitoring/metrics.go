// SPDX-License-Identifier: Apache-2.0

package monitoring

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Result is the result of a request.
type Result string

// The results.
const (
	OK          Result = "ok"
	Exhausted   Result = "exhausted"   // no address is free, or the requested address is taken
	Config      Result = "config"      // the request fails until somebody changes a configuration or an object
	Unavailable Result = "unavailable" // the store, or the API server's data about the pod, could not be reached
	Canceled    Result = "canceled"    // the caller had ended
)

var results = []Result{OK, Exhausted, Config, Unavailable, Canceled}

// Adoption is the result for an address that a pod of this node uses and that the store had not
// recorded for the pod.
type Adoption string

// The adoptions.
const (
	Adopted  Adoption = "adopted"  // the address was free or cooling, and belongs to the pod again
	Conflict Adoption = "conflict" // another owner has the address: two pods may use it
	Failed   Adoption = "failed"   // the write failed, and is tried again
)

var adoptions = []Adoption{Adopted, Conflict, Failed}

// Metrics are the metrics of the node agent, listed in docs/metrics.md. Methods are safe for
// concurrent use.
type Metrics struct {
	*Process
	registry *prometheus.Registry

	assign, release *prometheus.HistogramVec
	batch           prometheus.Histogram
	promotions      *prometheus.CounterVec
	sweep, adopt    *prometheus.CounterVec
	otherMachines   prometheus.Counter
}

// NewMetrics registers the metrics of a node agent with this version. Call it once for a registry.
func NewMetrics(registry *prometheus.Registry, version string) *Metrics {
	m := &Metrics{
		Process:  NewProcess(registry, version),
		registry: registry,
		assign:   newDurationHistogram("ipam_assign_duration_seconds", "Time to answer an ADD, without its wait for a pod that has the IP and is ending."),
		release:  newDurationHistogram("ipam_release_duration_seconds", "Time to answer a DEL."),
		batch: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "ipam_batch_size", Help: "Number of requests that shared one write of a block.",
			Buckets: prometheus.ExponentialBuckets(1, 2, 9), // up to 256, the addresses of the largest block
		}),
		sweep:      newCounterVec("ipam_sweep_addresses_total", "IPs that the agent compared with the container runtime. The result released counts lost DELs.", "result"),
		adopt:      newCounterVec("ipam_adopt_addresses_total", "Attempts to record an IP that a pod uses and that was missing from the records.", "result"),
		promotions: newCounterVec("ipam_vm_promotions_total", "Attempts to move the address of a migrated VM to this node, by result.", "result"),
		otherMachines: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "ipam_foreign_addresses_total", Help: "New IPs that ipam.probe found in use by another machine.",
		}),
	}
	registry.MustRegister(m.otherMachines, m.assign, m.release, m.batch, m.sweep, m.adopt, m.promotions)
	m.promotions.WithLabelValues(string(OK))
	m.promotions.WithLabelValues(string(Unavailable))
	for _, r := range results { // all series start at 0. Otherwise rate() would miss the first event
		m.assign.WithLabelValues(string(r))
		m.release.WithLabelValues(string(r))
	}
	for _, a := range adoptions {
		m.adopt.WithLabelValues(string(a))
	}
	return m
}

func newDurationHistogram(name, help string) *prometheus.HistogramVec {
	return prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name: name, Help: help,
		Buckets: []float64{.002, .005, .01, .02, .05, .1, .2, .5, 1, 2, 5, 10, 30, 60},
	}, []string{"result"})
}

func newCounterVec(name, help string, labels ...string) *prometheus.CounterVec {
	return prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, labels)
}

// Assigned counts an ADD.
func (m *Metrics) Assigned(r Result, took time.Duration) {
	m.assign.WithLabelValues(string(r)).Observe(took.Seconds())
}

// FoundOtherMachines counts n addresses for which another machine has answered a probe.
func (m *Metrics) FoundOtherMachines(n int) { m.otherMachines.Add(float64(n)) }

// Released counts a DEL.
func (m *Metrics) Released(r Result, took time.Duration) {
	m.release.WithLabelValues(string(r)).Observe(took.Seconds())
}

// Wrote counts a write of a block. requests is the number of requests in the write.
func (m *Metrics) Wrote(requests int) { m.batch.Observe(float64(requests)) }

// Swept counts n addresses with this verdict of a sweep. Only a few verdicts exist.
func (m *Metrics) Swept(verdict string, n int) { m.sweep.WithLabelValues(verdict).Add(float64(n)) }

// Adopt counts n addresses that the agent tried to adopt.
func (m *Metrics) Adopt(a Adoption, n int) { m.adopt.WithLabelValues(string(a)).Add(float64(n)) }

// Promoted counts an attempt to make a pod of this node the active owner of a VM's address.
func (m *Metrics) Promoted(err error) {
	r := OK
	if err != nil {
		r = Unavailable
	}
	m.promotions.WithLabelValues(string(r)).Inc()
}

// WatchConflicts registers the gauge of address conflicts. Each scrape calls count. Call
// WatchConflicts once.
func (m *Metrics) WatchConflicts(count func() int) {
	m.registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "ipam_address_conflicts",
		Help: "IPs that pods on this node use, but that are recorded for another owner.",
	}, func() float64 { return float64(count()) }))
}

// DelQueue is the state of the queue of DELs that the store could not take.
type DelQueue struct {
	Length      int
	Oldest      time.Duration // 0 if the queue is empty
	DeadLetters int
}

// WatchDelQueue registers the gauges of the DEL queue. Each scrape calls read. If read fails, the
// gauges are absent. Call WatchDelQueue once.
func (m *Metrics) WatchDelQueue(read func() (DelQueue, error)) {
	m.registry.MustRegister(delQueueCollector{
		read:   read,
		length: prometheus.NewDesc("ipam_del_queue_length", "Releases that wait on the node's disk for the API server.", nil, nil),
		oldest: prometheus.NewDesc("ipam_del_queue_oldest_seconds", "How long the oldest queued DEL has been waiting.", nil, nil),
		dead:   prometheus.NewDesc("ipam_del_queue_dead_letters", "Releases that the API server has refused. The agent retries them after a restart.", nil, nil),
	})
}

type delQueueCollector struct {
	read                 func() (DelQueue, error)
	length, oldest, dead *prometheus.Desc
}

// Describe implements prometheus.Collector.
func (d delQueueCollector) Describe(out chan<- *prometheus.Desc) {
	out <- d.length
	out <- d.oldest
	out <- d.dead
}

// Collect implements prometheus.Collector.
func (d delQueueCollector) Collect(out chan<- prometheus.Metric) {
	q, err := d.read()
	if err != nil {
		out <- prometheus.NewInvalidMetric(d.length, err)
		return
	}
	out <- prometheus.MustNewConstMetric(d.length, prometheus.GaugeValue, float64(q.Length))
	out <- prometheus.MustNewConstMetric(d.oldest, prometheus.GaugeValue, q.Oldest.Seconds())
	out <- prometheus.MustNewConstMetric(d.dead, prometheus.GaugeValue, float64(q.DeadLetters))
}
