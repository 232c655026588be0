// SPDX-License-Identifier: Apache-2.0

package sweep

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/allod/allod/internal/loop"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

// testNode is a node with a fake runtime, and the real library on a store in memory. It needs a
// synctest bubble.
type testNode struct {
	*testing.T

	cri     *fakeCRI
	ipam    *ipam.Client
	store   datastore.Store
	sweeper *Sweeper

	mu       sync.Mutex
	log      bytes.Buffer
	inFlight []string // container IDs
	results  []map[Result]int
}

func (w *testNode) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.log.Write(p)
}

func newTestNode(t *testing.T) *testNode {
	t.Helper()
	store, _ := memstore.New(memstore.Options{}).Client("node-a")
	s := pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/24")}
	if _, err := store.Pools.Create(t.Context(), "v4", pool.Pool{Name: "v4", Spec: s.WithDefaults()}); err != nil {
		t.Fatal(err)
	}
	w := &testNode{T: t, cri: &fakeCRI{}, ipam: ipam.New(store, ipam.Options{}), store: store}
	w.cri.add(sandbox("agent", "own"))
	w.sweeper = &Sweeper{
		Runtimes: []Source{inMemory(t, w.cri)}, Node: "node-a", OwnPod: "own",
		Allocations: w.allocations, Detach: w.detach, Hurry: loop.NewSignal(),
		Reread:         func(context.Context) error { return nil },
		MarkListed:     func(context.Context, func(string) bool) error { return nil },
		ListAlive:      func() map[string]bool { return nil },
		ListUnfinished: func(context.Context) (map[string]bool, bool) { return w.sweeper.ListAlive(), true },
		Uptime:         func() time.Duration { return 24 * time.Hour },
		InFlight: func(a block.Attachment) bool {
			w.mu.Lock()
			defer w.mu.Unlock()
			return slices.Contains(w.inFlight, a.ContainerID)
		},
		Report: func(r map[Result]int) {
			w.mu.Lock()
			defer w.mu.Unlock()
			if len(r) > 0 {
				w.results = append(w.results, r)
			}
		},
		Log: slog.New(slog.NewTextHandler(w, nil)),
	}
	return w
}

func (w *testNode) allocations(ctx context.Context) ([]Allocation, error) {
	blocks, err := w.store.Blocks.List(ctx, datastore.Query{Node: "node-a"})
	var out []Allocation
	for _, b := range blocks {
		for a, s := range b.Value.All() {
			if s.State == block.Allocated {
				out = append(out, Allocation{Addr: a, Owner: s.Active, Type: s.Type, Seq: s.Seq})
			}
		}
	}
	return out, err
}

func (w *testNode) detach(ctx context.Context, h Allocation) error {
	if h.Owner.ContainerID == "" {
		h.Owner.Network, h.Owner.ContainerID = "unknown", "unknown"
	}
	o := h.Owner
	_, err := w.ipam.Detach(ctx, ipam.DetachRequest{Attachment: o.Attachment(), Namespace: o.Namespace, Pod: o.Pod, PodUID: o.PodUID, Node: o.Node})
	return err
}

// add sends the ADD of a sandbox.
func (w *testNode) add(id, podUID string) {
	w.Helper()
	_, err := w.ipam.Attach(w.Context(), ipam.AttachRequest{AutoAssignRequest: ipam.AutoAssignRequest{
		Num4: 1, Host: pool.Node{Name: "node-a"}, Namespace: pool.Namespace{Name: "shop"}, Use: pool.UseWorkload,
		Owner: block.Owner{Network: "net", Namespace: "shop", Pod: "pod", PodUID: podUID, ContainerID: id, IfName: "eth0"},
	}})
	if err != nil {
		w.Fatal(err)
	}
}

// run adds sandboxes that become READY.
func (w *testNode) run(ids ...string) {
	w.Helper()
	for _, id := range ids {
		w.add(id, "u-"+id)
		w.cri.add(sandbox(id, "u-"+id))
	}
}

// held returns the container IDs that have an address.
func (w *testNode) held() []string {
	w.Helper()
	allocations, err := w.allocations(w.Context())
	if err != nil {
		w.Fatal(err)
	}
	var ids []string
	for _, h := range allocations {
		ids = append(ids, h.Owner.ContainerID)
	}
	slices.Sort(ids)
	return ids
}

