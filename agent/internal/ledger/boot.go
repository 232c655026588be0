// SPDX-License-Identifier: Apache-2.0

//go:build linux

package ledger

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

// bootInMemory replaces the ID of the boot on a file system in memory.
const bootInMemory = "current"

// ReadBootID returns the ID of this boot for the ledger beside lockFile. A file system in memory ends with the boot anyway,
// and needs none. That matters on a node that is a container itself, whose pods may see another ID than it does.
func ReadBootID(lockFile string) (string, error) {
	var fs unix.Statfs_t
	for path := lockFile; errors.Is(unix.Statfs(path, &fs), unix.ENOENT) && path != filepath.Dir(path); {
		path = filepath.Dir(path)
	}
	if fs.Type == unix.TMPFS_MAGIC {
		return bootInMemory, nil
	}
	text, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return "", fmt.Errorf("the ID of this boot is unknown: %w", err)
	}
	return strings.TrimSpace(string(text)), nil
}
