// SPDX-License-Identifier: Apache-2.0

package filelock

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"unicode"
)

// maxCommand is the number of characters shown of a command line.
const maxCommand = 120

// Holder returns the PID and command line of each process that holds the lock on the file at
// path. It returns "" if it sees none: nobody holds the lock, or the holders run in another
// container.
func Holder(path string) string {
	file, err := os.Stat(path)
	if err != nil {
		return ""
	}
	stat, ok := file.Sys().(*syscall.Stat_t)
	locks, err := readLocks()
	if !ok || err != nil {
		return ""
	}
	var holders []string
	for line := range bytes.Lines(locks) {
		// 1: FLOCK ADVISORY WRITE 4711 08:01:131 0 EOF; a waiting process has "->" before FLOCK
		columns := strings.Fields(string(line))
		if len(columns) < 6 || columns[1] != "FLOCK" {
			continue
		}
		pid, deviceAndInode := columns[4], columns[5]
		if strings.HasSuffix(deviceAndInode, fmt.Sprintf(":%d", stat.Ino)) && hasOpen(pid, file) {
			holders = append(holders, fmt.Sprintf("process %s (%s)", pid, readCommandLine(pid)))
		}
	}
	slices.Sort(holders)
	return strings.Join(slices.Compact(holders), ", ")
}

// readLocks reads /proc/locks in large pieces. If a lock of any file changes between two reads, the
// kernel repeats or omits a line.
func readLocks() ([]byte, error) {
	f, err := os.Open("/proc/locks")
	if err != nil {
		return nil, err
	}
	defer f.Close()
	text := bytes.NewBuffer(make([]byte, 0, 64<<10))
	_, err = text.ReadFrom(f)
	return text.Bytes(), err
}

// hasOpen reports whether a process has the file open. /proc/locks does not tell for certain:
// files on two devices can have the same inode number, and on some file systems the device in
// /proc/locks is not the device that stat returns.
func hasOpen(pid string, file os.FileInfo) bool {
	open, _ := filepath.Glob("/proc/" + pid + "/fd/*")
	for _, fd := range open {
		if info, err := os.Stat(fd); err == nil && os.SameFile(info, file) {
			return true
		}
	}
	return false
}

// readCommandLine returns the beginning of a process's command line, in printable characters.
func readCommandLine(pid string) string {
	raw, err := os.ReadFile("/proc/" + pid + "/cmdline")
	if err != nil {
		return "its command line cannot be read"
	}
	text := []rune(strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return ' '
	}, string(bytes.TrimRight(raw, "\x00"))))
	if len(text) > maxCommand {
		text = append(text[:maxCommand], '…')
	}
	return string(text)
}
