// SPDX-License-Identifier: Apache-2.0

package containers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
)

// Evidence is what shows that containers run on a host.
type Evidence struct {
	// Containers has the container IDs that were found, each with a process that names it.
	Containers map[string]string
	// Addresses has the addresses of all interfaces, each with its place: "network namespace …".
	Addresses map[netip.Addr]string
	// Interfaces are those of the host and its containers, sorted by address and namespace. An interface
	// that a CNI DEL is removing right now is left out.
	Interfaces []Interface
	// Unread, unless nil, names a network namespace that exists, but whose interfaces could not be read.
	// Unlike the error of Look, it ignores unreadable processes. Such a process hides no interface,
	// because runtimes also mount the namespaces of their containers.
	Unread error
}

// ErrPartOfHost means that this process runs in a container and cannot see the processes of the
// host.
var ErrPartOfHost = errors.New("this process runs in a container and cannot see the processes outside")

// initialPIDNamespace is the inode of the machine's first PID namespace (PROC_PID_INIT_INO in the kernel's
// proc_ns.h).
const initialPIDNamespace = 0xEFFFFFFC

// Whole returns ErrPartOfHost unless this process can see all processes of the machine.
func Whole() error {
	var st unix.Stat_t
	if err := unix.Stat("/proc/self/ns/pid", &st); err != nil {
		return fmt.Errorf("PID namespace of this process: %w", err)
	}
	if st.Ino != initialPIDNamespace {
		return ErrPartOfHost
	}
	return nil
}

// Look looks for signs of containers. ids are the container IDs to look for. The error names a
// process or namespace that could not be read: a container may then run without a sign.
//
// Look finds every container that had its address before Look began and runs until Look returns.
// While its main plugin still runs, the plugin's process names the container. After that, the
// interface has the address, and Look reads the addresses after all processes.
func Look(ctx context.Context, ids []string) (evidence Evidence, err error) {
	onSpareThread(func() { evidence, err = scanHost(ctx, ids) })
	return evidence, err
}

// onSpareThread runs f on a thread that Go ends afterwards, so that f may move it into other network namespaces.
func onSpareThread(f func()) {
	var thread sync.WaitGroup
	thread.Go(func() {
		runtime.LockOSThread()
		if unix.Gettid() != unix.Getpid() {
			f()
			return
		}
		// Go cannot end the main thread, which would keep a container's namespace alive and stand for the whole
		// process in /proc. While this goroutine holds it, the next one gets another.
		defer runtime.UnlockOSThread()
		onSpareThread(f)
	})
	thread.Wait()
}

// scanHost does the work of Look. The caller must have locked its thread, and must not reuse it.
func scanHost(ctx context.Context, ids []string) (Evidence, error) {
	l := hostScan{
		ids:        newIDSet(ids),
		evidence:   Evidence{Containers: map[string]string{}, Addresses: map[netip.Addr]string{}},
		namespaces: map[uint64]openNetns{}, scannedViews: map[mountView]bool{}, hidden: map[uint64]hiddenNamespace{},
		residents: map[uint64][]string{}, deleting: map[interfaceKey]bool{},
	}
	defer l.close()
	host, err := NamespaceAt("/proc/thread-self/ns/net")
	if err != nil {
		return l.evidence, fmt.Errorf("network namespace of this process: %w", err)
	}
	entries, err := os.ReadDir("/proc")
	if err != nil {
		return l.evidence, err
	}
	for _, e := range entries {
		pid, err := strconv.Atoi(e.Name())
		if err != nil {
			continue // The entry is not a process.
		}
		if err := context.Cause(ctx); err != nil {
			return l.evidence, err
		}
		l.scanProcess(process(pid))
	}
	l.noteHidden()
	l.readInterfaces(host)
	return l.evidence, l.summarizeErrors()
}