func (w *testNode) wantHeld(when string, want ...string) {
	w.Helper()
	if diff := cmp.Diff(want, w.held()); diff != "" {
		w.Errorf("%s: addresses of other sandboxes are held (-want +got):\n%s", when, diff)
	}
}

// sweep runs the sweeper while test runs.
func (w *testNode) sweep(test func()) {
	ctx, cancel := context.WithCancel(w.Context())
	var wg sync.WaitGroup
	wg.Go(func() {
		if err := w.sweeper.Run(ctx); err != nil {
			w.Error(err)
		}
	})
	test()
	cancel()
	wg.Wait()
}

// last returns the result of the last pass that has counted something.
func (w *testNode) last() map[Result]int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.results[len(w.results)-1]
}

func (w *testNode) logged(text string) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return strings.Count(w.log.String(), text)
}

func bubble(t *testing.T, test func(w *testNode)) {
	synctest.Test(t, func(t *testing.T) { test(newTestNode(t)) })
}

// A rebuilt record without a sandbox is released when its pod has none any more (INV-3), and not before (INV-2).
func TestRecordWithoutASandbox(t *testing.T) {
	bubble(t, func(w *testNode) {
		w.cri.add(sandbox("c1", "runs"))
		namesake := sandbox("c2", "real-uid")
		namesake.Metadata.Namespace, namesake.Metadata.Name = "shop", "hash"
		w.cri.add(namesake)
		addr := netip.MustParseAddr("10.0.0.1")
		for uid, ifName := range map[string]string{"runs": "eth0", "hash": "eth0", "ended": "eth0", "of-a-library": ""} {
			owner := block.Owner{Namespace: "shop", Pod: uid, PodUID: uid, IfName: ifName, Node: "node-a"}
			addr = addr.Next()
			booking := ipam.Booking{Addr: addr, Type: block.Workload, Handle: ipam.WorkloadHandle("shop", uid), Owner: owner}
			if err := w.ipam.Book(w.Context(), pool.Node{Name: "node-a"}, []ipam.Booking{booking})[0]; err != nil {
				w.Fatal(err)
			}
		}
		w.sweep(func() {
			after(startTimeout - time.Second)
			w.wantHeld("before four minutes", "", "", "", "")
			w.cri.remove("agent")
			after(2 * period)
			w.wantHeld("while the runtime is not proven", "", "", "", "")
			w.cri.add(sandbox("agent", "own"))
			after(2 * period)
		})
		held, _ := w.allocations(w.Context())
		if len(held) != 3 || slices.ContainsFunc(held, func(h Allocation) bool { return h.Owner.PodUID == "ended" }) {
			w.Errorf("left: %v", held)
		}
	})
}

// The address of a sandbox without a DEL is released. The others stay (cases R1, R4).
func TestLeftBehind(t *testing.T) {
	bubble(t, func(w *testNode) {
		w.run("alive", "crashed")
		w.cri.remove("crashed")
		w.sweep(func() {
			after(startTimeout - time.Second)
			w.wantHeld("before four minutes", "alive", "crashed")
			after(2 * period)
			w.wantHeld("two passes later", "alive")
		})
		total := map[Result]int{}
		for _, r := range w.results {
			total[Released] += r[Released]
		}
		if total[Released] != 1 {
			w.Errorf("%d reported, want 1; log:\n%s", total[Released], &w.log)
		}
	})
}

// A sticky address stays, without its sandbox.
func TestStickyLeftBehind(t *testing.T) {
	bubble(t, func(w *testNode) {
		o := block.Owner{Network: "net", Namespace: "shop", Pod: "web-0", PodUID: "u", ContainerID: "crashed", IfName: "eth0", Keeper: "StatefulSet.apps/web"}
		r := ipam.AttachRequest{AutoAssignRequest: ipam.AutoAssignRequest{Num4: 1, Host: pool.Node{Name: "node-a"}, Owner: o}, Sticky: &ipam.Sticky{}}
		if _, err := w.ipam.Attach(w.Context(), r); err != nil {
			w.Fatal(err)
		}
		w.sweep(func() { after(startTimeout + 2*period) })
		w.wantHeld("afterwards", "")
	})
}

