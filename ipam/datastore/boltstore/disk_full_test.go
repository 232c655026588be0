// SPDX-License-Identifier: Apache-2.0

//go:build integration

package boltstore

import (
	"syscall"
	"testing"
)

// A write without room returns an error and leaves the old state. The store works again when there
// is room. The children mount a small file system, which needs root.
func TestDiskFull(t *testing.T) {
	ownMounts := &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS}
	t.Run("full", func(t *testing.T) {
		runChild(t, ownMounts, "full", t.TempDir(), ErrFull.Error(), "read-only file system")
	})
	t.Run("spare", func(t *testing.T) { runChild(t, ownMounts, "spare", t.TempDir()) })
}