// hostScan is the state of one call of Look.
type hostScan struct {
	ids          idSet
	evidence     Evidence
	namespaces   map[uint64]openNetns       // by inode
	scannedViews map[mountView]bool         // the mount tables that need not be read again
	hidden       map[uint64]hiddenNamespace // by inode
	errs         []error

	residents map[uint64][]string   // see Interface.Containers
	deleting  map[interfaceKey]bool // the interfaces that a running CNI DEL is removing
}

// process is the ID of a process.
type process int

func (p process) path(name string) string { return filepath.Join("/proc", strconv.Itoa(int(p)), name) }

func (p process) String() string {
	name, err := os.ReadFile(p.path("comm"))
	if err != nil {
		return fmt.Sprintf("process %d", int(p))
	}
	return fmt.Sprintf("process %d (%s)", int(p), strings.TrimSpace(string(name)))
}

// isProcessGone reports whether err means that a process has ended. EINVAL comes from the mounts of a
// process that has ended and that its parent has not waited for.
func isProcessGone(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ESRCH) || errors.Is(err, syscall.EINVAL)
}

// noteError stores an error. An error of a process that has ended is left out.
func (l *hostScan) noteError(what fmt.Stringer, err error) {
	if err != nil && !isProcessGone(err) {
		l.errs = append(l.errs, fmt.Errorf("%s: %w", what, err))
	}
}

// noteUnread stores the error of an unreadable network namespace in Evidence.Unread, unless an earlier error is there.
// It returns err.
func (l *hostScan) noteUnread(err error) error {
	l.evidence.Unread = cmp.Or(l.evidence.Unread, err)
	return err
}

// summarizeErrors returns the first error and the number of further ones.
func (l *hostScan) summarizeErrors() error {
	if len(l.errs) == 0 {
		return nil
	}
	err := l.errs[0]
	if more := len(l.errs) - 1; more > 0 {
		err = fmt.Errorf("%w (and %d more)", err, more)
	}
	if errors.Is(err, fs.ErrPermission) {
		err = fmt.Errorf("%w; run this as root, with all capabilities", err)
	}
	return err
}

// scanProcess looks for signs in p. An error in one part does not stop the others: when the first
// thread of a process has ended, the other threads still show their network namespace.
func (l *hostScan) scanProcess(p process) {
	l.scanContainerIDs(p)
	l.noteError(p, l.openMountedNamespaces(p))
	l.noteError(p, l.openThreadNamespaces(p))
}

// scanContainerIDs stores the container IDs that p names in its environment, its command line or its cgroup. If p is
// a CNI plugin that serves a DEL, it also notes the interface that is being removed.
//
// A process whose first thread has ended has no environment, but is still in its container's cgroup.
func (l *hostScan) scanContainerIDs(p process) {
	read := func(name string) []byte {
		text, err := os.ReadFile(p.path(name))
		l.noteError(p, err)
		return text
	}
	environ := read("environ")
	if id := lookUpVariable(environ, "CNI_CONTAINERID"); l.ids.ids[id] {
		l.evidence.Containers[id] = p.String()
	}
	if lookUpVariable(environ, "CNI_COMMAND") == "DEL" {
		if namespace, err := NamespaceAt(p.path("root") + lookUpVariable(environ, "CNI_NETNS")); err == nil {
			l.deleting[interfaceKey{namespace, lookUpVariable(environ, "CNI_IFNAME")}] = true
		}
	}
	for _, id := range l.ids.findIn(read("cmdline")) {
		l.evidence.Containers[id] = p.String()
	}
	for _, id := range l.ids.findIn(cgroupPaths(read("cgroup"))) {
		l.evidence.Containers[id] = p.String()
		if namespace, err := NamespaceAt(p.path("ns/net")); err == nil {
			l.noteResident(namespace, id)
		}
	}
}

// noteResident stores that a network namespace belongs to the container id, if id is among the IDs passed to Look.
func (l *hostScan) noteResident(namespace uint64, id string) {
	if l.ids.ids[id] && !slices.Contains(l.residents[namespace], id) {
		l.residents[namespace] = append(l.residents[namespace], id)
	}
}
