// SPDX-License-Identifier: Apache-2.0

//go:build integration

package collector

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/apiserver"
)

// "make hammer" runs the large form.
var (
	hammerNodes = flag.Int("hammer.nodes", 30, "nodes of TestHammer")
	hammerPods  = flag.Int("hammer.pods", 10, "pods on each of them")
)

// TestHammer makes pods come and go on many nodes in random order. Some pods end with a DEL and
// some without; many are created again at once under the same name; whole nodes disappear and
// come back. Two collectors run at the same time, and the leading one is killed twice. The test
// compares the store with its own record: no live pod loses its address (INV-2), no address is
// given out twice (INV-1), and no address of a deleted pod is left (INV-3).
func TestHammer(t *testing.T) {
	h := &hammer{cluster: newCluster(t), t: t, seed: rand.Uint64()}
	t.Logf("%d nodes, %d pods each, seed %d", *hammerNodes, *hammerPods, h.seed)
	replicas := []*replica{h.start("a"), h.start("b")}
	h.mayHold(t, "skewed")
	h.start("skewed", "--lease-name", "skewed") // two collectors work, as when clocks disagree about a lease
	h.apply(t, v1alpha1.KindPool, "hammer", "cidr: 10.128.0.0/10, blockSize: 27")
	fixture.Await(t, "the pool is admitted", func() bool {
		e, err := h.store.Store().Pools.Get(t.Context(), "hammer")
		return err == nil && e.Value.Status.Allocatable
	}, func() string { return "" })

	g, ctx := errgroup.WithContext(t.Context())
	g.SetLimit(12)
	rnd := rand.New(rand.NewPCG(h.seed, 0))
	jobs := h.jobs()
	for turn, i := range rnd.Perm(len(jobs)) {
		if turn == len(jobs)/3 || turn == 2*len(jobs)/3 {
			h.killLeader(replicas)
			replicas = append(replicas, h.start(strconv.Itoa(turn)))
		}
		mine := rand.New(rand.NewPCG(h.seed, rnd.Uint64()))
		g.Go(func() error { return jobs[i](ctx, mine) })
	}
	must(t, g.Wait())
	if f := h.judge(); len(f.Duplicates)+len(f.LiveFrees) > 0 {
		t.Fatal(f.Err())
	}
	began := time.Now()
	for left := len(h.judge().Leaks); left > 0; { // any number of leaks is allowed, but it must fall
		fixture.Await(t, "less is leaked", func() bool {
			before := left
			left = len(h.judge().Leaks)
			return left < before
		}, func() string { return h.judge().String() })
	}
	must(t, h.judge().Err())
	h.mu.Lock()
	defer h.mu.Unlock()
	t.Logf("%d addresses given, %d in use at the end, the last leak came back after %v, at most %.0f calls a second", h.given.Load(), len(h.ledger.Held()), time.Since(began).Round(time.Second), h.peak)
}

type hammer struct {
	*cluster
	t      *testing.T
	seed   uint64
	ledger fixture.Ledger
	given  atomic.Int64

	mu   sync.Mutex
	peak float64 // the highest number of calls in a second by one replica
}

// jobs returns the events of the test, for any order: the life of each pod, and of each tenth
// node.
func (h *hammer) jobs() (jobs []func(context.Context, *rand.Rand) error) {
	h.t.Helper()
	for i := range *hammerNodes {
		node := fmt.Sprintf("node-%d", i)
		if i%10 == 9 {
			jobs = append(jobs, func(ctx context.Context, rnd *rand.Rand) error { return h.nodeLife(ctx, node, rnd) })
			continue
		}
		h.node(h.t, node)
		for j := range *hammerPods {
			jobs = append(jobs, func(ctx context.Context, rnd *rand.Rand) error {
				return h.life(ctx, node, fmt.Sprintf("%s-web-%d", node, j), rnd)
			})
		}
	}
	return jobs
}

// nodeLife is the life of a node that disappears with all its pods. Often it comes back under
// its name while the collector removes its records (case D5).
func (h *hammer) nodeLife(ctx context.Context, node string, rnd *rand.Rand) error {
	for {
		if _, err := h.server.CreateNode(ctx, apiserver.Node(node)); err != nil {
			return err
		}
		var pods []block.Owner
		for j := range *hammerPods {
			o, err := h.run(ctx, node, fmt.Sprintf("%s-job-%d", node, j))
			if err != nil {
				return err
			}
			pods = append(pods, o)
		}
		if rnd.IntN(3) == 0 {
			return nil // the node stays
		}
		for _, o := range pods {
			h.ledger.Ends(sandbox(o))
			if err := h.server.DeletePod(ctx, metav1.NamespaceDefault, o.Pod); err != nil {
				return err
			}
		}
		if err := h.core.CoreV1().Nodes().Delete(ctx, node, metav1.DeleteOptions{}); err != nil {
			return err
		}
		if rnd.IntN(3) == 0 {
			return nil
		}
	}
}