// The kubelet allows four minutes for making a sandbox. The sandbox has its address from the ADD
// on. Until it is made, the runtime does not list it and answers NotFound.
func TestSandboxBeingMade(t *testing.T) {
	bubble(t, func(w *testNode) {
		pass := func(want Result) {
			w.Helper()
			if got, err := w.sweeper.Pass(w.Context(), time.Now()); err != nil || got[want] != 1 {
				w.Errorf("%v, %v; want one %s", got, err, want)
			}
		}
		w.add("c1", "u")
		for end := time.Now().Add(4 * time.Minute); time.Now().Before(end); after(10 * time.Second) {
			pass(Young)
		}
		w.cri.add(sandbox("c1", "u"))
		for range 100 {
			pass(Live)
			after(10 * time.Second)
		}
		w.wantHeld("a quarter of an hour later", "c1")
	})
}

// The list lacks a sandbox that exists when the runtime is asked for it.
func TestSandboxMadeMeanwhile(t *testing.T) {
	bubble(t, func(w *testNode) {
		w.add("late", "u")
		w.cri.hook(nil, func(id string) error {
			w.cri.add(sandbox(id, "u"))
			return nil
		})
		now := time.Now()
		_, _ = w.sweeper.Pass(w.Context(), now)
		if got, err := w.sweeper.Pass(w.Context(), now.Add(startTimeout)); err != nil || got[Live] != 1 {
			w.Errorf("%v, %v; want one live", got, err)
		}
		w.wantHeld("it is there", "late")
	})
}

// An address with a request in flight stays, however long the request takes.
func TestRequestInFlight(t *testing.T) {
	bubble(t, func(w *testNode) {
		w.inFlight = []string{"slow"}
		w.add("slow", "u")
		w.sweep(func() {
			after(4 * period)
			w.wantHeld("in flight", "slow")
			w.mu.Lock()
			w.inFlight = nil
			w.mu.Unlock()
			after(2 * period)
			w.wantHeld("answered, and no sandbox came of it")
		})
	})
}

// A runtime without sandboxes, or with the sandboxes of others, proves nothing about the node's
// pods (case D7). This is logged once.
func TestEmptyList(t *testing.T) {
	for name, ownPod := range map[string]string{"in a pod": "own", "outside": ""} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(w *testNode) {
				w.sweeper.OwnPod = ownPod
				w.run("a", "b")
				for _, id := range []string{"a", "b", "agent"} {
					w.cri.remove(id)
				}
				w.sweep(func() {
					after(4 * period)
					w.wantHeld("empty list", "a", "b")
					if got := w.logged("may not be complete"); got != 1 {
						w.Errorf("said %d times, want once:\n%s", got, &w.log)
					}
					if _, err := w.sweeper.InUse(w.Context()); !errors.Is(err, ErrUnproven) {
						w.Errorf("in use: %v, want ErrUnproven", err)
					}
					w.cri.add(sandbox("agent", "own"), sandbox("a", "u-a"))
					after(2 * period)
					w.wantHeld("whole list", "a")
				})
				if got := w.logged("sandbox sweep works"); got != 1 {
					w.Errorf("said %d times that it works, want once", got)
				}
			})
		})
	}
}

// The runtime cannot tell about one sandbox. Only this sandbox's address stays (case R14). The
// error is logged once.
func TestOneBadSandbox(t *testing.T) {
	bubble(t, func(w *testNode) {
		for _, id := range []string{"a", "bad", "c", "worse"} {
			w.add(id, "u-"+id)
		}
		w.cri.hook(nil, func(id string) error {
			switch id {
			case "bad":
				return status.Error(codes.Unavailable, "try again")
			case "worse":
				return status.Error(codes.Unknown, "sandbox worse: not found in its own shim")
			}
			return nil
		})
		w.sweep(func() {
			after(4 * period)
			w.wantHeld("some passes later", "bad", "worse")
			if got := w.logged("level=WARN"); got != 1 {
				w.Errorf("%d warnings, want 1:\n%s", got, &w.log)
			}
			if got := w.last()[Failed]; got != 2 {
				w.Errorf("%d reported as failed, want 2", got)
			}
			w.cri.hook(nil, nil)
			after(2 * period)
			w.wantHeld("the runtime can tell")
		})
	})
}

