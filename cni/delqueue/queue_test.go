// SPDX-License-Identifier: Apache-2.0

package delqueue

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/test/fixture"
)

// A queued DEL stays in the queue, with its pod, until a replay succeeds (INV-10, case R13).
func TestQueue(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "state", "del")
	q, _ := newQueue(dir)
	never := func(_ context.Context, r agentapi.DelRequest) error {
		t.Errorf("DEL of %s, which is not queued", r.Attachment)
		return nil
	}
	if err := q.Complete(t.Context(), request(1).Attachment, never); err != nil || has(t, q, 1) {
		t.Errorf("no folder: %v", err)
	}
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("looking made the folder: %v", err)
	}
	put(t, q, 1)
	put(t, q, 1) // the runtime repeats the DEL
	put(t, q, 2)
	for path, want := range map[string]os.FileMode{dir: 0o700 | fs.ModeDir, q.entryPath(fileName(request(1).Attachment)): 0o600} {
		if info, err := os.Stat(path); err != nil || info.Mode() != want {
			t.Errorf("%s: %v, %v, want %v", path, info.Mode(), err, want)
		}
	}
	if diff := cmp.Diff(Stats{Queued: 2}, stats(t, q)); diff != "" || !has(t, q, 1) || has(t, q, 3) {
		t.Error(diff)
	}

	away := errors.New("store is away")
	err := q.Complete(t.Context(), request(1).Attachment, func(context.Context, agentapi.DelRequest) error { return away })
	if !errors.Is(err, away) || !has(t, q, 1) {
		t.Errorf("a DEL that fails: %v", err)
	}
	var got []agentapi.DelRequest
	keep := func(_ context.Context, r agentapi.DelRequest) error {
		got = append(got, r)
		return nil
	}
	for range 2 {
		if err := q.Complete(t.Context(), request(1).Attachment, keep); err != nil {
			t.Error(err)
		}
	}
	if diff := cmp.Diff([]agentapi.DelRequest{request(1)}, got); diff != "" || has(t, q, 1) || !has(t, q, 2) {
		t.Error(diff)
	}
}

// A DEL may be queued while an earlier DEL of the same attachment runs. Complete runs both before
// the ADD, because an ADD may lie between them.
func TestCompleteTakesWhatIsQueuedMeanwhile(t *testing.T) {
	q, _ := newQueue(t.TempDir())
	put(t, q, 1)
	n := 0
	err := q.Complete(t.Context(), request(1).Attachment, func(context.Context, agentapi.DelRequest) error {
		if n++; n < 3 {
			put(t, q, 1)
		}
		return nil
	})
	if err != nil || n != 3 || has(t, q, 1) {
		t.Errorf("%d DELs, %v", n, err)
	}
}

// If another process replays a DEL of the same attachment, an ADD waits for that DEL. Otherwise the
// DEL could release the address of the ADD (INV-2).
func TestCompleteWaitsForAnotherProcess(t *testing.T) {
	dir := t.TempDir()
	agent, _ := newQueue(dir)
	direct, _ := newQueue(dir)
	put(t, direct, 1)
	started, open := make(chan struct{}), make(chan struct{})
	start := sync.OnceFunc(func() { close(started) })
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() {
		err := agent.Complete(t.Context(), request(1).Attachment, func(context.Context, agentapi.DelRequest) error {
			start()
			<-open
			return nil
		})
		if err != nil {
			t.Error(err)
		}
	})
	<-started
	put(t, direct, 1) // replaces the file during its replay
	var late atomic.Bool
	wg.Go(func() {
		err := direct.Complete(t.Context(), request(1).Attachment, func(context.Context, agentapi.DelRequest) error { return nil })
		if err != nil || !late.Load() {
			t.Errorf("the ADD went on beside a DEL, %v", err)
		}
	})
	soon, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	err := direct.Complete(soon, request(1).Attachment, func(context.Context, agentapi.DelRequest) error { return nil })
	if !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("an ADD out of time: %v", err)
	}
	late.Store(true)
	close(open)
}

