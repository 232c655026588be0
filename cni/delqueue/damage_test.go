// SPDX-License-Identifier: Apache-2.0

package delqueue

import (
	"bytes"
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/renameio/v2"
	"golang.org/x/sys/unix"

	"github.com/allod/allod/cni/agentapi"
)

// refuse is a replay that fails the test.
func refuse(t *testing.T) func(context.Context, agentapi.Attachment) error {
	return func(_ context.Context, a agentapi.Attachment) error {
		t.Errorf("replayed: %s", a)
		return nil
	}
}

// An entry that is cut at any byte is set aside unchanged and never replayed. It does not stop
// other requests.
func TestCutEntry(t *testing.T) {
	q, _ := newQueue(t.TempDir())
	put(t, q, 1)
	name := fileName(request(1).Attachment)
	whole, err := os.ReadFile(q.entryPath(name))
	if err != nil {
		t.Fatal(err)
	}
	end := len(whole) - 1 // without the newline
	for n := range end {
		if err := os.WriteFile(q.entryPath(name), whole[:n], 0o600); err != nil {
			t.Fatal(err)
		}
		if r := q.attemptEntry(t.Context(), name, refuse(t)); r.verdict != gone {
			t.Fatalf("cut to %d bytes: %+v", n, r)
		}
		aside := q.deadPath(name + ".unreadable.1")
		if got, err := os.ReadFile(aside); err != nil || !bytes.Equal(got, whole[:n]) {
			t.Fatalf("cut to %d bytes: %v", n, err)
		}
		if err := os.Remove(aside); err != nil || has(t, q, 1) {
			t.Fatal(err)
		}
	}
	if err := os.WriteFile(q.entryPath(name), whole[:end], 0o600); err != nil {
		t.Fatal(err)
	}
	if f, _, err := q.openEntry(q.entryPath(name)); err != nil {
		t.Errorf("without its last newline: %v", err)
	} else {
		f.Close()
	}
}

// strange are damaged or foreign files, and other things with the name of an entry.
var strange = map[string]struct {
	make func(path string) error
	kind string
}{
	"empty":     {func(p string) error { return os.WriteFile(p, nil, 0o600) }, "unreadable"},
	"garbled":   {func(p string) error { return os.WriteFile(p, []byte("\x00\xff{"), 0o600) }, "unreadable"},
	"null":      {func(p string) error { return os.WriteFile(p, []byte("null"), 0o600) }, "unreadable"},
	"oversized": {func(p string) error { return os.WriteFile(p, make([]byte, 1<<20), 0o600) }, "unreadable"},
	"newer": {func(p string) error {
		return os.WriteFile(p, []byte(`{"version":2,"node":"node-a","network":"k8s-pod-network","containerID":"c0001","ifName":"eth0"}`), 0o600)
	}, "unreadable"},
	"another's entry": {func(p string) error {
		return os.WriteFile(p, []byte(`{"version":1,"node":"node-a","network":"n","containerID":"c","ifName":"eth0"}`), 0o600)
	}, "unreadable"},
	"case D4: another node's": {func(p string) error {
		return os.WriteFile(p, []byte(`{"version":1,"node":"node-b","network":"k8s-pod-network","containerID":"c0001","ifName":"eth0"}`), 0o600)
	}, "other-node"},
	"link":     {func(p string) error { return os.Symlink("/etc/passwd", p) }, "unreadable"},
	"dangling": {func(p string) error { return os.Symlink("nowhere", p) }, "unreadable"},
	"folder":   {func(p string) error { return os.MkdirAll(filepath.Join(p, "full"), 0o700) }, "unreadable"},
	"pipe":     {func(p string) error { return unix.Mkfifo(p, 0o600) }, "unreadable"},
}

