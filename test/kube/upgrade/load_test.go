// SPDX-License-Identifier: Apache-2.0

//go:build integration

package upgrade

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/kube/lab"
)

// load starts and ends pods on every node, one after the other and without a pause.
type load struct {
	working sync.RWMutex // each round has a read lock
	workers map[*lab.Node]*worker
	fault   atomic.Pointer[error] // the first error; it ends its worker

	pods, refusals, lostDELs atomic.Int64
}

// worker is the load of one node.
type worker struct {
	node   *lab.Node
	pods   []*pod // the oldest first
	rounds atomic.Int64
}

const (
	crowd     = 8 // pods of a worker; they do not fit into one block
	loseEvery = 7 // pods for each lost DEL
)

// startLoad starts the load. It ends before the cluster.
func (c *cluster) startLoad(ctx context.Context) {
	l := &load{workers: map[*lab.Node]*worker{}}
	c.load = l
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	var all sync.WaitGroup
	for _, n := range c.Nodes {
		w := &worker{node: n}
		l.workers[n] = w
		all.Go(func() {
			for ctx.Err() == nil {
				if err := c.round(ctx, w); err != nil {
					l.fault.CompareAndSwap(nil, &err)
					return
				}
			}
		})
	}
	DeferCleanup(func() {
		cancel()
		all.Wait()
	})
}

// round starts a pod, and ends the worker's oldest pod if the worker has enough.
func (c *cluster) round(ctx context.Context, w *worker) error {
	c.load.working.RLock()
	defer c.load.working.RUnlock()
	defer w.rounds.Add(1)
	number := w.rounds.Load()
	object := podOn(w.node, fmt.Sprintf("load-%s-%d", w.node.Name, number))
	if number%3 == 0 {
		object.Annotations = map[string]string{"ipam.allod.io/ipv4pools": `["scarce"]`}
	}
	p, err := c.tryStart(ctx, w.node, object)
	if err != nil {
		return err
	}
	c.load.pods.Add(1)
	c.load.refusals.Add(int64(p.refusals))
	if w.pods = append(w.pods, p); len(w.pods) <= crowd {
		return nil
	}
	p, w.pods = w.pods[0], w.pods[1:]
	// The ledger sees the store only between the steps. CHECK finds an address that a short-lived pod has lost.
	if err := p.Check(ctx); err != nil && !passes(err) {
		return fmt.Errorf("pod %s has lost an address of %v: breaks INV-2: %w", p.Name, p.IPs, err)
	}
	// Lost DELs would fill the pool "scarce" while no collector runs.
	if ordinal := number - crowd; ordinal%loseEvery == 0 && ordinal%3 != 0 {
		c.load.lostDELs.Add(1)
		return c.lose(ctx, p)
	}
	return c.end(ctx, p)
}

func (l *load) err() error {
	if fault := l.fault.Load(); fault != nil {
		return *fault
	}
	return nil
}

// awaitRound returns when each node has begun and ended a whole round.
func (l *load) awaitRound(ctx context.Context, nodes ...*lab.Node) {
	GinkgoHelper()
	want := map[*lab.Node]int64{}
	for _, n := range nodes {
		want[n] = l.workers[n].rounds.Load() + 2
	}
	Eventually(ctx, func() error {
		if err := l.err(); err != nil {
			return StopTrying("the load has failed").Wrap(err)
		}
		for n, rounds := range want {
			if l.workers[n].rounds.Load() < rounds {
				return errors.New("no pod starts and ends on " + n.Name)
			}
		}
		return nil
	}).Should(Succeed())
}

// paused calls do while no request of the load is under way.
func (l *load) paused(do func()) {
	GinkgoHelper()
	l.working.Lock()
	defer l.working.Unlock()
	Expect(l.err()).To(Succeed())
	do()
}

// report shows the work since the last report.
func (l *load) report() {
	AddReportEntry("figures", fmt.Sprintf("%d pods, %d refused ADDs, %d lost DELs", l.pods.Swap(0), l.refusals.Swap(0), l.lostDELs.Swap(0)))
}
