// SPDX-License-Identifier: Apache-2.0

//go:build integration

package node

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/containernetworking/cni/pkg/types"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/test/fixture"
)

var soakFlag = flag.Duration("soak", 8*time.Second, "how long TestAgentSoak has its workers at work")

const (
	soakNodes   = 2
	soakWorkers = 20
	soakPods    = 3 // for each worker
)

// soakPools are almost full when every pod has its addresses, and their blocks are small. So
// nodes claim, borrow and take blocks from each other.
var soakPools = poolManifest("v4", "cidr: 10.64.0.0/26, blockSize: 29") + poolManifest("v6", `cidr: "fd00:64::/120", blockSize: 125`)

// INV-1, 2, 3 and 10 hold whenever processes are killed. Workers execute all verbs at random.
// The agents are killed every second, and the API server twice (once in the short form). By the
// ledger no pod had another pod's address, nothing leaks, and no address in use was released.
func TestAgentSoak(t *testing.T) {
	seed, err := fixture.Seed()
	must(t, err)
	t.Logf("ALLOD_SEED=%d", seed)
	server := servers.Use(t)
	c := clusterOn(t, server)
	c.pools(soakPools)
	k := &soak{c: c, took: newTimes()}
	for i := range soakNodes {
		a := c.node(fmt.Sprint("node-", i), nil).newAgent()
		a.node.log.mayLack, a.log.mayLack = true, true // an API server that starts refuses every request for a while
		k.agents = append(k.agents, a)
		verbs := new(sync.RWMutex)
		for j := range soakWorkers / soakNodes {
			k.workers = append(k.workers, k.worker(a, verbs, j, rand.New(rand.NewPCG(seed, uint64(i*soakWorkers+j)))))
		}
	}
	for _, a := range k.agents {
		a.start()
	}
	outages := 1
	if *soakFlag >= 30*time.Second {
		outages = 2
	}

	var wg sync.WaitGroup
	end := make(chan struct{})
	for _, w := range k.workers {
		wg.Go(func() { w.Work(t.Context(), end) })
	}
	kills := k.harass(*soakFlag, outages, rand.New(rand.NewPCG(seed, 1<<32)))
	close(end)
	wg.Wait()
	t.Attr("figures", fmt.Sprintf("%v, %d agents killed, API server killed %d times: %s", *soakFlag, kills, outages, k.took))
	k.settle()
}

// soak has the common state of the workers.
type soak struct {
	c       *cluster
	agents  []*agent
	workers []*fixture.Worker
	told    fixture.Ledger
	took    *times
}

func (k *soak) worker(a *agent, verbs *sync.RWMutex, i int, random *rand.Rand) *fixture.Worker {
	k.c.t.Helper()
	run := soakVerbs{agent: a, took: k.took}
	if i%2 == 0 {
		run.ipam = dual
	}
	w := &fixture.Worker{
		Verbs: run, Ledger: &k.told, Node: verbs, Random: random, Patience: time.Second,
		Fault: func(err error) { k.c.t.Error(err) },
	}
	for j := range soakPods {
		w.Mind(k.c.podOn(a.name, namespace, fmt.Sprintf("web-%s-%d-%d", a.name, i, j), nil))
	}
	return w
}

// harass kills the agents every second, and the API server this many times. It returns after
// length, when all of them run again.
func (k *soak) harass(length time.Duration, outages int, random *rand.Rand) (kills int) {
	k.c.t.Helper()
	began := time.Now()
	back := make(chan struct{})
	go func() {
		defer close(back)
		for i := range outages {
			<-time.After(time.Until(began.Add(length * time.Duration(2*i+1) / time.Duration(4*outages))))
			k.c.server.Kill()
			<-time.After(time.Duration(random.Int64N(int64(2 * time.Second))))
			if err := k.c.server.Restart(k.c.t.Context()); err != nil {
				k.c.t.Error(err)
			}
		}
	}()
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		<-tick.C
		for _, a := range k.agents {
			a.kill()
			kills++
		}
		for _, a := range k.agents {
			a.start()
		}
		select {
		case <-back:
			if time.Since(began) > length {
				return kills
			}
		default:
		}
	}
}

