// SPDX-License-Identifier: Apache-2.0

package node

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/test/fixture"
)

var randomFlag = flag.Duration("random", 2*time.Second, "how long each of TestAtRandom has its workers at work")

// TestAtRandom checks INV-1, 2, 3 and 10, like TestAgentSoak of test/kube/node but many times as
// fast. Its store is in memory, loses replies and delays requests.
func TestAtRandom(t *testing.T) {
	seed, err := fixture.Seed()
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("ALLOD_SEED=%d", seed)
	for _, tt := range []struct {
		name string
		// late: a request of an agent may land after the agent was killed, and after a DEL that
		// found nothing. No DEL can know this. GC or the sweep releases the address (INV-3).
		late   bool
		config datastore.Config
	}{
		{"plenty", false, datastore.Config{AutoAllocateBlocks: true}},
		{"late requests of the dead", true, datastore.Config{AutoAllocateBlocks: true}},
		{"strict affinity", false, datastore.Config{AutoAllocateBlocks: true, StrictAffinity: true}},
		{"few blocks, with a cooldown", false, datastore.Config{AutoAllocateBlocks: true, MaxBlocksPerHost: 2, IPCooldown: time.Second}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			c := newRandomTest(t, seed, tt.config)
			c.late = tt.late
			c.run(*randomFlag)
			c.settle()
		})
	}
}

// randomTest has the workers of two hosts on one store.
type randomTest struct {
	t       *testing.T
	random  *rand.Rand
	mem     *memstore.Store
	away    atomic.Bool // no host reaches the store
	late    bool
	hosts   []*host
	workers []*fixture.Worker
	told    fixture.Ledger
	trace   trace
}

// newRandomTest makes pools that are sometimes too small.
func newRandomTest(t *testing.T, seed uint64, config datastore.Config) *randomTest {
	t.Helper()
	c := &randomTest{t: t, random: rand.New(rand.NewPCG(seed, 0)), mem: memstore.New(memstore.Options{})}
	if _, err := c.mem.Store().Config.Create(t.Context(), datastore.DefaultConfig, config); err != nil {
		t.Fatal(err)
	}
	for name, cidr := range map[string]string{"v4": "10.0.0.0/27", "v6": "fd00::/120"} {
		spec := pool.Spec{CIDR: netip.MustParsePrefix(cidr)}
		spec.BlockSize = spec.CIDR.Addr().BitLen() - 3
		if _, err := c.mem.Store().Pools.Create(t.Context(), name, pool.Pool{Name: name, Spec: spec.WithDefaults()}); err != nil {
			t.Fatal(err)
		}
	}
	for i := range 2 {
		h := newHost(c, fmt.Sprint("node-", i), rand.New(rand.NewPCG(seed, uint64(i+1))))
		c.hosts = append(c.hosts, h)
		for j := range 8 {
			w := &fixture.Worker{
				Verbs: h, Ledger: &c.told, Node: &h.verbs, Random: rand.New(rand.NewPCG(seed, uint64(100*i+j+100))),
				Patience: 20 * time.Millisecond, Fault: func(err error) { t.Error(err) },
			}
			for k := range 3 {
				id := fmt.Sprintf("web-%d-%d-%d", i, j, k)
				w.Mind(fixture.Sandbox{Pod: id, UID: id, ContainerID: fixture.Digest(id)})
			}
			c.workers = append(c.workers, w)
		}
	}
	return c
}

// run lets all workers work. Now and then it kills an agent or makes the store unreachable.
func (c *randomTest) run(length time.Duration) {
	end := make(chan struct{})
	var wg sync.WaitGroup
	defer wg.Wait()
	defer close(end)
	for _, h := range c.hosts {
		h.start()
	}
	for _, w := range c.workers {
		wg.Go(func() { w.Work(c.t.Context(), end) })
	}
	for began := time.Now(); time.Since(began) < length && !c.t.Failed(); {
		c.pause(100 * time.Millisecond)
		c.away.Store(c.random.IntN(5) == 0)
		h := c.hosts[c.random.IntN(len(c.hosts))]
		h.kill()
		c.pause(20 * time.Millisecond) // direct mode serves meanwhile
		h.start()
	}
	c.away.Store(false)
}

func (c *randomTest) pause(most time.Duration) {
	<-time.After(time.Duration(c.random.Int64N(int64(most))))
}

// settle lets the workers finish and the queues drain, and judges the result.
func (c *randomTest) settle() {
	c.t.Helper()
	for _, w := range c.workers {
		w.Finish(c.t.Context())
	}
	for _, h := range c.hosts {
		h.drained()
		c.t.Log(h.name, h.ends)
	}
	c.judge()
	for _, w := range c.workers {
		w.Quit(c.t.Context())
	}
	for _, h := range c.hosts {
		h.drained()
	}
	c.judge()
	for _, h := range c.hosts {
		h.kill()
	}
}

// judge compares the stored allocations with the answers that the runtimes got.
func (c *randomTest) judge() {
	c.t.Helper()
	if c.late {
		c.workers[0].Collect(c.t.Context())
		c.workers[len(c.workers)-1].Collect(c.t.Context())
	}
	stored, held := c.allocations(), c.told.Held()
	if c.late {
		// A late write of a killed agent can give a container a second address, if the container's
		// next ADD found none. The container's DEL releases both.
		stored = slices.DeleteFunc(stored, func(s fixture.Allocation) bool {
			lives := func(h fixture.Allocation) bool { return h.ContainerID == s.ContainerID && h.IfName == s.IfName }
			return slices.ContainsFunc(held, lives) && !slices.Contains(held, s)
		})
	}
	if err := c.told.Judge(stored).Err(); err != nil {
		c.t.Errorf("%v\n%s", err, c.trace.about(err.Error()))
	}
}

// allocations returns the stored allocations, and checks each block (INV-4).
func (c *randomTest) allocations() (out []fixture.Allocation) {
	c.t.Helper()
	list, err := c.mem.Store().Blocks.List(c.t.Context(), datastore.Query{})
	if err != nil {
		c.t.Fatal(err)
	}
	for _, e := range list {
		if err := e.Value.Check(); err != nil {
			c.t.Errorf("block %s: %v", e.Key, err)
		}
		for a, s := range e.Value.All() {
			if o := s.Active; s.State == block.Allocated {
				out = append(out, fixture.Allocation{Address: a, State: fixture.Allocated, Pod: o.Pod, ContainerID: o.ContainerID, IfName: o.IfName})
			}
		}
	}
	return out
}
