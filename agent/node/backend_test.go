// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/allod/allod/agent/kube/apiclient"
	"github.com/allod/allod/agent/monitoring"
	"github.com/allod/allod/agent/node/ledger"
	"github.com/allod/allod/agent/node/podattach"
	"github.com/allod/allod/agent/node/podrequest"
	"github.com/allod/allod/agent/node/recovery"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/delqueue"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/internal/storecache"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

// newBackend returns the agent's backend for s, with the files of a node in dir. It is ready for
// ADDs.
func newBackend(s *plainNode, dir string, changed func()) *backend {
	log := slog.New(slog.DiscardHandler)
	if s.WithTimeout == nil {
		s.WithTimeout = context.WithTimeout
	}
	only := &space{node: s.Node.Name, log: log}
	out := &backend{
		defaultSpace: only, spaces: &spaces{opened: []*space{only}}, account: refusedAccount{},
		lock: serve.HostLock{Path: filepath.Join(dir, "host.lock")}, invalidateCache: changed,
		metrics: monitoring.NewMetrics(prometheus.NewRegistry(), "test"), log: log,
	}
	out.ledger = ledger.New(out.lock.Path, filepath.Dir(out.lock.Path), "first", log)
	unused := memstore.New(memstore.Options{}).Store() // this recovery never runs
	out.nodeRecovery = new(lossyNode).newRecovery(out, unused)
	only.recovery = out.nodeRecovery.OpenSpace(unused, recovery.Options{Log: log})
	only.recovery.Recorder.NewGuard = func(recovery.Applicant) *ipam.Guard { return nil }
	only.recovery.Ready.OpenUnless(nil)
	only.recovery.Compared.OpenUnless(nil)
	pods := podrequest.Reader{Node: only.node, Objects: plainFacts{}, Log: log}
	only.pods = &clusterPods{attacher: podattach.Attacher{Pods: pods, IPAM: s.IPAM}, recorder: only.recovery.Recorder}
	only.served = &serve.Space{Self: s.Node, IPAM: s.IPAM, Pods: only.pods, Ledger: only.recovery.Recorder, ReadLabels: pods.NodeLabels}
	out.server = &serve.Server{
		Node: only.node, Locks: agentLocks{out}, Ledger: agentLedger{out.ledger, &out.dels}, Spaces: oneSpace{only.served},
		Queue: delqueue.New(serve.QueueDir(dir), only.node, log), Timeout: addTimeout, WithTimeout: s.WithTimeout,
		Lacks: func(context.Context) error { return nil },
	}
	return out
}

// A runtime repeats an ADD and gives up waiting. The address from the first ADD stays (INV-2, case
// R5).
func TestAbandonedAddKeepsWhatWasThere(t *testing.T) {
	synctest.Test(t, testAbandonedAddKeepsWhatWasThere)
}

func testAbandonedAddKeepsWhatWasThere(t *testing.T) {
	s, mem, _ := service(t)
	add(t, s, "c1")
	b := newBackend(s, t.TempDir(), func() {})
	for _, id := range []string{"c1", "c2"} {
		ctx, hangUp := context.WithCancel(t.Context())
		whileAdding(b, hangUp)
		_, err := b.Add(ctx, agentapi.AddRequest{Attachment: attachment(id), Pod: podOf(id), Num4: 1})
		if !errors.Is(err, context.Canceled) {
			t.Errorf("%s: %v, though nobody hears the answer", id, err)
		}
		if got := held(t, mem); !slices.Equal(got, []string{"c1"}) {
			t.Errorf("after the ADD of %s: held by %v, want c1", id, got)
		}
	}
}

// After a restart of its node a runtime lists no attachment in use. An empty list does not mean
// that the attachments are unknown (INV-2): every address is released.
func TestGCWithoutAnyValid(t *testing.T) { synctest.Test(t, testGCWithoutAnyValid) }

func testGCWithoutAnyValid(t *testing.T) {
	s, mem, _ := service(t)
	add(t, s, "c1")
	b := newBackend(s, t.TempDir(), func() {})
	if err := b.GC(t.Context(), agentapi.GCRequest{Network: attachment("c1").Network, Valid: []agentapi.Attachment{}}); err != nil {
		t.Error(err)
	}
	if got := held(t, mem); len(got) != 0 {
		t.Errorf("held by %v, want nobody", got)
	}
}

// whileAdding makes b call do when an ADD has its address and is not answered yet.
func whileAdding(b *backend, do func()) {
	b.defaultSpace.served.Permits = func(context.Context, ipam.Assignment) error { do(); return nil }
}

// Both callers of two ADDs for one attachment leave. No address stays (INV-3).
func TestBothCallersGone(t *testing.T) { synctest.Test(t, testBothCallersGone) }

