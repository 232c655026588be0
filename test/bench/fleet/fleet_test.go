// SPDX-License-Identifier: Apache-2.0

//go:build integration

package fleet

import (
	"flag"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/apiserver"
)

var (
	sizes    = flag.String("nodes", "25,100", "the sizes of the clusters")
	joins    = flag.Int("joins", 5, "nodes that join and leave, one after the other")
	idleTime = flag.Duration("idle", 10*time.Minute, "time for which the idle clusters are measured")
	settle   = flag.Duration("settle", 10*time.Second, "time after each change whose calls still count for it")
	before   = flag.String("before", "", "directory with other programs of Allod, which get a cluster of their own")
	calls    = flag.Bool("calls", false, "also print the requests and watch events of each kind")
	profiles = flag.String("profiles", "", "directory for CPU profiles of the API servers while all nodes start")
)

var (
	programs fixture.Programs
	began    = time.Now()
)

func printProgress(format string, args ...any) {
	fmt.Printf("%6.0fs  %s\n", time.Since(began).Seconds(), fmt.Sprintf(format, args...))
}

// TestFleet takes all clusters through the same phases. A phase has the same length for all, and only one cluster
// changes at a time.
func TestFleet(t *testing.T) {
	clusters := startClusters(t)
	var results []result
	measure := func(p phase, change func()) {
		printProgress("%s", p.name)
		results = append(results, measurePhase(p, clusters, change)...)
	}
	inTurn := func(rounds int, change func(*cluster)) func() {
		return func() {
			for range rounds {
				for _, c := range clusters {
					change(c)
				}
			}
			<-time.After(*settle)
		}
	}

	measure(phase{name: "all start", changes: 1, hasBudget: true}, inTurn(1, (*cluster).startAll))
	measure(phase{name: "one node joins", changes: *joins, hasBudget: true}, inTurn(*joins, (*cluster).join))
	measure(phase{name: "one node leaves", changes: *joins}, inTurn(*joins, (*cluster).leave))
	measure(phase{name: "rolling restart", changes: 1}, inTurn(1, (*cluster).restartAll))
	measure(phase{name: "idle for " + idleTime.String(), changes: 1, hasBudget: true}, func() {
		var heartbeats sync.WaitGroup
		for _, c := range clusters {
			heartbeats.Go(func() { c.sendHeartbeats(*idleTime) })
		}
		heartbeats.Wait()
	})
	for _, c := range clusters {
		c.checkPaths()
	}
	printResults(results, clusters)
}

// startClusters returns the clusters of all sizes. The cluster without a network is the first of each size.
func startClusters(t *testing.T) (clusters []*cluster) {
	found, remove, err := fixture.FindPrograms(t.Context(), "bench-fleet", "host-local", "ptp", "portmap")
	t.Cleanup(remove)
	must(t, err)
	programs = found
	flannelBin, err := apiserver.Program("FLANNEL_BIN", "flannel")
	must(t, err)
	work, err := fixture.OpenWorkspace()
	must(t, err)
	t.Cleanup(func() { must(t, work.Close()) })

	for text := range strings.SplitSeq(*sizes, ",") {
		size, err := strconv.Atoi(text)
		if err != nil || size < 2 || size+*joins > maxNodes {
			t.Fatalf("-nodes has %q; want numbers from 2 to %d", text, maxNodes-*joins)
		}
		networks := []network{noNetwork{}, &flannel{bin: flannelBin}, &allod{label: "Allod", bin: programs.Bin}}
		if *before != "" {
			networks = append(networks, &allod{label: "Allod before", bin: *before})
		}
		for _, n := range networks {
			printProgress("%d nodes for %s", size, n.name())
			clusters = append(clusters, newCluster(t, work, n, size))
		}
	}
	return clusters
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
