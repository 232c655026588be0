// SPDX-License-Identifier: Apache-2.0

package serve

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/plugin"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/datastore/memstore"
)

func del(id string) agentapi.DelRequest { return agentapi.DelRequest{Attachment: attachment(id)} }

// held returns the containers with an address.
func held(t *testing.T, mem *memstore.Store) []string {
	t.Helper()
	list, err := ipam.New(mem.Store(), ipam.Options{}).HostAllocations(t.Context(), "node-a")
	if err != nil {
		t.Fatal(err)
	}
	var out []string
	for _, h := range list {
		out = append(out, h.Active.ContainerID)
	}
	slices.Sort(out)
	return out
}

// Without an agent, too, a DEL always completes (INV-10, cases R12 and R13). If the store does not
// accept the DEL, it is queued. It runs before the next ADD of the same sandbox, or after the next
// DEL of another sandbox.
func TestDirectQueuesDel(t *testing.T) { synctest.Test(t, testDirectQueuesDel) }

func testDirectQueuesDel(t *testing.T) {
	s, mem, faults := service(t)
	for _, id := range []string{"c1", "c2", "c3"} {
		add(t, s, id)
	}
	away := true
	faults.Hook(func(context.Context, memstore.Op) error {
		if away {
			return memstore.ErrUnreachable
		}
		return nil
	})
	for _, id := range []string{"c1", "c2"} {
		if err := s.Del(t.Context(), del(id)); err != nil {
			t.Fatalf("DEL of %s without the store: %v", id, err)
		}
	}
	again := agentapi.AddRequest{Attachment: attachment("c1"), Num4: 1}
	if _, err := s.Add(t.Context(), again); err == nil || !strings.Contains(err.Error(), "an earlier DEL") {
		t.Errorf("ADD before its queued DEL: %v", err)
	}
	away = false
	if _, err := s.Add(t.Context(), again); err != nil {
		t.Fatal(err)
	}
	if got := held(t, mem); !slices.Equal(got, []string{"c1", "c2", "c3"}) {
		t.Errorf("held by %v", got)
	}
	if err := s.Del(t.Context(), del("c3")); err != nil {
		t.Fatal(err)
	}
	if got := held(t, mem); !slices.Equal(got, []string{"c1"}) {
		t.Errorf("held by %v after another DEL, want c1 alone", got)
	}
}

// If the pool is full, an ADD completes the queued DELs and gets a released address. The same holds
// for a static address (INV-3). The ADD does not need another DEL before it.
func TestAddCompletesQueuedDels(t *testing.T) {
	s, mem, faults := service(t)
	last := ""
	for i := 0; ; i++ {
		id := fmt.Sprint("c", i)
		if _, err := s.Add(t.Context(), agentapi.AddRequest{Attachment: attachment(id), Num4: 1}); err != nil {
			break // the pool is full
		}
		last = id
	}
	before := held(t, mem)
	for _, named := range []bool{false, true} {
		r := agentapi.AddRequest{Attachment: attachment(fmt.Sprint("new-", named)), Num4: 1}
		if named {
			reply, err := s.Add(t.Context(), agentapi.AddRequest{Attachment: attachment(last), Num4: 1})
			if err != nil {
				t.Fatal(err)
			}
			r.Num4, r.Addrs = 0, []netip.Addr{reply.Addresses[0].Addr}
		}
		faults.Hook(func(context.Context, memstore.Op) error { return memstore.ErrUnreachable })
		if err := s.Del(t.Context(), del(last)); err != nil {
			t.Fatal(err)
		}
		faults.Hook(nil)
		if _, err := s.Add(t.Context(), r); err != nil {
			t.Errorf("static address: %t: %v", named, err)
		}
		last = r.ContainerID
	}
	if got := held(t, mem); len(got) != len(before) || !slices.Contains(got, last) {
		t.Errorf("held by %v, want as many as %v, with %s", got, before, last)
	}
}

// If the store does not answer, many DELs at once do not wait for it one after another (INV-10): only
// the first DEL waits. A DEL that arrives later tries the store again.
func TestDirectDelsOfASilentStore(t *testing.T) { synctest.Test(t, testDirectDelsOfASilentStore) }

