// SPDX-License-Identifier: Apache-2.0

package hostcheck

import (
	"path/filepath"
	"testing"
)

func TestRuntimeSockets(t *testing.T) {
	existing := t.TempDir()
	missing := filepath.Join(existing, "containerd.sock")
	for name, c := range map[string]struct {
		sockets []string
		fails   bool
	}{
		"turned off":  {nil, false},
		"one exists":  {[]string{missing, existing}, false},
		"none exists": {[]string{missing, missing}, true},
	} {
		if err := RuntimeSockets(c.sockets); (err != nil) != c.fails {
			t.Errorf("%s: %v", name, err)
		}
	}
}