// 200 callers use two Queues on one directory. DELs of one attachment never overlap, and after each
// Put a DEL runs.
func TestConcurrent(t *testing.T) {
	const callers, keys = 200, 5
	dir := t.TempDir()
	var clock atomic.Int64
	var running [keys]atomic.Int32
	var queued, ran [keys]atomic.Int64 // start of the last one
	raise := func(a *atomic.Int64, now int64) {
		for old := a.Load(); now > old && !a.CompareAndSwap(old, now); old = a.Load() {
		}
	}
	complete := func(q *Queue, key int) {
		err := q.Complete(t.Context(), request(key).Attachment, func(context.Context, agentapi.DelRequest) error {
			raise(&ran[key], clock.Add(1))
			if running[key].Add(1) != 1 {
				t.Error("two DELs of one key at once")
			}
			running[key].Add(-1)
			return nil
		})
		if err != nil {
			t.Error(err)
		}
	}
	one, _ := newQueue(dir)
	two, _ := newQueue(dir)
	var wg sync.WaitGroup
	for i := range callers {
		q, key := []*Queue{one, two}[i%2], i%keys
		wg.Go(func() {
			for range 3 {
				now := clock.Add(1)
				if err := q.Put(request(key), nil); err != nil {
					t.Error(err)
				}
				raise(&queued[key], now)
				complete(q, key)
			}
		})
	}
	wg.Wait()
	for key := range keys {
		if ran[key].Load() < queued[key].Load() || has(t, one, key) {
			t.Errorf("key %d: a queued DEL was lost or is left", key)
		}
	}
	if err := one.removeLeftoverFiles(); err != nil {
		t.Error(err)
	}
	if left, err := os.ReadDir(one.tmpDir()); err != nil || len(left) > 0 {
		t.Errorf("left in tmp: %v, %v", left, err)
	}
}

// After the clock is set back, files can have a time in the future. SilentSince ignores these files:
// otherwise no DEL would be tried until the clock has caught up (INV-3).
func TestSilentSince(t *testing.T) {
	q, _ := newQueue(t.TempDir())
	came := time.Now().Add(-time.Minute)
	if err := q.Put(request(1), context.DeadlineExceeded); err != nil {
		t.Fatal(err)
	}
	for written, want := range map[time.Duration]bool{-30 * time.Second: true, -time.Hour: false, time.Hour: false} {
		at := time.Now().Add(written)
		if err := os.Chtimes(q.entryPath(fileName(request(1).Attachment)), at, at); err != nil {
			t.Fatal(err)
		}
		if got := q.SilentSince(came); got != want {
			t.Errorf("written %v from now: %t", written, got)
		}
	}
}

// The age is never negative, even after a change of the wall clock. A repeated DEL has the age of the
// first.
func TestAge(t *testing.T) {
	for name, c := range map[string]struct {
		queued   time.Duration // relative to now
		min, max time.Duration
	}{
		"an hour ago":   {-time.Hour, 59 * time.Minute, 2 * time.Hour},
		"in the future": {time.Hour, 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			q, _ := newQueue(t.TempDir())
			if err := q.writeEntry(entry{Version: version, Node: q.node, Queued: time.Now().Add(c.queued), DelRequest: request(1)}); err != nil {
				t.Fatal(err)
			}
			put(t, q, 1)
			if s, err := q.Stats(); err != nil || s.Queued != 1 || s.Oldest < c.min || s.Oldest > c.max {
				t.Errorf("%+v, %v", s, err)
			}
		})
	}
}

// A replayed DEL must not take the network namespace of a later sandbox for its own (INV-2).
func TestQueuedDelHasNoNamespace(t *testing.T) {
	q, _ := newQueue(t.TempDir())
	r := request(1)
	r.Netns = "/run/netns/web"
	var got agentapi.DelRequest
	err := errors.Join(q.Put(r, nil), q.Complete(t.Context(), r.Attachment, func(_ context.Context, r agentapi.DelRequest) error {
		got = r
		return nil
	}))
	if r.Netns = os.DevNull; err != nil || got != r {
		t.Errorf("replayed %+v: %v", got, err)
	}
}