func testBothCallersGone(t *testing.T) {
	s, mem, _ := service(t)
	b := newBackend(s, t.TempDir(), func() {})
	first, endFirst := context.WithCancel(t.Context())
	second, endSecond := context.WithCancel(t.Context())
	done := make(chan error, 1)
	r := agentapi.AddRequest{Attachment: attachment("c1"), Pod: podOf("c1"), Num4: 1}
	whileAdding(b, sync.OnceFunc(func() {
		go func() { _, err := b.Add(second, r); done <- err }()
		endFirst()
		endSecond()
	}))
	_, err := b.Add(first, r)
	if errs := []error{err, <-done}; errs[0] == nil || errs[1] == nil {
		t.Errorf("%v, though nobody hears the answers", errs)
	}
	if got := held(t, mem); len(got) != 0 {
		t.Errorf("held by %v", got)
	}
}

// Case D11: the store turns out to be restored while an ADD is served. The ADD's address may be in
// use here, so the ADD fails.
func TestAddOnAStoreThatForgot(t *testing.T) { synctest.Test(t, testAddOnAStoreThatForgot) }

func testAddOnAStoreThatForgot(t *testing.T) {
	s, mem, _ := service(t)
	b := newBackend(s, t.TempDir(), func() {})
	whileAdding(b, b.defaultSpace.recovery.Ready.Shut)
	if _, err := b.Add(t.Context(), agentapi.AddRequest{Attachment: attachment("c1"), Pod: podOf("c1"), Num4: 1}); !errors.Is(err, recovery.ErrRestored) {
		t.Errorf("%v, want recovery.ErrRestored", err)
	}
	if got := held(t, mem); len(got) != 0 {
		t.Errorf("held by %v", got)
	}
}

// A sandbox that had a DEL uses no address. A pod with a new sandbox does.
func TestEnded(t *testing.T) {
	var e servedDels
	now := time.Now()
	del := agentapi.DelRequest{Attachment: attachment("c1"), Pod: agentapi.Pod{UID: "u1"}}
	e.add(del, now.Add(-time.Hour), true)
	e.add(agentapi.DelRequest{Attachment: attachment("c2")}, now, true)
	sandbox, pod := podOwner(del.Attachment, del.Pod), block.Owner{PodUID: "u1"}
	if e.hadDel(sandbox) || e.hadDel(pod) {
		t.Error("remembered for more than an hour")
	}
	if e.add(del, now, true); e.hadDel(pod) {
		t.Error("a repeated DEL counts for the pod's next sandbox")
	}
	del.Netns = "/run/netns/c1"
	e.add(del, now, true)
	if !e.hadDel(sandbox) || !e.hadDel(pod) || e.hadDel(block.Owner{}) || e.hadDel(podOwner(attachment("c3"), del.Pod)) {
		t.Error("it does not know the sandbox and the pod of a DEL, or takes others for them")
	}
	other := podOwner(attachment("c2"), agentapi.Pod{})
	if e.forget(attachment("c3"), "u1"); e.hadDel(sandbox) || e.hadDel(pod) || !e.hadDel(other) {
		t.Error("a pod that has a sandbox again is taken for ended, or another's DEL is forgotten")
	}
	if e.forget(attachment("c2"), ""); e.hadDel(other) { // the runtime passes no UID (INV-1)
		t.Error("a sandbox that has addresses again is taken for ended")
	}
}

// The DEL of one interface says nothing about the sandbox's other interfaces (INV-1, INV-3).
func TestDelCountsOnlyForItsOwnRequest(t *testing.T) {
	var e servedDels
	second := with(attachment("c1"), func(a *agentapi.Attachment) { a.IfName = "net1" })
	e.add(del("c1"), time.Now(), true)
	e.forget(second, "")
	withPod := agentapi.DelRequest{Attachment: attachment("c1"), Pod: agentapi.Pod{UID: "u1"}}
	if !e.isComplete(del("c1")) || e.isComplete(agentapi.DelRequest{Attachment: second}) || e.isComplete(withPod) || e.hadDel(podOwner(second, agentapi.Pod{})) {
		t.Error("the DEL is forgotten, or is taken for another")
	}
	if e.add(del("c1"), time.Now(), false); e.isComplete(del("c1")) {
		t.Error("the earlier of two DELs counts")
	}
}

// The agent may not know the node's addresses yet, so the ADD must not even write (INV-14).
func TestAddWaitsForTheFirstComparison(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _, faults := service(t)
		b := newBackend(s, t.TempDir(), func() {})
		b.defaultSpace.recovery.Ready.Shut()
		if _, err := b.Add(t.Context(), addOf("c1", "u1")); err == nil || faults.Writes() > 0 {
			t.Errorf("got %v after %d writes", err, faults.Writes())
		}
	})
}

