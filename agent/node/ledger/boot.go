// SPDX-License-Identifier: Apache-2.0

//go:build linux

package ledger

import (
	"fmt"
	"os"
	"strings"

	"github.com/allod/allod/internal/hostpaths"
)

// bootInMemory replaces the ID of the boot on a file system in memory.
const bootInMemory = "current"

// ReadBootID returns the ID of this boot for the ledger beside lockFile. A file system in memory ends with the boot anyway,
// and needs none. That matters on a node that is a container itself, whose pods may see another ID than it does.
func ReadBootID(lockFile string) (string, error) {
	if hostpaths.IsOnTmpfs(lockFile) {
		return bootInMemory, nil
	}
	text, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return "", fmt.Errorf("the ID of this boot is unknown: %w", err)
	}
	return strings.TrimSpace(string(text)), nil
}
