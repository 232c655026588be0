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

// openNetns is a network namespace. The open file keeps the namespace alive after its last process has
// ended.
type openNetns struct {
	file *os.File
	name string // "network namespace …", with its mount point or a process in it
}

// processLabel names a network namespace by a process in it.
type processLabel struct{ process }

func (h processLabel) String() string { return "of " + h.process.String() }

// hiddenNamespace is a mounted network namespace that could not be opened.
type hiddenNamespace struct {
	by    process
	mount netnsMount
}

// mountView identifies the set of mounts that a process sees. Processes with equal values see the
// same mounts.
type mountView struct{ namespace, root, rootMount uint64 }

func (l *hostScan) close() {
	for _, s := range l.namespaces {
		_ = s.file.Close() // it was only read
	}
}

// anyInode makes openNamespace accept whichever namespace it finds.
const anyInode = 0

// errHiddenByMount means that a path leads to another namespace than its mount says.
var errHiddenByMount = errors.New("another mount hides it: unmount that other mount")

// openNamespace adds the network namespace at path to l.namespaces, unless it is there already. To open the namespace
// it moves this thread into it. It returns errHiddenByMount if the inode is not want, unless want is anyInode.
func (l *hostScan) openNamespace(path string, want uint64, name fmt.Stringer) error {
	var st unix.Stat_t
	if err := unix.Stat(path, &st); err != nil {
		return fmt.Errorf("look at its network namespace: %w", err)
	}
	if want != anyInode && st.Ino != want {
		return errHiddenByMount
	}
	if _, known := l.namespaces[st.Ino]; known {
		return nil
	}
	if err := enterNamespaceAt(path); err != nil {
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
	if old, known := l.namespaces[st.Ino]; known { // the thread has changed its namespace since Stat
		_ = old.file.Close()
	}
	l.namespaces[st.Ino] = openNetns{f, "network namespace " + name.String()}
	return nil
}

// enterNamespaceAt moves this thread into the network namespace at path.
func enterNamespaceAt(path string) error {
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

// openThreadNamespaces opens the network namespaces of all threads of p. A thread can be in another namespace
// than its process, and can outlive the first thread.
func (l *hostScan) openThreadNamespaces(p process) error {
	threads, err := os.ReadDir(p.path("task"))
	if err != nil {
		return err
	}
	for _, t := range threads {
		path := filepath.Join(p.path("task"), t.Name(), "ns/net")
		if err := l.openNamespace(path, anyInode, processLabel{p}); err != nil && !isProcessGone(err) {
			return err
		}
	}
	return nil
}

// openMountedNamespaces opens the network namespaces in p's mounts. A container that is being started has no
// process yet, only a mounted namespace.
func (l *hostScan) openMountedNamespaces(p process) error {
	view, err := viewOf(p)
	if err != nil {
		return err
	}
	if l.scannedViews[view] {
		return nil
	}
	table, err := os.ReadFile(p.path("mountinfo"))
	if err != nil {
		return err
	}
	for _, m := range netnsMounts(table) {
		l.noteResident(m.inode, filepath.Base(m.where))
		if _, known := l.namespaces[m.inode]; known {
			continue
		}
		switch err := l.openNamespace(p.path("root")+m.where, m.inode, m); {
		case errors.Is(err, errHiddenByMount), isProcessGone(err): // unmounted meanwhile, or hidden
			l.hidden[m.inode] = hiddenNamespace{p, m}
		case err != nil:
			return l.noteUnread(fmt.Errorf("network namespace %s: %w", m, err))
		}
	}
	// Other processes with this view are skipped only if p still has the view now. If p has ended
	// meanwhile, its mounts may have been missed, and another process must show them.
	again, err := viewOf(p)
	if err != nil {
		return err
	}
	if again == view {
		// Without a rootMount, two different views may look the same.
		l.scannedViews[view] = view.rootMount != 0
	}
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
func (l *hostScan) noteHidden() {
	for inode, h := range l.hidden {
		if _, known := l.namespaces[inode]; known {
			continue
		}
		table, err := os.ReadFile(h.by.path("mountinfo"))
		if err != nil {
			l.noteError(h.by, err)
			continue
		}
		if slices.Contains(netnsMounts(table), h.mount) {
			err := l.noteUnread(fmt.Errorf("network namespace %s: %w", h.mount, errHiddenByMount))
			l.noteError(h.by, err)
		}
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
		if !ok {
			continue
		}
		if inode, err := strconv.ParseUint(strings.TrimSuffix(number, "]"), 10, 64); err == nil {
			out = append(out, netnsMount{inode, unescape.Replace(fields[4])})
		}
	}
	return out
}

// The kernel writes these characters of a mount point as octal numbers.
var unescape = strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`)
