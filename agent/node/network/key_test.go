// SPDX-License-Identifier: Apache-2.0

package network

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/allod/allod/internal/fixtures/tunneltest"
	"github.com/allod/allod/tunnel"
)

// Case T50.
func TestKeepKey(t *testing.T) {
	text, ofLink := strings.Repeat("B", 42)+"A=", tunneltest.Key("link")
	ofFile, _ := tunnel.ParsePrivateKey(text)
	file := func(text string) func(string) error {
		return func(path string) error { return os.WriteFile(path, []byte(text), 0o644) }
	}
	for name, tt := range map[string]struct {
		prepare func(path string) error
		want    tunnel.PrivateKey
		problem string
	}{
		"the file wins":          {file(text + "\n"), ofFile, ""},
		"trailing white space":   {file(text + " \r\n\r\n"), ofFile, ""},
		"a lost folder":          {func(path string) error { return os.Remove(filepath.Dir(path)) }, ofLink, ""},
		"an empty file":          {file(""), ofLink, "32 random bytes"},
		"two keys":               {file(text + "\n" + text), ofLink, "32 random bytes"},
		"a file that never ends": {func(path string) error { return os.Symlink("/dev/zero", path) }, ofLink, "regular file"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			path := filepath.Join(dir, tunnel.KeyFileName)
			if err := tt.prepare(path); err != nil {
				t.Fatal(err)
			}
			key, problems := loadOrCreateKey(dir, ofLink)
			if key != tt.want || (problems != nil) != (tt.problem != "") {
				t.Fatalf("key %s, want %s; problems %v", key.Public(), tt.want.Public(), problems)
			}
			if problems != nil {
				if m := problems[0].Message; !strings.Contains(m, tt.problem) || strings.Contains(m, text) {
					t.Errorf("message: %s", m)
				}
				return
			}
			if info, err := os.Stat(path); err != nil || info.Mode() != 0o600 {
				t.Errorf("file: %v, %v", info, err)
			}
			if afterBoot, _ := loadOrCreateKey(dir, tunnel.PrivateKey{}); afterBoot != key {
				t.Error("another key after a boot")
			}
		})
	}
}

// Nobody can create a file in /proc.
func TestKeyThatCannotBeSaved(t *testing.T) {
	first, problems := loadOrCreateKey("/proc", tunnel.PrivateKey{})
	second, again := loadOrCreateKey("/proc", first)
	if first.IsZero() || first != second || len(problems) != 1 || problems[0] != again[0] {
		t.Errorf("keys %q and %q; problems %v and %v", first.Public(), second.Public(), problems, again)
	}
}