func testDirectDelsOfASilentStore(t *testing.T) {
	s, mem, faults := service(t)
	came := time.Now().Add(-time.Second)
	byTheBubblesClock := func() { // the kernel gives files the time of the real clock
		t.Helper()
		queued, err := filepath.Glob(filepath.Join(QueueDir(filepath.Dir(s.lock.Path)), "*.json"))
		if err != nil || len(queued) == 0 {
			t.Fatalf("queued: %v, %v", queued, err)
		}
		for _, file := range queued {
			if err := os.Chtimes(file, time.Now(), time.Now()); err != nil {
				t.Fatal(err)
			}
		}
	}
	for _, id := range []string{"c1", "c2", "c3"} {
		add(t, s, id)
	}
	silent, calls := true, 0
	faults.Hook(func(ctx context.Context, _ memstore.Op) error {
		if calls++; silent {
			<-ctx.Done()
			return context.Cause(ctx)
		}
		return nil
	})
	if _, err := s.DelOrQueue(t.Context(), del("c1"), came); err != nil || calls == 0 {
		t.Errorf("the first, after %d calls: %v", calls, err)
	}
	byTheBubblesClock()
	calls = 0
	if _, err := s.DelOrQueue(t.Context(), del("c2"), came); err != nil || calls != 0 {
		t.Errorf("one that came with it, after %d calls: %v", calls, err)
	}
	silent = false
	if _, err := s.DelOrQueue(t.Context(), del("c3"), time.Now().Add(time.Second)); err != nil {
		t.Error(err)
	}
	if got := held(t, mem); len(got) != 0 {
		t.Errorf("held by %v after a DEL that the store took", got)
	}
}

// beforeAnswer makes n call do after an ADD has taken its address, and before Attach returns.
func (n *testNode) beforeAnswer(do func()) {
	n.Permits = func(context.Context, ipam.Assignment) error { do(); return nil }
}

// INV-3: the runtime gives up after the ADD has taken its address. The ADD releases the address
// before the host lock. Otherwise the runtime's DEL could run in between, while the address is
// still in use.
func TestAddWithoutReader(t *testing.T) {
	s, mem, _ := service(t)
	reader, out, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	in := filepath.Join(t.TempDir(), "stdin")
	if err := os.WriteFile(in, []byte(`{"cniVersion":"1.0.0","name":"net","type":"macvlan","ipam":{"type":"allod"}}`), 0o600); err != nil {
		t.Fatal(err)
	}
	stdin, err := os.Open(in)
	if err != nil {
		t.Fatal(err)
	}
	defer stdin.Close()
	for key, value := range map[string]string{
		"CNI_COMMAND": "ADD", "CNI_CONTAINERID": "c1", "CNI_NETNS": "/run/none", "CNI_IFNAME": "eth0", "CNI_PATH": "/none", "CNI_ARGS": "",
	} {
		t.Setenv(key, value)
	}
	wasIn, wasOut := os.Stdin, os.Stdout
	os.Stdin, os.Stdout = stdin, out
	defer func() { os.Stdin, os.Stdout = wasIn, wasOut }()

	taken := false
	s.beforeAnswer(func() { taken = len(held(t, mem)) == 1; reader.Close() })
	code := plugin.Plugin{Backend: func(context.Context, plugin.Conf) (agentapi.Backend, error) { return s, nil }}.Main(t.Context())
	if got := held(t, mem); code == 0 || !taken || len(got) != 0 {
		t.Errorf("exit code %d, an address was taken: %t, and it is held by %v", code, taken, got)
	}
}

func (n *testNode) isLocked(t *testing.T) bool {
	f, err := os.Open(n.lock.Path)
	must(t, err)
	defer f.Close()
	return syscall.Flock(int(f.Fd()), syscall.LOCK_SH|syscall.LOCK_NB) != nil
}

