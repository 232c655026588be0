// SPDX-License-Identifier: Apache-2.0

//go:build linux

package ledger

import (
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"syscall"
	"testing"
)

// storedEntry has every field. The next version of the agent must read it, also after a rollback.
const storedEntry = `{"addressSpace":"blue","network":"net","containerID":"a1","ifName":"eth0","namespace":"shop","pod":"a","podUID":"a",` +
	`"claim":"c","vm":"vm","vmiUID":"vmi","addresses":[{"addr":"10.0.0.1","blockUID":"b","seq":9223372036854775809}],"guess":true,"listed":true,"newer":1}`

func TestStoredEntryIsRead(t *testing.T) {
	want := entry("a", "a1", 1)
	want.Space, want.Claim, want.VM, want.VMIUID, want.IsGuess, want.WasListed = "blue", "c", "vm", "vmi", true, true
	if got, err := parseEntry("cc2917ab897567159ebb5a0d3002e893.json", []byte(storedEntry)); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v", got, err)
	}
}

func FuzzParseEntry(f *testing.F) {
	for _, text := range []string{storedEntry, storedEntry[:90], "", "null", `{"addresses":[{}]}`, `{"addresses":[{"addr":"fd00::1"}]}`} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		var k Key
		_ = json.Unmarshal(text, &k) // the fuzzer would never find the name
		e, err := parseEntry(k.fileName(), text)
		if errors.Is(err, errDamaged) {
			return
		}
		if err != nil || len(e.Addresses) == 0 || e.Has(Address{}.Addr) {
			t.Fatalf("got %+v, %v", e, err)
		}
		text, err = json.Marshal(e)
		must(t, err)
		if again, err := parseEntry(e.fileName(), text); err != nil || !reflect.DeepEqual(again, e) {
			t.Errorf("%+v comes back as %+v, %v", e, again, err)
		}
	})
}

func TestDamagedEntryIsRemovedAndCanBeMadeAgain(t *testing.T) {
	for name, damage := range map[string]func(path string) error{
		"empty":         func(path string) error { return os.Truncate(path, 0) },
		"cut short":     func(path string) error { return os.Truncate(path, 50) },
		"another key":   func(path string) error { return os.WriteFile(path, []byte(storedEntry), 0o600) },
		"a directory":   func(path string) error { return errors.Join(os.Remove(path), os.MkdirAll(path+"/x", 0o700)) },
		"a broken link": func(path string) error { return errors.Join(os.Remove(path), os.Symlink("none", path)) },
	} {
		t.Run(name, func(t *testing.T) {
			l, whole, damaged := load(t, t.TempDir(), "1"), entry("a", "a1", 1), entry("b", "b1", 2)
			must(t, errors.Join(l.Put(whole), l.Put(damaged), damage(filepath.Join(l.dir, damaged.fileName())), l.Load()))
			wantEntries(t, l, whole)
			must(t, errors.Join(l.PutMissing(damaged), l.Load()))
			wantEntries(t, l, whole, damaged)
		})
	}
}

// The ADD of a pod's next sandbox is killed. No other pod gets the address, and the ADD can be repeated (INV-1).
func TestKillDuringPut(t *testing.T) {
	old, next := entry("a", "a1", 1), entry("a", "a2", 1)
	text, err := json.Marshal(next)
	must(t, err)
	for name, left := range map[string]struct {
		file string
		text []byte
		want []Entry
	}{
		"before the write":  {unfinishedName, nil, []Entry{old}},
		"during the write":  {unfinishedName, text[:50], []Entry{old}},
		"before the rename": {unfinishedName, text, []Entry{old}},
		"after the rename":  {next.fileName(), text, []Entry{old, next}},
	} {
		t.Run(name, func(t *testing.T) {
			l := load(t, t.TempDir(), "1")
			must(t, errors.Join(l.Put(old), os.WriteFile(filepath.Join(l.dir, left.file), left.text, 0o600), l.Load()))
			wantEntries(t, l, left.want...)
			if err := l.Put(entry("b", "b1", 1)); !errors.Is(err, ErrTaken) {
				t.Errorf("another pod: %v", err)
			}
			must(t, errors.Join(l.Put(next), l.Load()))
			wantEntries(t, l, next)
		})
	}
}