func TestAddWaitsForItsPoolToBecomeActive(t *testing.T) {
	for activeAfter, succeeds := range map[time.Duration]bool{3 * time.Second: true, time.Minute: false} {
		synctest.Test(t, func(t *testing.T) {
			store := memstore.New(memstore.Options{ActivateLater: true}).Store()
			spec := pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/24")}.WithDefaults()
			if _, err := store.Pools.Create(t.Context(), "v4", pool.Pool{Name: "v4", Spec: spec}); err != nil {
				t.Fatal(err)
			}
			collector := time.AfterFunc(activeAfter, func() {
				if _, err := ipam.New(store, ipam.Options{}).ReconcilePools(t.Context()); err != nil {
					t.Error(err)
				}
			})
			defer collector.Stop()
			b := newBackend(&plainNode{IPAM: ipam.New(store, ipam.Options{}), Node: pool.Node{Name: "node-a"}}, t.TempDir(), func() {})
			if _, err := b.Add(t.Context(), addOf("c1", "u1")); (err == nil) != succeeds {
				t.Errorf("the pool is active after %v, and the ADD has ended with %v", activeAfter, err)
			}
		})
	}
}

// counting counts the DELs that reach the library.
type counting struct {
	serve.Spaces
	dels int
}

func (c *counting) ListUsed(ctx context.Context, r *agentapi.DelRequest) ([]string, error) {
	c.dels++
	return c.Spaces.ListUsed(ctx, r)
}

// Kubelet and containerd send the DEL of a sandbox three times. Only the first one calls the store.
// A later one calls it if something may have been written for the sandbox since.
func TestDelAgain(t *testing.T) { synctest.Test(t, testDelAgain) }