// Put fails if the entry could not be read back later.
func TestPutRefuses(t *testing.T) {
	for name, r := range map[string]agentapi.DelRequest{
		"no interface": {Attachment: agentapi.Attachment{Network: "n", ContainerID: "c"}},
		"not UTF-8":    {Attachment: agentapi.Attachment{Network: "n", ContainerID: "\xff", IfName: "eth0"}},
		"too long":     {Attachment: request(1).Attachment, Pod: agentapi.Pod{Name: string(make([]byte, maxEntry))}},
	} {
		t.Run(name, func(t *testing.T) {
			q, _ := newQueue(t.TempDir())
			if err := q.Put(r, nil); err == nil {
				t.Error("no error")
			}
			if s := stats(t, q); s != (Stats{}) {
				t.Errorf("%+v", s)
			}
		})
	}
}

// Drain completes the DELs of other processes. A refused DEL does not stop the others. If the store
// stops answering, the remaining DELs stay queued.
func TestDrain(t *testing.T) {
	q, _ := newQueue(t.TempDir())
	refused, away := fmt.Errorf("%w: RBAC", datastore.ErrRefused), errors.New("store is away")
	for name, tt := range map[string]struct {
		err  error
		want int // DELs that stay queued
	}{"one refused": {refused, 1}, "away": {away, 20}, "all well": {nil, 0}} {
		t.Run(name, func(t *testing.T) {
			for i := range 20 {
				put(t, q, i)
			}
			leaveIncomplete(t, q)
			q.Drain(t.Context(), func(_ context.Context, r agentapi.DelRequest) error {
				if r == request(7) || errors.Is(tt.err, away) {
					return tt.err
				}
				return nil
			})
			if got := stats(t, q).Queued; got != tt.want {
				t.Errorf("%d are left, want %d", got, tt.want)
			}
			if files, err := os.ReadDir(q.tmpDir()); err != nil || len(files) != 0 {
				t.Errorf("in tmp: %v, %v", files, err)
			}
		})
	}
}

// Direct mode may not know the node's name. A DEL without a node name belongs to the node with the
// disk.
func TestUnnamedNode(t *testing.T) {
	dir := t.TempDir()
	agent, _ := newQueue(dir)
	unnamed := New(dir, "", newLog(&fixture.Log{}))
	put(t, unnamed, 1)
	put(t, agent, 2)
	put(t, unnamed, 2)
	for i, q := range []*Queue{agent, unnamed} {
		n := 0
		err := q.Complete(t.Context(), request(i+1).Attachment, func(context.Context, agentapi.DelRequest) error { n++; return nil })
		if err != nil || n != 1 {
			t.Errorf("%d DELs, %v", n, err)
		}
	}
	if diff := cmp.Diff(Stats{}, stats(t, agent)); diff != "" {
		t.Error(diff)
	}
}

// If the state directory is a file, the queue cannot be read, and the error names the setting.
func TestStateDirIsAFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	q, _ := newQueue(filepath.Join(file, "del"))
	for what, err := range map[string]error{
		"put": q.Put(request(1), nil), "complete": q.Complete(t.Context(), request(1).Attachment, nil), "writable": q.Writable(),
	} {
		if err == nil || !strings.Contains(err.Error(), "set ipam.stateDir") {
			t.Errorf("%s: %v", what, err)
		}
	}
}

// Writable succeeds if the directory does not exist but can be created. Writable does not create it.
func TestWritable(t *testing.T) {
	dir := t.TempDir()
	q, _ := newQueue(filepath.Join(dir, "state", "del"))
	if err := q.Writable(); err != nil {
		t.Error(err)
	}
	if made, err := os.ReadDir(dir); err != nil || len(made) != 0 {
		t.Errorf("made: %v, %v", made, err)
	}
	put(t, q, 1)
	if err := q.Writable(); err != nil {
		t.Error(err)
	}
	if err := os.RemoveAll(q.tmpDir()); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(q.tmpDir(), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := q.Writable(); err == nil || !strings.Contains(err.Error(), q.tmpDir()) {
		t.Errorf("with a file at the place of a folder: %v", err)
	}
}
