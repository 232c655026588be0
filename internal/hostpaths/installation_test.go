// SPDX-License-Identifier: Apache-2.0

package hostpaths

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

// writeInNewDir returns a new directory with one file, beside a plugin.
func writeInNewDir(t *testing.T, name, text string) string {
	t.Helper()
	dir := t.TempDir()
	file := filepath.Join(dir, name)
	if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(text), 0o600), os.WriteFile(dir+"/allod", nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	return dir
}

// Without an installation every path is allowed, so a damaged or unreadable one must count.
func TestFind(t *testing.T) {
	bare, installed, link := writeInNewDir(t, "other", ""), writeInNewDir(t, File, `{"cniConfDir": "/cni"}`), t.TempDir()
	if err := os.Symlink(installed+"/allod", link+"/allod"); err != nil {
		t.Fatal(err)
	}
	t.Chdir(installed)
	for _, tt := range []struct {
		name, dir, confDir string
		ok                 bool
	}{
		{"installed", installed, "/cni", true},
		{"behind a link", link, "/cni", true},
		{"damaged", writeInNewDir(t, File, "{"), "", true},
		{"unreadable", writeInNewDir(t, File+"/below", ""), "", true},
		{"relative", ".", "", false},
	} {
		if in, ok := Find([]string{bare + "/missing", bare + "/allod", tt.dir + "/allod"}); ok != tt.ok || in.ConfDir != tt.confDir {
			t.Errorf("%s: got %+v, %t", tt.name, in, ok)
		}
	}
}

func TestOnlyNetworkConfigurationsAllowAPath(t *testing.T) {
	for name, want := range map[string]bool{"a.conf": true, "a.conflist": true, "below/a.json": true, "a.conf.bak": false} {
		in := Installation{ConfDir: writeInNewDir(t, name, `{"ipam": {"type": "allod", "socket": "/s"}}`)}
		if in.ReadConfDir(); in.Allows(Path{Socket, "/s"}) != want {
			t.Errorf("%s: want %t", name, want)
		}
	}
}

func TestFindOwn(t *testing.T) {
	for k, want := range map[Key]string{Socket: "/pods", LockFile: "/pods", StateDir: "/pods", AgentBinary: "", ReadyFile: "", Kubeconfig: "", Store: ""} {
		in := Installation{ofFiles: []Section{{Paths: []Path{{k, "/embedded"}}, IsEmbedded: true}, {Paths: []Path{{k, "/pods"}}}}}
		if got := in.FindOwn(k); got != want {
			t.Errorf("%s: got %q, want %q", k, got, want)
		}
		if in.Own = []Path{{k, "/own"}}; in.FindOwn(k) != "/own" {
			t.Errorf("%s: the settings do not come first", k)
		}
	}
}
