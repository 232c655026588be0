// SPDX-License-Identifier: Apache-2.0

//go:build integration

package fleet

import (
	"errors"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/allod/allod/test/fixture"
)

// phase is a part of the life of a cluster.
type phase struct {
	name      string
	changes   int  // its costs are divided by this number
	hasBudget bool // the API server's CPU time and bytes should be at most Flannel's
}

// costs are the counters of a cluster, or their growth.
type costs struct {
	serverCPU, daemonCPU float64 // in milliseconds
	bytes                float64 // both ways, with TLS
	requests, events     counts
}

// counts has a number for each kind of request or watch event.
type counts map[string]float64

func (c counts) total() (sum float64) {
	for _, n := range c {
		sum += n
	}
	return sum
}

func (c counts) minus(other counts) counts {
	difference := maps.Clone(c)
	for kind, n := range other {
		difference[kind] -= n
	}
	return difference
}

func (c costs) minus(other costs) costs {
	return costs{
		c.serverCPU - other.serverCPU, c.daemonCPU - other.daemonCPU, c.bytes - other.bytes,
		c.requests.minus(other.requests), c.events.minus(other.events),
	}
}

// result is the cost of a network in a phase, beyond that of the same cluster without a network.
type result struct {
	phase
	cluster *cluster
	costs
	resident, anonymous float64 // the mean memory of a daemon at the end, in MiB
}

// measurePhase returns the results of the clusters that have a network.
func measurePhase(p phase, clusters []*cluster, change func()) (results []result) {
	start, end := make([]costs, len(clusters)), make([]costs, len(clusters))
	for i, c := range clusters {
		// A garbage collection costs more than a join. Without this one, chance would decide whose phase has the next.
		c.get("/debug/pprof/heap", "gc", "1")
		c.readMetrics(&start[i])
	}
	for i, c := range clusters {
		c.readUsage(&start[i])
	}
	change()
	for i, c := range clusters {
		c.readUsage(&end[i])
	}
	var base costs
	for i, c := range clusters {
		c.readMetrics(&end[i])
		used := end[i].minus(start[i])
		if !c.hasNetwork() {
			base = used
			printProgress("the API server of %d nodes without a network has used %.0f ms", c.size, base.serverCPU)
			continue
		}
		results = append(results, result{p, c, used.minus(base), c.readMeanMemory(fixture.ResidentMemory), c.readMeanMemory(fixture.AnonymousMemory)})
	}
	return results
}

func (c *cluster) get(path string, query ...string) []byte {
	request := c.core.RESTClient().Get().AbsPath(path).SetHeader("Accept", "*/*")
	for pair := range slices.Chunk(query, 2) {
		request.Param(pair[0], pair[1])
	}
	text, err := request.DoRaw(c.Context())
	c.must(err)
	return text
}

// readUsage reads the counters that cost the API server nothing to tell.
func (c *cluster) readUsage(into *costs) {
	server, err := c.server.CPUTime()
	c.must(err)
	daemons := time.Duration(c.endedCPU.Load())
	for _, n := range c.nodes {
		if n.daemon != nil {
			used, err := fixture.CPUTime(n.daemon.PID)
			c.must(errors.Join(n.daemon.Ended(), err))
			daemons += used
		}
	}
	into.serverCPU, into.daemonCPU, into.bytes = server.Seconds()*1000, daemons.Seconds()*1000, float64(c.line.Bytes())
}

var (
	requestSeries = regexp.MustCompile(`(?m)^apiserver_(?:request_total|longrunning_requests)\{.*,resource="(.*?)".*subresource="(.*?)",verb="(.*?)".*\} (\S+)$`)
	eventSeries   = regexp.MustCompile(`(?m)^apiserver_watch_events_total\{.*,(?:resource|kind)="(.*?)".*\} (\S+)$`)
)

// readMetrics reads the API server's own counts. It counts a request at its end, so the open watches are added.
func (c *cluster) readMetrics(into *costs) {
	text := string(c.get("/metrics"))
	into.requests, into.events = counts{}, counts{}
	parse := func(value string) float64 {
		n, err := strconv.ParseFloat(value, 64)
		c.must(err)
		return n
	}
	for _, m := range requestSeries.FindAllStringSubmatch(text, -1) {
		into.requests[m[3]+" "+path.Join(m[1], m[2])] += parse(m[4])
	}
	for _, m := range eventSeries.FindAllStringSubmatch(text, -1) {
		into.events[m[1]] += parse(m[2])
	}
	if len(into.requests) == 0 || len(into.events) == 0 {
		c.Fatal("the API server's metrics have no requests or no watch events: have their names changed?")
	}
}

func (c *cluster) readMeanMemory(measure fixture.Memory) (mean float64) {
	for _, n := range c.nodes {
		mebibytes, err := measure.Read(n.daemon.PID)
		c.must(err)
		mean += mebibytes / float64(len(c.nodes))
	}
	return mean
}