// A limit on the size of files cuts each write short, as a full disk does. It would also hit the files of "go test", so
// the test runs in a process of its own.
func TestFullDiskLosesNoEntry(t *testing.T) {
	const isChild = "LEDGER_TEST_CHILD"
	if os.Getenv(isChild) == "" {
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		child.Env = append(os.Environ(), isChild+"=1")
		if out, err := child.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		return
	}
	l, old := load(t, t.TempDir(), "1"), entry("a", "a1", 1)
	var limit syscall.Rlimit
	must(t, errors.Join(l.Put(old), syscall.Getrlimit(syscall.RLIMIT_FSIZE, &limit)))
	must(t, syscall.Setrlimit(syscall.RLIMIT_FSIZE, &syscall.Rlimit{Cur: 20, Max: limit.Max}))
	defer func() { must(t, syscall.Setrlimit(syscall.RLIMIT_FSIZE, &limit)) }()
	for i, err := range []error{
		l.Put(entry("a", "a1", 2)), l.Put(entry("a", "a2", 1)), l.PutMissing(entry("b", "b1", 2)), l.MarkListed(func(string) bool { return true }),
	} {
		if !errors.Is(err, syscall.EFBIG) {
			t.Errorf("write %d: %v", i, err)
		}
	}
	listed := old
	listed.WasListed = true
	wantEntries(t, l, listed)
	must(t, l.Load())
	wantEntries(t, l, old)
	must(t, errors.Join(l.End(isAny), l.Load()))
	wantEntries(t, l)
}

func TestUnwritableDirectoryFailsOnlyAnAdd(t *testing.T) {
	dir := t.TempDir()
	must(t, os.WriteFile(Dir(filepath.Join(dir, "lock")), nil, 0o600))
	l := load(t, dir, "1")
	if err := l.Put(entry("a", "a1", 1)); !errors.Is(err, syscall.ENOTDIR) {
		t.Errorf("got %v", err)
	}
	wantEntries(t, l)
	must(t, l.End(isAny))
}

// A ledger that cannot be reached must not pass for an empty one (INV-14).
func TestUnreadableDirectoryEndsNoEntry(t *testing.T) {
	l, e := load(t, t.TempDir(), "1"), entry("a", "a1", 1)
	must(t, errors.Join(l.Put(e), os.RemoveAll(l.dir), os.Symlink(l.dir, l.dir)))
	if errLoad, errEnd := l.Load(), l.End(isAny); !errors.Is(errLoad, syscall.ELOOP) || !errors.Is(errEnd, syscall.ELOOP) {
		t.Errorf("got %v and %v", errLoad, errEnd)
	}
	wantEntries(t, l, e)
	must(t, errors.Join(os.Remove(l.dir), l.End(isAny)))
	wantEntries(t, l)
}

func TestRebootRemovesOnlyTheEntries(t *testing.T) {
	dir := t.TempDir()
	lock := filepath.Join(dir, "lock")
	must(t, errors.Join(os.WriteFile(lock, nil, 0o600), load(t, dir, "1").Put(entry("a", "a1", 1))))
	wantEntries(t, load(t, dir, "2"))
	wantEntries(t, load(t, dir, "1"))
	_, err := os.Stat(lock)
	must(t, err)
}

func TestEndedAttachmentsAreKnownForAWhile(t *testing.T) {
	dir := t.TempDir()
	l, replaced, running, deleted := load(t, dir, "1"), entry("a", "a1", 1), entry("a", "a2", 1), entry("b", "b1", 2)
	l.NoteEnded(deleted.Attachment())
	must(t, errors.Join(l.Put(replaced), l.Put(running)))
	if err := l.Put(replaced); !errors.Is(err, ErrLate) {
		t.Errorf("a late ADD: %v", err)
	}
	for fullFiles, want := range []bool{true, true, false} {
		l = load(t, dir, "2")
		if l.HasEnded(deleted.Attachment()) != want || l.HasEnded(replaced.Attachment()) != want || l.HasEnded(running.Attachment()) {
			t.Errorf("after %d full files, the ended attachments must be known: %t", fullFiles, want)
		}
		must(t, os.Truncate(l.pathBesideBoots(endedName), maxEndedSize))
		l.NoteEnded(entry("c", "c1", 3).Attachment())
	}
}

// The agent's pod and direct mode must agree, also before the directory exists.
func TestLedgerInMemoryNeedsNoBootID(t *testing.T) {
	for lockFile, wantsKernels := range map[string]bool{"/dev/shm/allod-missing/host.lock": false, "/proc/missing/host.lock": true} {
		if id, err := ReadBootID(lockFile); err != nil || (id != bootInMemory) != wantsKernels {
			t.Errorf("%s: %q, %v", lockFile, id, err)
		}
	}
}

// An entry that is taken for damaged no longer protects its IP (INV-1). Not even root can open a path that is too long.
func TestUnreadableEntryIsNotDamaged(t *testing.T) {
	l, deep := load(t, t.TempDir(), "1"), t.TempDir()
	for len(deep) < syscall.PathMax-1 {
		deep = filepath.Join(deep, strings.Repeat("d", 200))
	}
	deep = filepath.Clean(deep[:syscall.PathMax-1])
	must(t, errors.Join(l.Put(entry("a", "a1", 1)), os.MkdirAll(filepath.Dir(deep), 0o700), os.Rename(l.dir, deep)))
	if _, err := l.readFiles(deep); !errors.Is(err, syscall.ENAMETOOLONG) {
		t.Errorf("got %v", err)
	}
}