// Slow answers end the pass. The next pass goes on after the last sandbox.
func TestSlowRuntime(t *testing.T) {
	bubble(t, func(w *testNode) {
		for i := range 9 {
			w.add(fmt.Sprintf("slow-%d", i), fmt.Sprint("u", i))
		}
		w.add("z", "u")
		w.cri.hook(late(5*time.Second), func(id string) error {
			if id != "z" {
				return late(time.Hour)()
			}
			return nil
		})
		w.sweep(func() {
			after(startTimeout + 2*period)
			if last := w.last(); last[Postponed] == 0 || last[Failed] == 0 {
				w.Errorf("results %v, want some that failed and some postponed", last)
			}
			after(4 * period)
			if slices.Contains(w.held(), "z") {
				w.Error("z waits behind those that fail")
			}
		})
	})
}

// While the runtime restarts, nothing is released, whatever the runtime answers.
func TestRuntimeRestarts(t *testing.T) {
	bubble(t, func(w *testNode) {
		w.run("alive", "crashed")
		w.cri.remove("crashed")
		refuse := func() error { return status.Error(codes.Unavailable, "server is not initialized yet") }
		w.cri.hook(refuse, func(string) error { return status.Error(codes.NotFound, "nothing loaded yet") })
		w.sweep(func() {
			after(4 * period)
			w.wantHeld("restarting", "alive", "crashed")
			if got := w.logged("not initialized"); got != 1 {
				w.Errorf("said %d times, want once:\n%s", got, &w.log)
			}
			w.cri.hook(nil, nil)
			after(startTimeout + 2*period)
			w.wantHeld("started", "alive")
		})
	})
}

// Before the release a new sandbox of the pod takes over the address. It is another allocation
// then, and stays (INV-8).
func TestTakenOverMeanwhile(t *testing.T) {
	bubble(t, func(w *testNode) {
		w.add("old", "u")
		w.sweeper.Detach = func(ctx context.Context, h Allocation) error {
			if slices.Contains(w.held(), "old") {
				w.add("new", "u")
				w.cri.add(sandbox("new", "u"))
			}
			return w.detach(ctx, h)
		}
		now := time.Now()
		for _, at := range []time.Time{now, now.Add(startTimeout)} {
			if _, err := w.sweeper.Pass(w.Context(), at); err != nil {
				w.Fatal(err)
			}
		}
		w.wantHeld("taken over", "new")
		if got, err := w.sweeper.Pass(w.Context(), now.Add(time.Hour)); err != nil || got[Live] != 1 {
			w.Errorf("%v, %v; want one live", got, err)
		}
	})
}

// A release that the store refuses counts as failed and is tried again.
func TestStoreFails(t *testing.T) {
	bubble(t, func(w *testNode) {
		w.add("c1", "u")
		w.sweeper.Detach = func(context.Context, Allocation) error { return memstore.ErrUnreachable }
		now := time.Now()
		_, _ = w.sweeper.Pass(w.Context(), now)
		got, err := w.sweeper.Pass(w.Context(), now.Add(startTimeout))
		if !errors.Is(err, memstore.ErrUnreachable) || got[Failed] != 1 {
			w.Errorf("%v, %v; want one failed", got, err)
		}
		w.sweeper.Detach = w.detach
		if got, err := w.sweeper.Pass(w.Context(), now.Add(startTimeout)); err != nil || got[Released] != 1 {
			w.Errorf("%v, %v; want one released", got, err)
		}
	})
}

// Without a socket the sweep is off: it does not call the store, and logs this once.
func TestOff(t *testing.T) {
	bubble(t, func(w *testNode) {
		r, err := NewRuntime(w.TempDir() + "/none.sock")
		if err != nil {
			w.Fatal(err)
		}
		defer r.Close()
		w.sweeper.Runtimes = []Source{r, r}
		w.sweeper.Reread = func(context.Context) error {
			w.Error("asked the store")
			return nil
		}
		w.sweep(func() { after(24 * time.Hour) })
		if got := strings.Count(w.log.String(), "\n"); got != 1 || w.logged("sandbox sweep is off") != 1 {
			w.Errorf("%d lines, want one:\n%s", got, &w.log)
		}
	})
}

