// SPDX-License-Identifier: Apache-2.0

//go:build linux

package hostpaths

import (
	"errors"
	"path/filepath"
	"syscall"
)

const tmpfsMagic = 0x01021994 // TMPFS_MAGIC

// IsOnTmpfs reports whether path is on a file system in memory. If path does not exist, its nearest parent counts.
func IsOnTmpfs(path string) bool {
	var fs syscall.Statfs_t
	for errors.Is(syscall.Statfs(path, &fs), syscall.ENOENT) && path != filepath.Dir(path) {
		path = filepath.Dir(path)
	}
	return fs.Type == tmpfsMagic
}
