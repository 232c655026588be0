// SPDX-License-Identifier: Apache-2.0

package delqueue

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/test/fixture"
)

// childWork queues DEL after DEL until it is killed, and completes every second one. It prints each
// event: "put i" after DEL i was queued, "del i" before DEL i runs, and "done i" after Complete has
// returned.
func childWork(ctx context.Context, dir string) error {
	q, _ := newQueue(dir)
	for i := 0; ; i++ {
		if err := q.Put(request(i), nil); err != nil {
			return err
		}
		fmt.Println("put", i)
		if i%2 == 0 {
			continue
		}
		err := q.Complete(ctx, request(i).Attachment, func(context.Context, agentapi.DelRequest) error {
			fmt.Println("del", i)
			return nil
		})
		if err != nil {
			return err
		}
		fmt.Println("done", i)
	}
}

// kill runs a child on dir, and kills it with SIGKILL some time after it has printed n lines. kill
// returns all lines.
func kill(t *testing.T, dir string, n int, after time.Duration) map[string]bool {
	t.Helper()
	exe, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), exe, childArg, "work-on", dir)
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	said := map[string]bool{}
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if said[lines.Text()] = true; len(said) == n {
			time.AfterFunc(after, func() { _ = cmd.Process.Kill() })
		}
	}
	if err := cmd.Wait(); cmd.ProcessState.Sys().(syscall.WaitStatus).Signal() != unix.SIGKILL {
		t.Fatalf("ended by itself: %v, %v", err, said)
	}
	return said
}

// A process may be killed at any moment. Afterwards every DEL that was queued and not run is still
// queued, no entry is incomplete, and temporary files are removed (INV-10).
func TestKill(t *testing.T) {
	for round := range 40 {
		dir := t.TempDir()
		said := kill(t, dir, 1+round%7, time.Duration(round*50)*time.Microsecond)
		q, _ := newQueue(dir)
		names, foreign, err := q.list()
		if err != nil || len(foreign) > 0 {
			t.Fatalf("%v, %v", foreign, err)
		}
		for _, name := range names {
			f, _, err := q.openEntry(q.entryPath(name))
			if err != nil {
				t.Fatalf("round %d: %v", round, err)
			}
			f.Close()
		}
		for i := 0; said[fmt.Sprint("put ", i)]; i++ {
			del, done := said[fmt.Sprint("del ", i)], said[fmt.Sprint("done ", i)]
			if there := has(t, q, i); !there && !del || there && done {
				t.Errorf("round %d: DEL %d: there %v, run %v, done %v", round, i, there, del, done)
			}
		}
		if err := q.removeLeftoverFiles(); err != nil {
			t.Error(err)
		}
		if left, err := os.ReadDir(q.tmpDir()); err != nil || len(left) > 0 {
			t.Errorf("round %d: left %v, %v", round, left, err)
		}
	}
}

// childFull runs in its own mount namespace, with a small disk.
func childFull(ctx context.Context, dir string) error {
	if err := unix.Mount("small", dir, "tmpfs", 0, "size=256k"); err != nil {
		return fmt.Errorf("mount: %w", err)
	}
	defer func() { _ = unix.Unmount(dir, unix.MNT_DETACH) }()
	q, _ := newQueue(filepath.Join(dir, "del"))
	n := 0
	for ; ; n++ {
		if err := q.Put(request(n), nil); err != nil {
			if !errors.Is(err, unix.ENOSPC) {
				return err
			}
			fmt.Println(err)
			break
		}
	}
	// Every queued DEL still exists, even if its repetition failed, and the queue drains.
	if err := q.Put(request(0), nil); !errors.Is(err, unix.ENOSPC) {
		return fmt.Errorf("again: %w", err)
	}
	if s, err := q.Stats(); err != nil || s.Queued != n || n < 10 {
		return fmt.Errorf("%+v after %d: %w", s, n, err)
	}
	pass := func(context.Context, agentapi.DelRequest) error { return nil }
	if err := q.Complete(ctx, request(0).Attachment, pass); err != nil {
		return err
	}
	if err := q.Put(request(n), nil); err != nil {
		return fmt.Errorf("with room again: %w", err)
	}

	if err := unix.Mount("", dir, "", unix.MS_REMOUNT|unix.MS_RDONLY, ""); err != nil {
		return fmt.Errorf("remount: %w", err)
	}
	err := q.Put(request(0), nil)
	if !errors.Is(err, unix.EROFS) {
		return fmt.Errorf("read-only: %w", err)
	}
	fmt.Println(err)
	// An ADD without a queued DEL succeeds. If the queued DEL cannot be removed, the ADD fails,
	// because the DEL would later release the ADD's address.
	if err := q.Complete(ctx, request(0).Attachment, pass); err != nil {
		return err
	}
	if err := q.Complete(ctx, request(1).Attachment, pass); !errors.Is(err, unix.EROFS) {
		return fmt.Errorf("read-only, complete: %w", err)
	}
	// Run logs this at its start, before a DEL needs the queue.
	log := &fixture.Log{}
	q.log = newLog(log)
	if q.prepareDir(ctx); log.Count("WARN", "cannot be written", "make that directory writable") != 1 {
		return fmt.Errorf("read-only, log: %s", log)
	}
	return nil
}