func testDelAgain(t *testing.T) {
	s, mem, _ := service(t)
	b := newBackend(s, t.TempDir(), func() {})
	lib := &counting{Spaces: b.server.Spaces}
	b.server.Spaces = lib
	pod := agentapi.Pod{Namespace: "shop", Name: "web", UID: "u1"}
	add := func(id string) {
		if _, err := b.Add(t.Context(), agentapi.AddRequest{Attachment: attachment(id), Pod: pod, Num4: 1}); err != nil {
			t.Error(err)
		}
	}
	for _, tt := range []struct {
		name  string
		since func()
		want  int // DELs that reach the store
	}{
		{"the first", func() { add("c1") }, 1},
		{"again", func() {}, 0},
		{"after an ADD that failed", func() {
			if _, err := b.Add(t.Context(), agentapi.AddRequest{Attachment: attachment("c1"), Pod: podOf("c1"), Num4: 1000}); err == nil {
				t.Error("an ADD of 1000 addresses has succeeded")
			}
		}, 1},
		{"after an ADD", func() { add("c1") }, 1},
		{"after direct mode has worked", func() {
			release, err := b.lock.Exclusive(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			defer release()
			if _, err := s.Add(t.Context(), agentapi.AddRequest{Attachment: attachment("c1"), Pod: pod, Num4: 1}); err != nil {
				t.Error(err)
			}
		}, 1},
	} {
		tt.since()
		lib.dels = 0
		if err := b.Del(t.Context(), agentapi.DelRequest{Attachment: attachment("c1"), Pod: pod}); err != nil || lib.dels != tt.want {
			t.Errorf("%s: the store hears of %d, want %d: %v", tt.name, lib.dels, tt.want, err)
		}
		if got := held(t, mem); len(got) != 0 {
			t.Errorf("%s: held by %v", tt.name, got)
		}
	}
}

// INV-3 and INV-7: an ADD failed because the store was away, and its last write lands after the
// sandbox's DEL. The next DEL releases the address.
func TestDelAheadOfALostWrite(t *testing.T) { synctest.Test(t, testDelAheadOfALostWrite) }

func testDelAheadOfALostWrite(t *testing.T) {
	for lost := 1; lost <= 3; lost++ { // the number of the lost write: affinity, block, affinity
		s, mem, _ := service(t)
		store, faults := mem.Client("agent")
		memory := storecache.New(store, "node-a", storecache.Options{})
		s.IPAM = ipam.New(memory.Store(), ipam.Options{CleanupTimeout: time.Millisecond, Warm: &ipam.Warm{Known: memory.Known}})
		b := newBackend(s, t.TempDir(), func() {})
		away := false
		faults.Plan(lost, memstore.LateRequest)
		faults.Hook(func(_ context.Context, o memstore.Op) error {
			if away {
				return memstore.ErrUnreachable
			}
			away = o.Write == lost
			return nil
		})
		if _, err := b.Add(t.Context(), agentapi.AddRequest{Attachment: attachment("c1"), Pod: podOf("c1"), Num4: 1}); err == nil {
			t.Errorf("write %d: an ADD without a store has succeeded", lost)
		}
		faults.Hook(nil)
		for range 2 {
			if err := b.Del(t.Context(), del("c1")); err != nil {
				t.Errorf("write %d: %v", lost, err)
			}
			faults.Deliver()
		}
		if got := held(t, mem); len(got) != 0 {
			t.Errorf("write %d: held by %v", lost, got)
		}
	}
}

// Case S1: a pod's new sandbox takes over the address of the old one, and the old one has its DEL
// meanwhile. Then the new sandbox's ADD fails, and the address belongs to the old sandbox again.
// The next DEL of the old sandbox releases it (INV-3).
func TestDelBesideTakeover(t *testing.T) { synctest.Test(t, testDelBesideTakeover) }

func testDelBesideTakeover(t *testing.T) {
	s, mem, _ := service(t)
	six := pool.Spec{CIDR: netip.MustParsePrefix("fd00::/120")}
	if _, err := mem.Store().Pools.Create(t.Context(), "v6", pool.Pool{Name: "v6", Spec: six.WithDefaults()}); err != nil {
		t.Fatal(err)
	}
	b := newBackend(s, t.TempDir(), func() {})
	old, next := attachment("c1"), attachment("c2")
	pod := agentapi.Pod{Namespace: "shop", Name: "web", UID: "u1"}
	if _, err := b.Add(t.Context(), agentapi.AddRequest{Attachment: old, Pod: pod, Num4: 1, Num6: 1}); err != nil {
		t.Fatal(err)
	}
	end := func() {
		if err := b.Del(t.Context(), agentapi.DelRequest{Attachment: old, Pod: pod}); err != nil {
			t.Error(err)
		}
	}
	ctx, hangUp := context.WithCancel(t.Context())
	whileAdding(b, func() { end(); hangUp() }) // this DEL releases the IPv6 address
	if _, err := b.Add(ctx, agentapi.AddRequest{Attachment: next, Pod: pod, Num4: 1}); err == nil {
		t.Error("an ADD that nobody waits for has succeeded")
	}
	if end(); len(held(t, mem)) != 0 {
		t.Errorf("held by %v", held(t, mem))
	}
}

// Case D11: while this node's addresses are compared with the store, a CHECK does not report a
// missing address. STATUS does not wait for the comparison.
func TestCheckWhileTheStoreIsCompared(t *testing.T) {
	s, _, _ := service(t)
	b := newBackend(s, t.TempDir(), func() {})
	r := agentapi.CheckRequest{Attachment: attachment("c1"), Addrs: []netip.Addr{netip.MustParseAddr("10.0.0.1")}}
	for _, want := range []uint{agentapi.CodeMismatch, agentapi.CodeTryAgain} {
		if e := agentapi.AsError(b.Check(t.Context(), r)); e == nil || e.Code != want {
			t.Errorf("%v, want code %d", e, want)
		}
		b.defaultSpace.recovery.Compared.Shut()
	}
	if err := b.Status(t.Context()); err != nil {
		t.Error(err)
	}
}

// Cases E4 and R13: a store accepts calls and never answers. An ADD fails within ten seconds with
// the advice to try again. A DEL is queued.
func TestSilentStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, mem, _ := service(t)
		store, faults := mem.Client("agent")
		s.IPAM, s.Timeout = ipam.New(store, ipam.Options{CleanupTimeout: cleanupTimeout}), addTimeout
		s.WithTimeout = apiclient.NewPace().WithTimeout
		b := newBackend(s, t.TempDir(), func() {})
		for silentFrom := range 8 { // number of calls that are answered
			one := attachment(fmt.Sprint(silentFrom))
			calls := 0
			faults.Hook(func(ctx context.Context, _ memstore.Op) error {
				if calls++; calls <= silentFrom {
					return nil
				}
				<-ctx.Done()
				return context.Cause(ctx)
			})
			began := time.Now()
			_, err := b.Add(t.Context(), agentapi.AddRequest{Attachment: one, Pod: podOf("c1"), Num4: 1})
			if e := agentapi.AsError(err); e == nil || e.Code != agentapi.CodeTryAgain || time.Since(began) >= 10*time.Second {
				t.Errorf("silent from call %d: ADD after %v: %v", silentFrom, time.Since(began), err)
			}
			began = time.Now()
			err = b.Del(t.Context(), agentapi.DelRequest{Attachment: one})
			if err != nil || time.Since(began) >= 10*time.Second {
				t.Errorf("silent from call %d: DEL after %v: %v", silentFrom, time.Since(began), err)
			}
		}
	})
}