// life is the life of one pod, and of the later pods with its name.
func (h *hammer) life(ctx context.Context, node, name string, rnd *rand.Rand) error {
	for {
		o, err := h.run(ctx, node, name)
		if err != nil {
			return err
		}
		switch rnd.IntN(10) {
		case 0:
			return nil // the pod goes on
		case 1, 2, 3:
			if err := h.end(ctx, o); err != nil {
				return err
			}
		default: // no DEL ever comes (case R7)
			h.ledger.Ends(sandbox(o))
		}
		if err := h.server.DeletePod(ctx, metav1.NamespaceDefault, name); err != nil {
			return err
		}
		if rnd.IntN(3) > 0 { // else a pod of the same name is created at once (case D2)
			return nil
		}
	}
}

func sandbox(o block.Owner) fixture.Sandbox {
	return fixture.Sandbox{Pod: o.Namespace + "/" + o.Pod, ContainerID: o.ContainerID, IfName: o.IfName}
}

// run makes a pod and gives it an address, as the agent of its node does.
func (h *hammer) run(ctx context.Context, node, name string) (block.Owner, error) {
	p, err := h.server.CreatePod(ctx, apiserver.Pod(node, metav1.ObjectMeta{Name: name}))
	if err != nil {
		return block.Owner{}, err
	}
	o := block.Owner{
		Network: "net", Namespace: metav1.NamespaceDefault, Pod: name, PodUID: string(p.UID), IfName: "eth0", Node: node,
		ContainerID: fmt.Sprintf("%032x%032x", h.given.Add(1), h.seed),
	}
	request := ipam.AttachRequest{AutoAssignRequest: ipam.AutoAssignRequest{
		Num4: 1, Host: pool.Node{Name: node}, Use: pool.UseWorkload, Owner: o, Pools4: []string{"hammer"},
	}}
	got, err := h.library.Attach(ctx, request)
	for errors.Is(err, ipam.ErrContention) { // as a runtime does, try again
		got, err = h.library.Attach(ctx, request)
	}
	if err != nil {
		return o, fmt.Errorf("ADD of %s: %w", name, err)
	}
	h.ledger.Added(sandbox(o), got.V4[0].Addr)
	return o, nil
}

func (h *hammer) end(ctx context.Context, o block.Owner) error {
	h.ledger.Ends(sandbox(o))
	_, err := h.library.Detach(ctx, ipam.DetachRequest{Attachment: o.Attachment(), Node: o.Node})
	return err
}

// judge compares the ledger with the store.
func (h *hammer) judge() fixture.Faults {
	h.t.Helper()
	blocks, err := h.store.Store().Blocks.List(h.t.Context(), datastore.Query{Pool: "hammer", Strict: true})
	must(h.t, err)
	var stored []fixture.Allocation
	for _, e := range blocks {
		for a, s := range e.Value.All() {
			if s.State == block.Allocated {
				o := sandbox(s.Active)
				stored = append(stored, fixture.Allocation{Address: a, State: fixture.Allocated, Pod: o.Pod, ContainerID: o.ContainerID, IfName: o.IfName})
			}
		}
	}
	return h.ledger.Judge(stored)
}

// start starts a replica. At the end of the test its calls must be within its rate limit.
func (h *hammer) start(name string, args ...string) *replica {
	h.t.Helper()
	began := time.Now() // a moment before it may call
	r := h.cluster.start(h.t, "hammer-"+name, append(args, "--api-rate", strconv.Itoa(apiRate), "--api-burst", strconv.Itoa(apiBurst))...)
	over := make(chan struct{})
	var g errgroup.Group
	g.Go(func() error {
		for {
			select {
			case <-time.After(time.Second):
			case <-over:
				return nil
			}
			n, ok := r.limited()
			took := time.Since(began).Seconds()
			if !ok {
				continue // it was killed
			}
			if n > apiBurst+apiRate*took {
				return fmt.Errorf("%s made %.0f calls in %.1f s", r.name, n, took)
			}
			h.mu.Lock()
			h.peak = max(h.peak, n/took)
			h.mu.Unlock()
		}
	})
	h.t.Cleanup(func() {
		close(over)
		if err := g.Wait(); err != nil {
			h.t.Error(err)
		}
	})
	return r
}

// The limit of each replica.
const (
	apiRate  = 100
	apiBurst = 100
)

// killLeader kills the replica that collects without a word.
func (h *hammer) killLeader(replicas []*replica) {
	h.t.Helper()
	fixture.Await(h.t, "somebody collects", func() bool {
		for _, r := range replicas {
			if r.metric("ipam_gc_leader") == "1" {
				h.t.Logf("%s is killed", r.name)
				r.End(syscall.SIGKILL)
				return true
			}
		}
		return false
	}, func() string { return "" })
}

// limited returns how many calls a replica has made that its limit is for.
func (r *replica) limited() (n float64, ok bool) {
	_, body, err := r.Get(context.WithoutCancel(r.t.Context()), "/metrics")
	if err != nil {
		return 0, false
	}
	for line := range strings.Lines(body) {
		if !strings.HasPrefix(line, "ipam_api_requests_total{") || strings.Contains(line, `"leases`) || strings.Contains(line, `"selfsubject`) {
			continue
		}
		v, err := strconv.ParseFloat(strings.TrimSpace(line[strings.LastIndex(line, " ")+1:]), 64)
		if err != nil {
			return 0, false
		}
		n += v
	}
	return n, true
}
