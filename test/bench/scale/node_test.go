// SPDX-License-Identifier: Apache-2.0

//go:build integration

package scale

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/apiserver"
)

const (
	fewPods     = 25
	churnBudget = 200 // ADDs a second, and as many DELs
	churnPods   = 100 // the most pods that start or stop at once
)

// TestNode measures one busy node in a cluster of 50.
func TestNode(t *testing.T) {
	c := newCluster(t)
	n, m := c.newNode(fewPods+churnPods, fewPods)
	n.agent.stop()
	c.fill("50 nodes", generate(1, 50, m.makeWholeNode))
	n.answerProbes(m)
	n.startAgent()
	base := n.measureAddAndDel(fmt.Sprintf("%d pods", fewPods))

	done := 0
	t.Run("churn", func(t *testing.T) {
		defer c.reportTo(t)()
		done = n.churn()
	})
	t.Run("dels", func(t *testing.T) {
		defer c.reportTo(t)()
		total := max(shrunk(*dels, 1), done)
		n.repeatDels(total - done)
		after := n.measureAddAndDel(fmt.Sprintf("after %s DELs", count(total)))
		recordRatio(fmt.Sprintf("ADD or DEL: after %s DELs against none", count(total)), after.median(), base.median(), 1.2, "ms")
		record("agent's peak memory after these DELs", fmt.Sprintf("%.0f MiB", n.agent.readMemory(fixture.PeakMemory)))
	})
	t.Run("pods", func(t *testing.T) {
		defer c.reportTo(t)()
		many := shrunk(2500, fewPods+churnPods)
		n.agent.stop()
		c.fill(count(many)+" pods", generate(fewPods+churnPods+1, many+1, func(i int) []apiserver.Object {
			return []apiserver.Object{realNode.makePod(i)}
		}))
		n.startAgent()
		n.runPods(many)
		held := n.measureAddAndDel(count(many) + " pods")
		recordRatio(fmt.Sprintf("ADD or DEL: %s pods against %d", count(many), fewPods), held.median(), base.median(), 1.5, "ms")
		record("agent's peak memory with these pods", fmt.Sprintf("%.0f MiB", n.agent.readMemory(fixture.PeakMemory)))
	})
}

// churn starts and stops pods at a steady rate, and returns the number of DELs. It offers a little
// more than the budget, so that an agent that keeps up does not miss the budget by rounding.
func (n *node) churn() int {
	const interval = time.Second / (churnBudget + 5)
	printProgress("churn for %s", *churnTime)
	defer n.agent.startCPUProfile("churn")()
	var (
		group     errgroup.Group
		mu        sync.Mutex // guards started and latencies
		started   int
		latencies []time.Duration
	)
	start, cpuBefore := time.Now(), n.agent.readCPU()
	for worker := range churnPods {
		group.Go(func() error {
			for time.Since(start) < *churnTime {
				mu.Lock()
				due := start.Add(time.Duration(started) * interval)
				started++
				mu.Unlock()
				<-time.After(time.Until(due))

				sandbox, sent := makeSandbox(n.held+worker), time.Now()
				if _, err := n.add(sandbox); err != nil {
					return err
				}
				added := time.Now()
				if err := n.del(sandbox); err != nil {
					return err
				}
				deleted := time.Now()
				mu.Lock()
				latencies = append(latencies, added.Sub(sent), deleted.Sub(added))
				mu.Unlock()
			}
			return nil
		})
	}
	n.must(group.Wait())
	elapsed, cpu := time.Since(start), n.agent.readCPU()-cpuBefore
	n.checkHeld()
	slices.Sort(latencies)
	rate, p99 := float64(started)/elapsed.Seconds(), latencies[len(latencies)*99/100]
	what := "churn for " + churnTime.String()
	recordBudget(what+": ADDs a second, each with its DEL", fmt.Sprintf("%.0f", rate), fmt.Sprint("≥ ", churnBudget), rate >= churnBudget)
	recordLimit(what+": p99 of a request", p99.Seconds()*1000, 500, "ms")
	record(what+": agent CPU", fmt.Sprintf("%.0f millicores", 1000*cpu.Seconds()/elapsed.Seconds()))
	return started
}

// repeatDels starts and stops that many sandboxes as fast as the agent can. A DEL without an ADD would
// be slower, because the agent has to search the API server for the IP.
func (n *node) repeatDels(total int) {
	printProgress("%s more ADDs and DELs", count(total))
	var group errgroup.Group
	for worker := range churnPods {
		group.Go(func() error {
			for i := worker; i < total; i += churnPods {
				sandbox := makeSandbox(n.held + worker)
				if _, err := n.add(sandbox); err != nil {
					return err
				}
				if err := n.del(sandbox); err != nil {
					return err
				}
			}
			return nil
		})
	}
	n.must(group.Wait())
}
