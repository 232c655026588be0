// SPDX-License-Identifier: Apache-2.0

package serve

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Every exclusive holder raises the generation.
func TestHostLockRaisesTheGeneration(t *testing.T) {
	l := HostLock{Path: filepath.Join(t.TempDir(), "run", "host.lock")}
	last := uint64(0)
	for range 3 {
		release, err := l.Exclusive(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		f, err := os.Open(l.Path)
		if err != nil {
			t.Fatal(err)
		}
		now, err := readGeneration(f)
		if err != nil || now <= last {
			t.Errorf("generation %d after %d, %v", now, last, err)
		}
		last = now
		_ = f.Close()
		release()
	}
}

// If somebody removes the lock file, the new file starts with an unused generation. With a repeated
// one, the agent would not notice the writes of direct mode, and could give a sandbox a second
// address.
func TestHostLockMadeAnew(t *testing.T) {
	l := HostLock{Path: filepath.Join(t.TempDir(), "host.lock")}
	seen := map[uint64]bool{}
	for range 3 {
		release, err := l.Exclusive(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		release()
		gen, leave, err := l.Shared(t.Context())
		if err != nil || seen[gen] {
			t.Errorf("generation %d again, %v", gen, err)
		}
		leave()
		seen[gen] = true
		if err := os.Remove(l.Path); err != nil {
			t.Fatal(err)
		}
	}
}

// A file with other content is refused and stays as it is.
func TestHostLockLeavesOtherFilesAlone(t *testing.T) {
	for name, content := range map[string]string{
		"a store": string(make([]byte, 4096)), "text": "not a number\n", "digits": "0000000", "as long": "0000000000000000000x\n",
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "file")
			if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
				t.Fatal(err)
			}
			if _, err := (HostLock{Path: path}).Exclusive(t.Context()); !errors.Is(err, errNotHostLock) {
				t.Errorf("got %v", err)
			}
			if after, err := os.ReadFile(path); err != nil || string(after) != content {
				t.Errorf("the file was changed: %q, %v", after, err)
			}
		})
	}
}

// If the path cannot be a lock file, the error names the setting.
func TestHostLockNamesItsSetting(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{dir, filepath.Join(file, "below")} {
		if _, err := (HostLock{Path: path}).Exclusive(t.Context()); err == nil || !strings.Contains(err.Error(), "set ipam.lockFile") {
			t.Errorf("%s: %v", path, err)
		}
	}
}
