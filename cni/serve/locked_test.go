// SPDX-License-Identifier: Apache-2.0

package serve

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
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
	"github.com/allod/allod/cni/delqueue"
	"github.com/allod/allod/cni/plugin"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/datastore/memstore"
)

// onHost returns direct mode with the service s, and with the files of a host in a new directory.
func onHost(t *testing.T, s *Service) *Locked {
	t.Helper()
	dir := t.TempDir()
	return &Locked{
		Lock: HostLock{Path: filepath.Join(dir, "host.lock")}, Service: *s,
		Queue: delqueue.New(QueueDir(dir), s.Node.Name, slog.New(slog.DiscardHandler)),
	}
}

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
	d := onHost(t, s)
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
		if err := d.Del(t.Context(), del(id)); err != nil {
			t.Fatalf("DEL of %s without the store: %v", id, err)
		}
	}
	again := agentapi.AddRequest{Attachment: attachment("c1"), Num4: 1}
	if _, err := d.Add(t.Context(), again); err == nil || !strings.Contains(err.Error(), "an earlier DEL") {
		t.Errorf("ADD before its queued DEL: %v", err)
	}
	away = false
	if _, err := d.Add(t.Context(), again); err != nil {
		t.Fatal(err)
	}
	if got := held(t, mem); !slices.Equal(got, []string{"c1", "c2", "c3"}) {
		t.Errorf("held by %v", got)
	}
	if err := d.Del(t.Context(), del("c3")); err != nil {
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
	d := onHost(t, s)
	last := ""
	for i := 0; ; i++ {
		id := fmt.Sprint("c", i)
		if _, err := d.Add(t.Context(), agentapi.AddRequest{Attachment: attachment(id), Num4: 1}); err != nil {
			break // the pool is full
		}
		last = id
	}
	before := held(t, mem)
	for _, named := range []bool{false, true} {
		r := agentapi.AddRequest{Attachment: attachment(fmt.Sprint("new-", named)), Num4: 1}
		if named {
			reply, err := d.Add(t.Context(), agentapi.AddRequest{Attachment: attachment(last), Num4: 1})
			if err != nil {
				t.Fatal(err)
			}
			r.Num4, r.Addrs = 0, []netip.Addr{reply.Addresses[0].Addr}
		}
		faults.Hook(func(context.Context, memstore.Op) error { return memstore.ErrUnreachable })
		if err := d.Del(t.Context(), del(last)); err != nil {
			t.Fatal(err)
		}
		faults.Hook(nil)
		if _, err := d.Add(t.Context(), r); err != nil {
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
	d := onHost(t, s)
	came := time.Now().Add(-time.Second)
	byTheBubblesClock := func() { // the kernel gives files the time of the real clock
		t.Helper()
		queued, err := filepath.Glob(filepath.Join(QueueDir(filepath.Dir(d.Lock.Path)), "*.json"))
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
	if err := d.delOrQueue(t.Context(), del("c1"), came); err != nil || calls == 0 {
		t.Errorf("the first, after %d calls: %v", calls, err)
	}
	byTheBubblesClock()
	calls = 0
	if err := d.delOrQueue(t.Context(), del("c2"), came); err != nil || calls != 0 {
		t.Errorf("one that came with it, after %d calls: %v", calls, err)
	}
	silent = false
	if err := d.delOrQueue(t.Context(), del("c3"), time.Now().Add(time.Second)); err != nil {
		t.Error(err)
	}
	if got := held(t, mem); len(got) != 0 {
		t.Errorf("held by %v after a DEL that the store took", got)
	}
}

// leaving calls do after an ADD has taken its address, and before Attach returns.
type leaving struct {
	Library
	do func()
}

func (l leaving) Attach(ctx context.Context, r ipam.AttachRequest) (ipam.Assigned, error) {
	abandoned := r.Abandoned
	r.Abandoned = func() error { l.do(); return abandoned() }
	return l.Library.Attach(ctx, r)
}

// INV-3: the runtime gives up after the ADD has taken its address. The ADD releases the address
// before the host lock. Otherwise the runtime's DEL could run in between, while the address is
// still in use.
func TestAddWithoutReader(t *testing.T) {
	s, mem, _ := service(t)
	d := onHost(t, s)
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
	d.IPAM = leaving{d.IPAM, func() { taken = len(held(t, mem)) == 1; reader.Close() }}
	code := plugin.Plugin{Backend: func(context.Context, plugin.Conf) (agentapi.Backend, error) { return d, nil }}.Main(t.Context())
	if got := held(t, mem); code == 0 || !taken || len(got) != 0 {
		t.Errorf("exit code %d, an address was taken: %t, and it is held by %v", code, taken, got)
	}
}

// Without the exclusive lock, a request would write beside the agent, whose cache would not notice (INV-1).
func TestRequestsHoldTheHostLock(t *testing.T) {
	for name, do := range map[string]func(*Locked) error{
		"ADD": func(d *Locked) error {
			_, err := d.Add(t.Context(), agentapi.AddRequest{Attachment: attachment("c2"), Num4: 1})
			return err
		},
		"DEL": func(d *Locked) error { return d.Del(t.Context(), del("c1")) },
		"GC": func(d *Locked) error {
			return d.GC(t.Context(), agentapi.GCRequest{Network: "net", Valid: []agentapi.Attachment{}})
		},
		"a queued DEL": func(d *Locked) error {
			must(t, d.Queue.Put(del("c1"), nil))
			return CompleteQueuedDel(t.Context(), d.Queue, attachment("c1"), d.delUnderLock)
		},
	} {
		s, _, faults := service(t)
		add(t, s, "c1")
		d, before := onHost(t, s), faults.Writes()
		isShut := func() bool {
			f, err := os.Open(d.Lock.Path)
			must(t, err)
			defer f.Close()
			return syscall.Flock(int(f.Fd()), syscall.LOCK_SH|syscall.LOCK_NB) != nil
		}
		must(t, os.WriteFile(d.Lock.Path, []byte("foreign"), 0o600))
		err := do(d)
		if isQueued, _ := d.Queue.Has(attachment("c1")); (err == nil && !isQueued) || faults.Writes() > before {
			t.Errorf("%s without a usable lock: %v after %d writes", name, err, faults.Writes()-before)
		}
		must(t, os.WriteFile(d.Lock.Path, nil, 0o600))
		faults.Hook(func(_ context.Context, o memstore.Op) error {
			if !isShut() {
				t.Errorf("%s: %s without the lock", name, o)
			}
			return nil
		})
		if err := do(d); err != nil || faults.Writes() == before || isShut() {
			t.Errorf("%s: %v after %d writes; still locked: %t", name, err, faults.Writes()-before, isShut())
		}
	}
}

// The step before a DEL finds the recovered addresses, so a DEL that skipped it would be lost (INV-3).
func TestDelIsQueuedIfItsFirstStepFails(t *testing.T) {
	s, mem, _ := service(t)
	add(t, s, "c1")
	d := onHost(t, s)
	d.BeforeDel = func(context.Context, agentapi.DelRequest) error { return memstore.ErrUnreachable }
	must(t, d.Del(t.Context(), del("c1")))
	if isQueued, _ := d.Queue.Has(attachment("c1")); !isQueued || len(held(t, mem)) != 1 {
		t.Errorf("queued: %t, and held by %v", isQueued, held(t, mem))
	}
}

// The runtime may have sent its DEL already, so nothing else would release the address (INV-3).
func TestCancelledAddKeepsNoAddress(t *testing.T) {
	s, mem, _ := service(t)
	d := onHost(t, s)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	d.IPAM = leaving{d.IPAM, cancel}
	if _, err := d.Add(ctx, agentapi.AddRequest{Attachment: attachment("c1"), Num4: 1}); err == nil || len(held(t, mem)) > 0 {
		t.Errorf("%v, and held by %v", err, held(t, mem))
	}
}

// The queued DEL shows that the ADD of the earlier sandbox may have failed on another machine's address (INV-1).
func TestDirectModeProbesTheAddressOfAQueuedDel(t *testing.T) {
	s, _ := probingService(t, "10.0.0.0/29", 29, ipam.Options{})
	d := onHost(t, s)
	for _, sandbox := range []string{"failed", "next"} {
		reply, err := d.Add(t.Context(), agentapi.AddRequest{
			Attachment: attachment(sandbox), Pod: agentapi.Pod{Namespace: "shop", Name: "web", UID: "u1"}, Num4: 1, Probe: &agentapi.ProbeReport{},
		})
		if err != nil || len(reply.Probe.New) != 1 {
			t.Errorf("%s: %+v, %v", sandbox, reply.Probe, err)
		}
		must(t, d.Queue.Put(del(sandbox), nil))
	}
}

// The runtime's DEL has the present name of the network (INV-3). A queued DEL with another name may be that of an
// earlier interface of the sandbox (INV-2).
func TestOnlyAQueuedDelMatchesTheNetwork(t *testing.T) {
	s, mem, _ := service(t)
	d := onHost(t, s)
	add(t, s, "c1")
	add(t, s, "c2")
	queued, straight := del("c1"), del("c2")
	queued.Network, queued.AnyNetwork, straight.Network = "earlier", true, "renamed"
	if err := errors.Join(QueueFailedDel(d.Queue, queued, memstore.ErrUnreachable), d.Del(t.Context(), straight)); err != nil {
		t.Fatal(err)
	}
	isQueued, err := d.Queue.Has(queued.Attachment)
	if got := held(t, mem); !slices.Equal(got, []string{"c1"}) || isQueued || err != nil {
		t.Errorf("the store has %v; still queued: %t, %v", got, isQueued, err)
	}
}

// A DEL is queued under the name of its ADD (INV-3).
func TestDelIsQueuedUnderTheNameOfItsAdd(t *testing.T) {
	s, _, _ := service(t)
	s.Checker = stillUsedChecker{err: errors.New("the disk is read-only")}
	d, r := onHost(t, s), del("c1")
	r.Network = "renamed"
	errDel := d.Del(t.Context(), r)
	if isQueued, err := d.Queue.Has(attachment("c1")); !isQueued || errors.Join(errDel, err) != nil {
		t.Errorf("queued: %t, %v, %v", isQueued, errDel, err)
	}
}

func TestAddUnderLockReplacesTheService(t *testing.T) {
	s, mem, _ := service(t)
	d := onHost(t, s)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	errOwn := errors.New("its own error")
	d.AddUnderLock = func(_ context.Context, r agentapi.AddRequest, abandoned func() error) (agentapi.AddReply, error) {
		other, err := os.Open(d.Lock.Path)
		must(t, err)
		defer other.Close()
		if syscall.Flock(int(other.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) == nil {
			t.Error("the host lock is not held")
		}
		if r.ContainerID == "served" {
			return agentapi.AddReply{AddressSpace: "own"}, abandoned()
		}
		if cancel(); abandoned() == nil {
			t.Error("it does not learn that the runtime has given up")
		}
		return agentapi.AddReply{}, errOwn
	}
	if reply, err := d.Add(ctx, agentapi.AddRequest{Attachment: attachment("served"), Num4: 1}); err != nil || reply.AddressSpace != "own" {
		t.Errorf("got %+v, %v", reply, err)
	}
	if _, err := d.Add(ctx, agentapi.AddRequest{Attachment: attachment("late"), Num4: 1}); !errors.Is(err, errOwn) || len(held(t, mem)) > 0 {
		t.Errorf("%v, and held by %v", err, held(t, mem))
	}
}
