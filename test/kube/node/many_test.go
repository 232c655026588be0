// SPDX-License-Identifier: Apache-2.0

//go:build integration

package node

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/allod/allod/test/fixture"
)

// line is a sandbox with its node.
type line struct {
	n *node
	s fixture.Sandbox
}

// INV-1: processes of twenty nodes fill one small pool at once. Each address is used once, and
// then every refusal gives its reason. Then all release their addresses at once.
func TestTwentyNodesFillOnePool(t *testing.T) {
	const nodes, addresses = 20, 128
	c := newCluster(t)
	c.pools(poolManifest("v4", "cidr: 10.0.0.0/25, blockSize: 29"))
	all := make([]*node, nodes)
	for i := range all {
		all[i] = c.node(fmt.Sprint("node-", i), nil)
	}
	pods := make(chan fixture.Sandbox, addresses+nodes)
	for i := range cap(pods) { // one pod for each address, and one for each refusal
		pods <- c.pod(fmt.Sprint("web-", i), nil)
	}
	var (
		wg   sync.WaitGroup
		told fixture.Ledger
		busy atomic.Int32 // ADDs that were told to try again, and did
	)
	served := make(chan line, cap(pods))
	start := time.Now()
	for _, n := range all {
		conf := n.conf(nil, nil)
		wg.Go(func() {
			for s := <-pods; n.fillOn(conf, s, &told, &busy); s = <-pods {
				served <- line{n, s}
			}
		})
	}
	wg.Wait()
	close(served)
	filled := time.Since(start)
	if len(served) != addresses {
		t.Errorf("%d ADDs succeeded, want %d", len(served), addresses)
	}
	c.agrees(&told)
	made, conflicts := 0, 0
	for _, n := range all {
		calls := n.log.take(t)
		made += len(calls)
		conflicts += answered(calls, http.StatusConflict)
	}
	t.Attr("figures", fmt.Sprintf("%d nodes fill %d addresses at once: %d calls, %d conflicts, %d ADDs repeated, %v",
		nodes, addresses, made, conflicts, busy.Load(), filled.Round(time.Millisecond)))

	turns := make(chan struct{}, 2*nodes) // limits the number of processes at a time
	for l := range served {
		conf := l.n.conf(nil, nil)
		wg.Go(func() {
			turns <- struct{}{}
			defer func() { <-turns }()
			if a, err := l.n.run("DEL", conf, l.s); err != nil || a.Err() != nil {
				t.Errorf("DEL %s: %v, %v", l.s.Pod, err, a.Err())
			}
		})
	}
	wg.Wait()
	c.counts(0)
}

// Processes of one node wait for each other (the host lock). For one attachment all ADDs get
// the same address. For different attachments each ADD gets its own, without a conflict.
func TestOneNodeAtOnce(t *testing.T) {
	c := newCluster(t)
	c.pools(poolManifest("v4", "cidr: 10.0.0.0/28, blockSize: 28"))
	n := c.node("node-a", nil)
	var lines []line
	for i := range 4 {
		s := c.pod(fmt.Sprint("web-", i), nil)
		lines = append(lines, line{n, s}, line{n, s}, line{n, s})
	}
	var told fixture.Ledger
	if failed := addAll(t, &told, lines, nil); len(failed) != 0 || len(told.Held()) != 4 {
		t.Errorf("%d ADDs failed, %d addresses were given to 4 pods", len(failed), len(told.Held()))
	}
	c.agrees(&told)
	calls := n.log.take(t)
	if got := answered(calls, http.StatusConflict); !n.log.late() && (got != 0 || writes(calls) != 4+3) {
		t.Errorf("%d conflicts and %d writes; want none, and 4 for the first address and one for each other", got, writes(calls))
	}
	c.settled()
}

// fillOn executes an ADD, repeats it as a runtime does, and reports whether it got an address.
// An error must give the reason.
func (n *node) fillOn(conf []byte, s fixture.Sandbox, told *fixture.Ledger, busy *atomic.Int32) bool {
	for end := time.Now().Add(fixture.Patience); time.Now().Before(end); {
		a, err := n.once("ADD", conf, s)
		if err != nil {
			n.t.Error(err)
			return false
		}
		res, err := a.Result()
		switch {
		case err == nil:
			told.Added(s, res.Addrs()...)
			return true
		case strings.Contains(err.Error(), "no IP address is left"):
			wantRefusal(n.t, "ADD "+s.Pod, a, 11, n.name, "pool v4 is full", "10.0.0.0/25", "add a pool")
			return false
		}
		wantRefusal(n.t, "ADD "+s.Pod, a, 11) // contention, or a slow API server
		busy.Add(1)
	}
	n.t.Errorf("ADD %s is neither served nor told that the pool is full", s.Pod)
	return false
}
