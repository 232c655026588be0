// SPDX-License-Identifier: Apache-2.0

//go:build integration

package fleet

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
)

func printResults(results []result, clusters []*cluster) {
	slices.SortStableFunc(results, func(a, b result) int { return a.cluster.size - b.cluster.size })
	if *calls {
		for _, r := range results {
			fmt.Printf("\n%s, %s\n  requests: %s\n  events: %s\n", r.cluster.id(), r.name, r.format(r.requests), r.format(r.events))
		}
	}

	table := tabwriter.NewWriter(os.Stdout, 0, 0, 1, ' ', 0)
	printRow := func(cells ...string) { fmt.Fprintln(table, "| "+strings.Join(cells, "\t| ")+"\t|") }
	fmt.Fprintln(table)
	printRow("nodes", "phase", "network", "API server CPU", "bytes", "requests", "watch events", "CPU of a daemon", "its memory (anonymous)", "against Flannel")
	var peer result
	for _, r := range results {
		verdict := ""
		if _, isFlannel := r.cluster.network.(*flannel); isFlannel {
			peer = r
		} else {
			verdict = fmt.Sprintf("CPU %s, bytes %s", judge(r.serverCPU/peer.serverCPU, r.hasBudget), judge(r.bytes/peer.bytes, r.hasBudget))
		}
		each := func(format string, sum float64) string { return fmt.Sprintf(format, sum/float64(r.changes)) }
		printRow(fmt.Sprint(r.cluster.size), r.name, r.cluster.network.name(),
			each("%.0f ms", r.serverCPU), each("%.2f MB", r.bytes/1e6), each("%.0f", r.requests.total()), each("%.0f", r.events.total()),
			each("%.0f ms", r.daemonCPU/float64(r.cluster.size)), fmt.Sprintf("%.0f (%.0f) MiB", r.resident, r.anonymous), verdict)
	}

	fmt.Fprintln(table)
	printRow("nodes", "network", "from a new Node until all nodes reach its pod", "longest", "against Flannel")
	var peerTime time.Duration
	for _, c := range clusters {
		if !c.hasNetwork() {
			continue
		}
		times := slices.Sorted(slices.Values(c.joinTimes))
		median, verdict := times[len(times)/2], ""
		if _, isFlannel := c.network.(*flannel); isFlannel {
			peerTime = median
		} else {
			verdict = judge(median.Seconds()/peerTime.Seconds(), true)
		}
		printRow(fmt.Sprint(c.size), c.network.name(), fmt.Sprintf("%.2f s", median.Seconds()), fmt.Sprintf("%.2f s", slices.Max(times).Seconds()), verdict)
	}
	_ = table.Flush() // there is no other place to report to
}

// judge formats a ratio whose budget, if it has one, is 1.
func judge(ratio float64, hasBudget bool) string {
	text := fmt.Sprintf("%.2f×", ratio)
	if hasBudget && ratio > 1 {
		text += " MISSED"
	}
	return text
}

// format lists the kinds that the network has caused, the most frequent first.
func (p phase) format(c counts) string {
	var parts []string
	for _, kind := range slices.SortedFunc(maps.Keys(c), func(a, b string) int { return cmp.Compare(c[b], c[a]) }) {
		if each := c[kind] / float64(p.changes); each >= 0.5 {
			parts = append(parts, fmt.Sprintf("%.0f %s", each, kind))
		}
	}
	return strings.Join(parts, ", ")
}
