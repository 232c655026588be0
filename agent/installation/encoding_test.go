// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/install"
)

// A network configuration saved on Windows is installed as UTF-8 without a byte order mark.
func TestNetworkEncoding(t *testing.T) {
	const text = `{"name":"n","plugins":[{"type":"allod"}]}`
	utf16, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(text)
	if err != nil {
		t.Fatal(err)
	}
	for name, saved := range map[string]string{"UTF-8": text, "with byte order mark": "\ufeff" + text, "UTF-16": utf16} {
		path := filepath.Join(t.TempDir(), "network.json")
		if err := os.WriteFile(path, []byte(saved), 0o600); err != nil {
			t.Fatal(err)
		}
		r := run{settings: config.Install{Conflist: path}, options: install.Options{Warn: t.Logf}, note: t.Logf}
		if got, err := r.chooseNetwork(); err != nil || string(got) != text {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
}

func TestNetworkInUTF16NeedsAMark(t *testing.T) {
	if _, err := checkNetwork([]byte("{\x00}\x00")); err == nil || !strings.Contains(err.Error(), "UTF-16") {
		t.Errorf("got %v, want an error that names the encoding", err)
	}
}