// A machine can have Docker's own containerd, and the socket of a removed runtime. Only the runtime
// that runs the node's pods counts.
func TestSeveralRuntimes(t *testing.T) {
	for name, ownPod := range map[string]string{"in a pod": "own", "outside": ""} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(w *testNode) {
				docker := &fakeCRI{}
				docker.add(sandbox("other", "u-other"))
				nobody := dialled(w.T, w.TempDir(), &fakeCRI{}, func(context.Context) error { return errors.New("connection refused") })
				w.sweeper.Runtimes = append([]Source{inMemory(w.T, docker), nobody}, w.sweeper.Runtimes...)
				w.sweeper.OwnPod = ownPod
				w.run("alive", "crashed")
				w.cri.remove("crashed")
				began := time.Now()
				ctx, cancel := context.WithTimeout(w.Context(), 3*time.Second) // the same limit as at the start of an agent
				defer cancel()
				got, err := w.sweeper.InUse(ctx)
				if err != nil || len(got) != 2 || got["alive"].PodUID != "u-alive" {
					w.Errorf("in use: %v, %v; want alive and agent", got, err)
				}
				if ownPod != "" && time.Since(began) > 0 {
					w.Errorf("waited %v for a runtime that runs no pod of ours", time.Since(began))
				}
				w.sweep(func() { after(4 * period) })
				w.wantHeld("some passes later", "alive")

				w.cri.remove("agent")
				w.cri.remove("alive")
				_, err = w.sweeper.InUse(w.Context())
				if !errors.Is(err, ErrUnproven) || !strings.Contains(err.Error(), "lists 1 sandboxes") || !strings.Contains(err.Error(), "connection refused") {
					w.Errorf("no runtime knows us: %v", err)
				}
			})
		})
	}
}

func TestInUse(t *testing.T) {
	for name, ownPod := range map[string]string{"in a pod": "own", "outside": ""} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(w *testNode) {
				w.sweeper.OwnPod = ownPod
				w.run("a", "stopped")
				w.cri.remove("stopped")
				stopped := sandbox("stopped", "u-stopped")
				stopped.State = 1
				w.cri.add(stopped)
				got, err := w.sweeper.InUse(w.Context())
				if err != nil || len(got) != 2 || got["a"].PodUID != "u-a" || got["agent"].PodUID != "own" {
					w.Errorf("%v, %v; want a and agent", got, err)
				}
			})
		})
	}
}

// A sticky address that loses its sandbox may move to another pod, so only a sandbox that is gone is taken off (INV-1).
func TestOnlyALostSandboxLeavesItsStickyAddress(t *testing.T) {
	sticky := func(id string) Allocation {
		return held(func(h *Allocation) { h.Type, h.Owner.ContainerID = block.Sticky, id })
	}
	var detached []string
	s := Sweeper{Detach: func(_ context.Context, h Allocation) error {
		if detached = append(detached, h.Owner.ContainerID); h.Owner.ContainerID == "fails" {
			return memstore.ErrUnreachable
		}
		return nil
	}}
	results := []Result{Live, Young, Failed, gone, gone}
	err := s.detachGone(t.Context(), []Allocation{sticky("live"), sticky("young"), sticky("unknown"), sticky("fails"), sticky("gone")}, results)
	if want := []Result{Live, Young, Failed, Failed, Retained}; err == nil || !slices.Equal(results, want) || !slices.Equal(detached, []string{"fails", "gone"}) {
		t.Errorf("got %v and %v, want %v; detached: %v", err, results, want, detached)
	}
}