// Without the exclusive lock, a request would write beside the agent, whose cache would not notice (INV-1).
func TestRequestsHoldTheHostLock(t *testing.T) {
	for name, do := range map[string]func(*testNode) error{
		"ADD": func(s *testNode) error {
			_, err := s.Add(t.Context(), agentapi.AddRequest{Attachment: attachment("c2"), Num4: 1})
			return err
		},
		"DEL": func(s *testNode) error { return s.Del(t.Context(), del("c1")) },
		"GC": func(s *testNode) error {
			return s.GC(t.Context(), agentapi.GCRequest{Network: "net", Valid: []agentapi.Attachment{}})
		},
		"a queued DEL": func(s *testNode) error {
			must(t, s.queue.Put(del("c1"), nil))
			return s.queue.Complete(t.Context(), attachment("c1"), s.Release)
		},
	} {
		s, _, faults := service(t)
		add(t, s, "c1")
		before := faults.Writes()
		must(t, os.WriteFile(s.lock.Path, []byte("foreign"), 0o600))
		err := do(s)
		if isQueued, _ := s.queue.Has(attachment("c1")); (err == nil && !isQueued) || faults.Writes() > before {
			t.Errorf("%s without a usable lock: %v after %d writes", name, err, faults.Writes()-before)
		}
		must(t, os.WriteFile(s.lock.Path, nil, 0o600))
		faults.Hook(func(_ context.Context, o memstore.Op) error {
			if !s.isLocked(t) {
				t.Errorf("%s: %s without the lock", name, o)
			}
			return nil
		})
		if err := do(s); err != nil || faults.Writes() == before || s.isLocked(t) {
			t.Errorf("%s: %v after %d writes; still locked: %t", name, err, faults.Writes()-before, s.isLocked(t))
		}
	}
}

// The step before a DEL finds the recovered addresses, so a DEL that skipped it would be lost (INV-3).
func TestDelIsQueuedIfItsFirstStepFails(t *testing.T) {
	s, mem, _ := service(t)
	add(t, s, "c1")
	s.ledger.err = memstore.ErrUnreachable
	must(t, s.Del(t.Context(), del("c1")))
	if isQueued, _ := s.queue.Has(attachment("c1")); !isQueued || len(held(t, mem)) != 1 {
		t.Errorf("queued: %t, and held by %v", isQueued, held(t, mem))
	}
}

// The runtime may have sent its DEL already, so nothing else would release the address (INV-3).
func TestCancelledAddKeepsNoAddress(t *testing.T) {
	s, mem, _ := service(t)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	s.beforeAnswer(cancel)
	if _, err := s.Add(ctx, agentapi.AddRequest{Attachment: attachment("c1"), Num4: 1}); err == nil || len(held(t, mem)) > 0 {
		t.Errorf("%v, and held by %v", err, held(t, mem))
	}
}

// The queued DEL shows that the ADD of the earlier sandbox may have failed on another machine's address (INV-1).
func TestDirectModeProbesTheAddressOfAQueuedDel(t *testing.T) {
	s, _ := probingService(t, "10.0.0.0/29", 29, ipam.Options{})
	for _, sandbox := range []string{"failed", "next"} {
		reply, err := s.Add(t.Context(), agentapi.AddRequest{
			Attachment: attachment(sandbox), Pod: agentapi.Pod{Namespace: "shop", Name: "web", UID: "u1"}, Num4: 1, Probe: &agentapi.ProbeReport{},
		})
		if err != nil || len(reply.Probe.New) != 1 {
			t.Errorf("%s: %+v, %v", sandbox, reply.Probe, err)
		}
		must(t, s.queue.Put(del(sandbox), nil))
	}
}

// The runtime's DEL has the present name of the network (INV-3). A queued DEL with another name may be that of an
// earlier interface of the sandbox (INV-2).
func TestOnlyAQueuedDelMatchesTheNetwork(t *testing.T) {
	s, mem, _ := service(t)
	add(t, s, "c1")
	add(t, s, "c2")
	queued, straight := del("c1"), del("c2")
	queued.Network, queued.IsFromRuntime, straight.Network = "earlier", true, "renamed"
	if err := errors.Join(QueueFailedDel(s.queue, queued, memstore.ErrUnreachable), s.Del(t.Context(), straight)); err != nil {
		t.Fatal(err)
	}
	isQueued, err := s.queue.Has(queued.Attachment)
	if got := held(t, mem); !slices.Equal(got, []string{"c1"}) || isQueued || err != nil {
		t.Errorf("the store has %v; still queued: %t, %v", got, isQueued, err)
	}
}

// A DEL is queued under the name of its ADD (INV-3).
func TestDelIsQueuedUnderTheNameOfItsAdd(t *testing.T) {
	s, _, _ := service(t)
	s.ledger.network, s.ledger.err = "net", errors.New("the disk is read-only")
	r := del("c1")
	r.Network = "renamed"
	errDel := s.Del(t.Context(), r)
	if isQueued, err := s.queue.Has(attachment("c1")); !isQueued || errors.Join(errDel, err) != nil {
		t.Errorf("queued: %t, %v, %v", isQueued, errDel, err)
	}
}
