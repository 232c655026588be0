// SPDX-License-Identifier: Apache-2.0

//go:build integration

package monitoring

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/big"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/allod/allod/agent/collector/metrics"
	"github.com/allod/allod/agent/health/enforcement"
	"github.com/allod/allod/agent/node/network"
	"github.com/allod/allod/agent/node/report"
	"github.com/allod/allod/gc"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

// scrapeEvery is Prometheus's default. Most installations scrape more often.
const scrapeEvery = time.Minute

var begin = time.Unix(1_800_000_000, 0)

// recording has the series that Prometheus scrapes from processes that start and end. Each node has
// one process of each kind.
type recording struct {
	now     time.Time
	targets map[string]target // by instance
	series  map[string]*scraped
	only    string // text of the rules: metrics that are not in it are not recorded
}

type target struct {
	pod     string
	node    string // the label that the PodMonitor gives to agents only
	job     string // "": that of the PodMonitor
	process prometheus.Gatherer
	each    func() // called between two scrapes; may be nil
}

type scraped struct {
	Labels  map[string]string
	Samples [][2]*float64
	at      time.Time // of the last sample; zero: the series has ended
}

func newRecording(rules string) *recording {
	return &recording{now: begin, targets: map[string]target{}, series: map[string]*scraped{}, only: rules}
}

// pass scrapes all processes for the time d.
func (r *recording) pass(t *testing.T, d time.Duration) {
	t.Helper()
	for ; d > 0; d -= scrapeEvery {
		r.now = r.now.Add(scrapeEvery)
		for _, instance := range slices.Sorted(maps.Keys(r.targets)) {
			of := r.targets[instance]
			if of.each != nil {
				of.each()
			}
			labels := map[string]string{"instance": instance, "pod": of.pod, "job": cmp.Or(of.job, "kube-system/allod")}
			if of.node != "" {
				labels["node"] = of.node
			}
			r.scrape(t, of.process, labels)
		}
		for _, s := range r.series {
			if !s.at.IsZero() && s.at.Before(r.now) {
				s.add(r.now, nil)
				s.at = time.Time{}
			}
		}
	}
}

// scrape records the metrics of a process.
func (r *recording) scrape(t *testing.T, process prometheus.Gatherer, of map[string]string) {
	t.Helper()
	families, err := process.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		if !strings.HasPrefix(f.GetName(), "ipam_") || !strings.Contains(r.only, f.GetName()) {
			continue
		}
		for _, m := range f.GetMetric() {
			labels := maps.Clone(of)
			for _, l := range m.GetLabel() {
				labels[l.GetName()] = l.GetValue()
			}
			h := m.GetHistogram()
			if h == nil { // the metric is a counter or a gauge
				r.add(f.GetName(), labels, m.GetCounter().GetValue()+m.GetGauge().GetValue())
				continue
			}
			r.add(f.GetName()+"_count", labels, float64(h.GetSampleCount()))
			r.add(f.GetName()+"_sum", labels, h.GetSampleSum())
			labels["le"] = "+Inf"
			r.add(f.GetName()+"_bucket", labels, float64(h.GetSampleCount()))
			for _, b := range h.GetBucket() {
				labels["le"] = fmt.Sprint(b.GetUpperBound())
				r.add(f.GetName()+"_bucket", labels, float64(b.GetCumulativeCount()))
			}
		}
	}
}

func (r *recording) add(name string, labels map[string]string, v float64) {
	key := name
	for _, l := range []string{"instance", "pod", "ippool", "range", "node", "result", "op", "verb", "resource", "le", "condition"} { // all labels that exist
		key += "," + labels[l]
	}
	if r.series[key] == nil {
		labels = maps.Clone(labels)
		labels["__name__"] = name
		r.series[key] = &scraped{Labels: labels}
	}
	r.series[key].add(r.now, &v)
}

func (s *scraped) add(at time.Time, v *float64) {
	sec := float64(at.Unix())
	s.Samples, s.at = append(s.Samples, [2]*float64{&sec, v}), at
}

// alert is an alert that fired, with the first and the last evaluation at which it fired.
type alert struct {
	Name                string
	Labels, Annotations map[string]string
	From, To            int64
}