// A part of the addresses may lack the young one that keeps its sandbox's others (INV-9, INV-14).
func TestNothingIsDecidedOnAFailedRead(t *testing.T) {
	bubble(t, func(w *testNode) {
		w.run("alive")
		w.add("crashed", "u")
		w.sweeper.OwnPod = ""
		w.sweeper.Allocations = func(ctx context.Context) ([]Allocation, error) {
			some, _ := w.allocations(ctx)
			return some, memstore.ErrUnreachable
		}
		w.sweep(func() { after(startTimeout + 2*period) })
		w.wantHeld("afterwards", "alive", "crashed")
		if got, err := w.sweeper.InUse(w.Context()); err == nil {
			w.Errorf("without the store: in use: %v", got)
		}
		w.sweeper.OwnPod = "own"
		w.cri.hook(func() error { return status.Error(codes.Internal, "down") }, nil)
		if got, err := w.sweeper.InUse(w.Context()); err == nil {
			w.Errorf("without the runtime: in use: %v", got)
		}
	})
}

func TestNothingIsDecidedOnAFailedReread(t *testing.T) {
	bubble(t, func(w *testNode) {
		w.add("crashed", "u")
		_, _ = w.sweeper.Pass(w.Context(), time.Now())
		w.sweeper.Reread = func(context.Context) error { return memstore.ErrUnreachable }
		if _, err := w.sweeper.Pass(w.Context(), time.Now().Add(time.Hour)); !errors.Is(err, memstore.ErrUnreachable) {
			w.Errorf("got %v", err)
		}
		w.wantHeld("afterwards", "crashed")
	})
}

func TestOneDelForEachInterfaceAndSpace(t *testing.T) {
	dels := 0
	s := Sweeper{Detach: func(context.Context, Allocation) error { dels++; return nil }}
	allocations := []Allocation{held(nil), held(func(h *Allocation) { h.Addr = h.Addr.Next() }), held(func(h *Allocation) { h.Space, h.Type = "blue", block.VM })}
	results := []Result{gone, gone, gone}
	if err := s.detachGone(t.Context(), allocations, results); err != nil || dels != 2 || !slices.Equal(results, []Result{Released, Released, VM}) {
		t.Errorf("got %v after %d DELs: %v", results, dels, err)
	}
}

// Between two periodic passes the sweep follows a sandbox that starts or ends, and otherwise asks nobody.
func TestLostDelIsServedPromptly(t *testing.T) {
	bubble(t, func(w *testNode) {
		var wasListed, isDeleted atomic.Bool
		var passes, rereads atomic.Int32
		w.sweeper.Reread = func(context.Context) error { rereads.Add(1); return nil }
		w.sweeper.ListAlive = func() map[string]bool { return map[string]bool{"u": !isDeleted.Load()} }
		w.sweeper.MarkListed = func(_ context.Context, isListed func(string) bool) error {
			passes.Add(1)
			wasListed.CompareAndSwap(false, isListed("c1"))
			return errors.New("the disk is full") // which must not stop a DEL
		}
		w.sweeper.Allocations = func(ctx context.Context) ([]Allocation, error) {
			allocations, err := w.allocations(ctx)
			for i := range allocations {
				allocations[i].HasEntry, allocations[i].WasListed = true, wasListed.Load()
			}
			return allocations, err
		}
		w.add("c1", "u")
		w.sweep(func() {
			after(2 * urgentPeriod)
			w.cri.add(sandbox("c1", "u"))
			after(2 * urgentPeriod)
			before := passes.Load()
			w.sweeper.Hurry.Notify()
			if after(time.Minute); !wasListed.Load() || passes.Load() != before {
				w.Errorf("listed: %t; %d passes on a quiet node", wasListed.Load(), passes.Load()-before)
			}
			isDeleted.Store(true)
			w.sweeper.Hurry.Notify()
			after(2 * urgentPeriod)
			w.wantHeld("its sandbox still runs", "c1")
			w.cri.remove("c1")
			after(2 * urgentPeriod)
			w.wantHeld("its sandbox is gone")
		})
		if diff := cmp.Diff([]map[Result]int{{Young: 1}, {Released: 1}}, w.results); diff != "" || rereads.Load() != 1 {
			w.Errorf("%d rereads, want 1; results (-want +got):\n%s", rereads.Load(), diff)
		}
	})
}

func TestNetworkNeedsAProvenRuntime(t *testing.T) {
	if _, err := new(Sweeper).Network(t.Context()); !errors.Is(err, ErrUnproven) {
		t.Errorf("got %v", err)
	}
}
