// SPDX-License-Identifier: Apache-2.0

//go:build linux

package hostpaths

import "testing"

func TestIsOnTmpfs(t *testing.T) {
	for path, want := range map[string]bool{"/dev/shm": true, "/dev/shm/absent/file": true, "/proc/absent": false} {
		if got := IsOnTmpfs(path); got != want {
			t.Errorf("%s: got %t, want %t", path, got, want)
		}
	}
}
