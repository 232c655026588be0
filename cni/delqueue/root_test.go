// SPDX-License-Identifier: Apache-2.0

//go:build integration

package delqueue

import (
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// Only root can make a device. This one is /dev/zero, which never ends.
func init() {
	device := strange["pipe"]
	device.make = func(p string) error { return unix.Mknod(p, unix.S_IFCHR|0o600, 1<<8|5) }
	strange["device"] = device
}

// If neither the store nor the disk accepts a DEL, the DEL fails with an error that names the remedy
// (case R13, "both impossible"). DELs that were queued before stay queued. The child mounts a
// small file system, which needs root.
func TestDiskFull(t *testing.T) {
	exe, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), exe, childArg, "full", t.TempDir())
	cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS}
	out, err := cmd.CombinedOutput()
	t.Logf("%s", out)
	if err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{"free some space on that disk", "make that directory writable"} {
		if !strings.Contains(string(out), text) {
			t.Errorf("no %q in it", text)
		}
	}
}
