// SPDX-License-Identifier: Apache-2.0

//go:build integration

package install

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// The real systemd accepts the unit, also with a space in the path of the program.
func TestSystemdAcceptsBootUnit(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "a folder")
	must(t, errors.Join(os.Mkdir(dir, 0o755), os.WriteFile(filepath.Join(dir, Agent), []byte("#!/bin/sh\n"), 0o755)))
	unit := filepath.Join(t.TempDir(), Unit)
	must(t, os.WriteFile(unit, Dirs{BinDir: dir}.BootUnit("/var/lib/allod/ipam.db"), 0o644))
	said, err := exec.CommandContext(t.Context(), "systemd-analyze", "verify", "--man=no", unit).CombinedOutput()
	if err != nil || strings.Contains(string(said), Unit) {
		t.Errorf("systemd-analyze verify: %v\n%s", err, said)
	}
}
