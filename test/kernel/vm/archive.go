// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// archive writes an initramfs: a cpio archive in the format "newc". Names are absolute, and the
// first entry of a name wins. close returns the errors of all methods.
type archive struct {
	w     *bufio.Writer
	names map[string]bool
	err   error
}

func newArchive(w io.Writer) *archive {
	return &archive{w: bufio.NewWriter(w), names: map[string]bool{"/": true}}
}

// copy adds a file or a whole directory of the machine. Symbolic links are followed.
func (a *archive) copy(name, source string) {
	if entries, err := os.ReadDir(source); err == nil {
		a.dir(name)
		for _, e := range entries {
			a.copy(filepath.Join(name, e.Name()), filepath.Join(source, e.Name()))
		}
	} else if !a.names[name] {
		data, err := os.ReadFile(source)
		a.err = errors.Join(a.err, err)
		a.file(name, data)
	}
}

func (a *archive) file(name string, data []byte) { a.add(name, unix.S_IFREG, data) }

func (a *archive) dir(name string) { a.add(name, unix.S_IFDIR, nil) }

func (a *archive) add(name string, kind int, data []byte) {
	if name = filepath.Clean(name); !a.names[name] {
		a.names[name] = true
		a.dir(filepath.Dir(name))
		a.entry(name, kind|0o755, data)
	}
}

func (a *archive) entry(name string, mode int, data []byte) {
	header := []byte("070701")
	// inode, mode, user, group, links, time, size, four device numbers, size of the name, checksum
	for _, field := range []int{0, mode, 0, 0, 1, 0, len(data), 0, 0, 0, 0, len(name) + 1, 0} {
		header = fmt.Appendf(header, "%08x", field)
	}
	for _, part := range [][]byte{append(header, name+"\x00"...), data} {
		_, _ = a.w.Write(part) // Flush returns the error
		_, _ = a.w.Write(make([]byte, -len(part)&3))
	}
}

func (a *archive) close() error {
	a.entry("TRAILER!!!", 0, nil)
	return errors.Join(a.err, a.w.Flush())
}