// A file that has the name of an entry but is unfit is kept, counted, and reported once. It stops
// neither the ADD, nor the next DEL, nor the replay of other entries.
func TestStrangeFiles(t *testing.T) {
	name := fileName(request(1).Attachment)
	for what, c := range strange {
		for who, meet := range map[string]func(*testing.T, *Queue){
			"replay": func(t *testing.T, q *Queue) {
				if r := q.attemptEntry(t.Context(), name, refuse(t)); r.verdict != gone {
					t.Errorf("%+v", r)
				}
			},
			"ADD": func(t *testing.T, q *Queue) {
				err := q.Complete(t.Context(), request(1).Attachment, func(context.Context, agentapi.DelRequest) error {
					t.Error("DEL of something else")
					return nil
				})
				if err != nil {
					t.Error(err)
				}
			},
			"DEL": func(t *testing.T, q *Queue) {
				put(t, q, 1)
				if err := q.Complete(t.Context(), request(1).Attachment, func(context.Context, agentapi.DelRequest) error { return nil }); err != nil {
					t.Error(err)
				}
			},
		} {
			t.Run(what+" met by "+who, func(t *testing.T) {
				q, log := newQueue(t.TempDir())
				if err := q.makeDirs(); err != nil {
					t.Fatal(err)
				}
				for n := range 2 { // the second needs another name in dead
					if err := c.make(q.entryPath(name)); err != nil {
						t.Fatal(err)
					}
					before, err := os.Lstat(q.entryPath(name))
					if err != nil {
						t.Fatal(err)
					}
					meet(t, q)
					kept := q.deadPath(name + "." + c.kind + "." + string(rune('1'+n)))
					after, err := os.Lstat(kept)
					if err != nil || !os.SameFile(before, after) || before.Size() != after.Size() {
						t.Errorf("not kept: %v", err)
					}
					if log.Count("WARN", kept) != 1 {
						t.Error("not reported once")
					}
				}
				if diff := cmp.Diff(Stats{Dead: 2}, stats(t, q)); diff != "" {
					t.Error(diff)
				}
			})
		}
	}
}

// Files that never belonged to the queue stay as they are: somebody may have configured the wrong
// directory.
func TestAliensStay(t *testing.T) {
	q, log := newQueue(t.TempDir())
	put(t, q, 1)
	for _, name := range []string{"ipam.db", "README", strings.Repeat("a", 64) + ".json.bak", "tmp/notes.json"} {
		if err := os.WriteFile(q.entryPath(name), []byte("x"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := q.removeLeftoverFiles(); err != nil {
		t.Fatal(err)
	}
	s, told := newSchedule(), ""
	for range 3 {
		q.refreshSchedule(s, &told)
	}
	if diff := cmp.Diff(Stats{Queued: 1, Alien: 4}, stats(t, q)); diff != "" || len(s.entries) != 1 {
		t.Error(diff)
	}
	if log.Count("WARN") != 1 || log.Count("WARN", "README") != 1 {
		t.Errorf("reported %d times", log.Count("WARN"))
	}
}

// Files of dead processes in tmp are removed. Files of running processes stay.
func TestTidy(t *testing.T) {
	q, _ := newQueue(t.TempDir())
	release, err := q.lockEntry(t.Context(), "living")
	if err != nil {
		t.Fatal(err)
	}
	leaveIncomplete(t, q)
	for _, want := range []int{2, 0} {
		if err := q.removeLeftoverFiles(); err != nil {
			t.Error(err)
		}
		if files, err := os.ReadDir(q.tmpDir()); err != nil || len(files) != want {
			t.Errorf("%v, %v, want %d", files, err, want)
		}
		if want > 0 {
			release()
		}
	}
}

// FuzzDecode: decode never panics. An entry that it accepts has the name of its file, and can be
// encoded again.
func FuzzDecode(f *testing.F) {
	data, err := encodeEntry(entry{Version: version, Node: "node-a", Queued: time.Unix(0, 0).UTC(), DelRequest: request(1), Why: "away"})
	if err != nil {
		f.Fatal(err)
	}
	f.Add(data)
	f.Add([]byte(`{"version":1,"node":"a","network":"n","containerID":"c","ifName":"i","colour":"red"}`))
	f.Add([]byte(`{"version":1,"node":"a","network":"\ud800","containerID":"c","ifName":"i","pod":null}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		if _, err := decodeEntry("x.json", data); err == nil {
			t.Error("taken under another's name")
		}
		var e entry
		if err := json.Unmarshal(data, &e); err != nil {
			return
		}
		got, err := decodeEntry(fileName(e.Attachment), data)
		if err != nil {
			return
		}
		if got.Network == "" || got.ContainerID == "" || got.IfName == "" || got.Node == "" {
			t.Errorf("incomplete: %+v", got)
		}
		again, err := encodeEntry(got)
		if err != nil && len(data) < maxEntry/8 {
			t.Fatalf("%+v is not written again: %v", got, err)
		}
		if err != nil {
			return
		}
		if back, err := decodeEntry(fileName(got.Attachment), again); err != nil || back.DelRequest != got.DelRequest || !back.Queued.Equal(got.Queued) {
			t.Errorf("%+v became %+v, %v", got, back, err)
		}
	})
}

// leaveIncomplete leaves the file of a process that has died in Put.
func leaveIncomplete(t *testing.T, q *Queue) {
	t.Helper()
	f, err := renameio.NewPendingFile(q.entryPath(fileName(request(0).Attachment)), renameio.WithTempDir(q.tmpDir()))
	if err == nil {
		err = f.Close()
	}
	if err != nil {
		t.Error(err)
	}
}
