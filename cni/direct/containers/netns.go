// SPDX-License-Identifier: Apache-2.0

package containers

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// space is a network namespace. The open file keeps the namespace alive after its last process has
// ended.
type space struct {
	file *os.File
	name string // "network namespace …", with its mount point or a process in it
}

// home names a network namespace by a process in it.
type home struct{ process }

func (h home) String() string { return "of " + h.process.String() }

// hiddenSpace is a mounted network namespace that could not be opened.
type hiddenSpace struct {
	by    process
	mount netnsMount
}

// mountView identifies the set of mounts that a process sees. Processes with equal values see the
// same mounts.
type mountView struct{ namespace, root, rootMount uint64 }

func (l *look) close() {
	for _, s := range l.spaces {
		_ = s.file.Close() // it was only read
	}
}

// errOther means that a path leads to another namespace than its mount says.
var errOther = errors.New("another mount hides it: unmount that other mount")

// open stores the network namespace at path, with an open file. It returns errOther if want is not
// 0 and the namespace has another inode.
func (l *look) open(path string, want uint64, name fmt.Stringer) error {
	var st unix.Stat_t
	if err := unix.Stat(path, &st); err != nil {
		return fmt.Errorf("look at its network namespace: %w", err)
	}
	if want != 0 && st.Ino != want {
		return errOther
	}
	if _, known := l.spaces[st.Ino]; known {
		return nil
	}
	if err := enter(path); err != nil {
		return err
	}
	// Do not keep path itself open: nobody could unmount the namespace there.
	f, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return err
	}
	if err := unix.Fstat(int(f.Fd()), &st); err != nil {
		return errors.Join(err, f.Close())
	}
	if old, known := l.spaces[st.Ino]; known { // the thread has changed its namespace since Stat
		_ = old.file.Close()
	}
	l.spaces[st.Ino] = space{f, "network namespace " + name.String()}
	return nil
}

// enter moves this thread into the network namespace at path.
func enter(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := unix.Setns(int(f.Fd()), unix.CLONE_NEWNET); err != nil {
		return fmt.Errorf("enter its network namespace: %w", err)
	}
	return nil
}

// threads opens the network namespaces of all threads of p. A thread can be in another namespace
// than its process, and can outlive the first thread.
func (l *look) threads(p process) error {
	threads, err := os.ReadDir(p.path("task"))
	if err != nil {
		return err
	}
	for _, t := range threads {
		if err := l.open(filepath.Join(p.path("task"), t.Name(), "ns/net"), 0, home{p}); err != nil && !ended(err) {
			return err
		}
	}
	return nil
}

// mounted opens the network namespaces in p's mounts. A container that is being started has no
// process yet, only a mounted namespace.
func (l *look) mounted(p process) error {
	view, err := viewOf(p)
	if err != nil || l.mounts[view] {
		return err
	}
	table, err := os.ReadFile(p.path("mountinfo"))
	if err != nil {
		return err
	}
	for _, m := range netnsMounts(table) {
		l.noteResident(m.inode, filepath.Base(m.where))
		if _, known := l.spaces[m.inode]; known {
			continue
		}
		switch err := l.open(p.path("root")+m.where, m.inode, m); {
		case errors.Is(err, errOther), ended(err): // unmounted meanwhile, or hidden
			l.hidden[m.inode] = hiddenSpace{p, m}
		case err != nil:
			return l.noteUnread(fmt.Errorf("network namespace %s: %w", m, err))
		}
	}
	// Stored last: if p ended before this, another process must show the same mounts.
	if again, err := viewOf(p); err != nil || again != view {
		return err
	}
	l.mounts[view] = view.rootMount != 0
	return nil
}

// viewOf returns the mountView of p. rootMount is 0 before Linux 5.8, which does not report it.
func viewOf(p process) (mountView, error) {
	var ns unix.Stat_t
	if err := unix.Stat(p.path("ns/mnt"), &ns); err != nil {
		return mountView{}, fmt.Errorf("look at its mounts: %w", err)
	}
	var root unix.Statx_t
	if err := unix.Statx(unix.AT_FDCWD, p.path("root"), 0, unix.STATX_INO|unix.STATX_MNT_ID, &root); err != nil {
		return mountView{}, fmt.Errorf("look at its root: %w", err)
	}
	return mountView{ns.Ino, root.Ino, root.Mnt_id}, nil
}

// noteHidden reports the mounted namespaces that still exist and could not be opened.
func (l *look) noteHidden() {
	for inode, h := range l.hidden {
		if _, known := l.spaces[inode]; known {
			continue
		}
		table, err := os.ReadFile(h.by.path("mountinfo"))
		if err == nil && slices.Contains(netnsMounts(table), h.mount) {
			err = l.noteUnread(fmt.Errorf("network namespace %s: %w", h.mount, errOther))
		}
		l.note(h.by, err)
	}
}

// netnsMount is a mounted network namespace.
type netnsMount struct {
	inode uint64
	where string
}

func (m netnsMount) String() string { return m.where }

// netnsMounts returns the network namespaces in a mountinfo file (see proc(5)). Their lines are
// like "36 35 0:4 net:[4026532563] /run/netns/web rw shared:5 - nsfs nsfs rw".
func netnsMounts(table []byte) []netnsMount {
	var out []netnsMount
	for line := range bytes.Lines(table) {
		fields := strings.Fields(string(line))
		if len(fields) < 5 {
			continue
		}
		number, ok := strings.CutPrefix(fields[3], "net:[")
		inode, err := strconv.ParseUint(strings.TrimSuffix(number, "]"), 10, 64)
		if ok && err == nil {
			out = append(out, netnsMount{inode, unescape.Replace(fields[4])})
		}
	}
	return out
}

// The kernel writes these characters of a mount point as octal numbers.
var unescape = strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`)
