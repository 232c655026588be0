// SPDX-License-Identifier: Apache-2.0

package probe

import (
	"io/fs"

	"golang.org/x/sys/unix"
)

// StatNetns returns the inode of the network namespace at path, and the time at which it was mounted there, in
// nanoseconds. The error is fs.ErrNotExist also for the plain file that an unmounted namespace leaves behind.
func StatNetns(path string) (inode uint64, mountedAt int64, err error) {
	var file, own unix.Stat_t
	if err := unix.Stat(path, &file); err != nil {
		return 0, 0, err
	}
	if err := unix.Stat("/proc/self/ns/net", &own); err != nil {
		return 0, 0, err
	}
	if file.Dev != own.Dev {
		return 0, 0, fs.ErrNotExist
	}
	return file.Ino, file.Ctim.Nano(), nil
}