// settle completes the unfinished requests, as a runtime does in the end, and compares ledger
// and store.
func (k *soak) settle() {
	t := k.c.t
	t.Helper()
	for _, a := range k.agents {
		a.awaitReady()
	}
	for _, w := range k.workers {
		w.Finish(t.Context())
	}
	k.drained()
	k.c.agrees(&k.told)
	t.Attr("figures", fmt.Sprintf("at the end %d addresses are in use; %s", len(k.told.Held()), k.told.Judge(k.c.allocations())))
	for _, w := range k.workers {
		w.Quit(t.Context())
	}
	k.drained()
	k.c.counts(0)
	for _, a := range k.agents { // the next ADD of a node repairs interrupted requests
		a.add(a.conf(dual, nil), a.pod("last-"+a.name))
	}
	k.c.settledBut(datastore.Pending)
}

// drained waits until no node has a queued DEL.
func (k *soak) drained() {
	k.c.t.Helper()
	for _, a := range k.agents {
		a.awaitDrained()
	}
}

// awaitDrained waits until the DEL queue is empty on the disk and in the metrics.
func (a *agent) awaitDrained() {
	a.t.Helper()
	fixture.Await(a.t, "the DEL queue of "+a.name+" is empty", func() bool { return len(a.queued()) == 0 },
		func() string { return fmt.Sprint(a.queued()) })
	_, metrics := a.get("/metrics")
	wantWords(a.t, "metrics of "+a.name, metrics, "\nipam_del_queue_length 0\n", "\nipam_del_queue_dead_letters 0\n")
}

// soakVerbs executes the plugin on one node.
type soakVerbs struct {
	*agent
	ipam object // the address families
	took *times
}

func (v soakVerbs) Add(ctx context.Context, s fixture.Sandbox) ([]netip.Addr, error) {
	a, err := v.run(ctx, "ADD", s, nil)
	if err != nil {
		return nil, err
	}
	res, err := a.Result()
	return res.Addrs(), err
}

func (v soakVerbs) Check(ctx context.Context, s fixture.Sandbox, has []netip.Addr) error {
	var ips []object
	for _, a := range has {
		ips = append(ips, object{"address": netip.PrefixFrom(a, a.BitLen()).String()})
	}
	_, err := v.run(ctx, "CHECK", s, object{"prevResult": object{"cniVersion": "1.1.0", "ips": ips}})
	return err
}

func (v soakVerbs) Del(ctx context.Context, s fixture.Sandbox) error {
	_, err := v.run(ctx, "DEL", s, nil)
	return err
}

func (v soakVerbs) GC(ctx context.Context, valid []fixture.Sandbox) error {
	list := []object{}
	for _, s := range valid {
		list = append(list, object{"containerID": s.ContainerID, "ifname": s.IfName})
	}
	_, err := v.run(ctx, "GC", fixture.Sandbox{}, object{"cni.dev/valid-attachments": list})
	return err
}

// run executes a verb. The only permitted answers are success and "try again later".
func (v soakVerbs) run(ctx context.Context, verb string, s fixture.Sandbox, top object) (fixture.Answer, error) {
	began := time.Now()
	a, err := v.plugin.Run(ctx, fixture.Call{Verb: verb, Sandbox: s, Config: v.conf(v.ipam, top)})
	if ctx.Err() != nil {
		v.took.add(verb+" killed", time.Since(began))
		return a, fixture.ErrKilled
	}
	if err == nil {
		err = a.Err()
	}
	if err == nil {
		v.took.add(verb, time.Since(began))
		return a, nil
	}
	v.took.add(verb+" refused", time.Since(began))
	var e *types.Error
	if !errors.As(err, &e) || e.Code != types.ErrTryAgainLater || strings.Contains(string(a.Stderr), "goroutine ") {
		v.t.Errorf("%s of %s (%.12s) on %s: %v\n%s", verb, s.Pod, s.ContainerID, v.name, err, a.Stderr)
	}
	return a, err
}

// times has the durations of verbs, by their result.
type times struct {
	mu  sync.Mutex
	all map[string][]time.Duration
}

func newTimes() *times { return &times{all: map[string][]time.Duration{}} }

func (t *times) add(what string, d time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.all[what] = append(t.all[what], d)
}

func (t *times) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	var out []string
	for _, what := range slices.Sorted(maps.Keys(t.all)) {
		out = append(out, fmt.Sprintf("%s %d (%s)", what, len(t.all[what]), spread(t.all[what])))
	}
	return strings.Join(out, ", ")
}

// spread returns the median, the 99th percentile and the maximum.
func spread(all []time.Duration) string {
	all = slices.Sorted(slices.Values(all))
	at := func(percent int) time.Duration { return all[(len(all)-1)*percent/100].Round(time.Millisecond) }
	return fmt.Sprintf("p50 %v, p99 %v, max %v", at(50), at(99), at(100))
}