// alerts evaluates the rules over the whole recording.
func (r *recording) alerts(t *testing.T, program string) []alert {
	t.Helper()
	const every = 30
	request := map[string]any{
		"Rules": r.only, "Series": slices.Collect(maps.Values(r.series)),
		"From": begin.Unix(), "To": r.now.Unix(), "Every": every,
	}
	in, err := json.Marshal(request)
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), program)
	cmd.Stdin = bytes.NewReader(in)
	out, err := cmd.Output()
	if failed := new(exec.ExitError); errors.As(err, &failed) {
		t.Fatalf("%v: %s", err, failed.Stderr)
	}
	var fired []alert
	if err := errors.Join(err, json.Unmarshal(out, &fired)); err != nil {
		t.Fatal(err)
	}
	return fired
}

// promrules returns the path of the program that evaluates rules.
func promrules(t *testing.T) string {
	t.Helper()
	path := os.Getenv("PROMRULES")
	if path == "" {
		t.Fatal("PROMRULES is not set: run `make test-programs`")
	}
	return path
}

// simAgent simulates the metrics of a node agent.
type simAgent struct {
	*Metrics
	conflicts int
	expires   time.Time
	queue     DelQueue
	adds      map[Result]int // in a minute
	took      time.Duration
	plan      tunnel.Desired
	repairs   int // of routes, in a minute

	failedConditions, paths *prometheus.GaugeVec
}

// agent starts a node agent in a pod of this name, in place of the node's present agent. A new pod
// of a DaemonSet has a new name; a container that restarts keeps its pod's name.
func (r *recording) agent(node, pod string, direct bool) *simAgent {
	registry := prometheus.NewRegistry()
	a := &simAgent{Metrics: NewMetrics(registry, "v1"), expires: r.now.Add(20 * time.Hour), adds: map[Result]int{OK: 2}, took: 20 * time.Millisecond}
	registry.Unregister(collectors.NewGoCollector()) // the metrics of the Go runtime take longer than all others
	registry.Unregister(collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	a.WatchConflicts(func() int { return a.conflicts })
	a.WatchDelQueue(func() (DelQueue, error) { return a.queue, nil })
	if direct {
		a.WatchToken(func() time.Time { return a.expires })
	}
	tunnels := network.NewMetrics(registry)
	a.failedConditions = report.NewGauge(registry)
	a.paths = prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "ipam_peer_paths"}, []string{"result"})
	registry.MustRegister(a.paths)
	a.paths.WithLabelValues("NoRoute")
	r.targets[node+":12464"] = target{pod: pod, node: node, process: registry, each: func() {
		tunnels.Synced(tunnel.Outcome{Repaired: slices.Repeat([]tunnel.Change{{New: tunnel.Route{}}}, a.repairs)}, time.Millisecond)
		tunnels.Passed(&a.plan, nil)
		for result, n := range a.adds {
			for range n {
				a.Assigned(result, a.took)
			}
		}
	}}
	return a
}

// simCollector simulates the metrics of a replica of the collector.
type simCollector struct {
	*metrics.Metrics
	node   string
	leads  bool
	idle   bool // makes no pass
	pools  []gc.PoolUse
	nodes  []gc.NodeUse
	leaks  func() []time.Duration // for each leak the time since its owner was gone; may be nil
	failed int                    // in a minute

	unenforced prometheus.Gauge
}

// collector starts a replica that stands by. It replaces the node's present one.
func (r *recording) collector(node, pod string) *simCollector {
	registry := prometheus.NewRegistry()
	c := &simCollector{Metrics: metrics.New("watch"), node: node, unenforced: enforcement.NewGauge(registry)}
	registry.MustRegister(c.Metrics)
	r.targets[node+":12465"] = target{pod: pod, process: registry, each: func() {
		c.Lead(c.leads)
		for range c.failed {
			c.Failed("watch")
		}
		if !c.leads || c.idle {
			return
		}
		s := gc.Snapshot{At: r.now, Policy: gc.Policy{Grace: 15 * time.Minute}, Pools: c.pools, Nodes: c.nodes}
		if c.leaks != nil {
			for _, gone := range c.leaks() {
				s.Suspects = append(s.Suspects, gc.Leak{GoneFor: gone})
			}
		}
		c.Scanned(s, time.Second)
	}}
	return c
}

// poolOf returns a pool of 256 addresses. left is the number of available ones.
func poolOf(name string, left int64) gc.PoolUse {
	n := big.NewInt
	return gc.PoolUse{
		Pool:  pool.Pool{Name: name, Status: pool.Status{Allocatable: true}},
		Usage: pool.Usage{Capacity: n(256), Allocated: n(250 - left), Cooling: n(5), Reserved: n(1), Available: n(left)},
	}
}
