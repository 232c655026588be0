// SPDX-License-Identifier: Apache-2.0

package containers

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// Look finds a process by the container ID in its environment or command line. A process of another
// user that cannot be read is an error, and the other processes are still found. The tests of
// ./test/netns run Look on whole hosts.
func TestLook(t *testing.T) {
	// Random IDs: any fixed word may be in a command line of this machine.
	inEnvironment, inArguments, nowhere := rand.Text(), rand.Text(), rand.Text()
	for _, cmd := range []*exec.Cmd{
		{Path: "/bin/sh", Args: []string{"sh", "-c", "echo; read line"}, Env: []string{"CNI_CONTAINERID=" + inEnvironment}},
		{Path: "/bin/sh", Args: []string{"sh", "-c", "echo; read line", "monitor", inArguments}, Env: []string{}},
	} {
		in, errIn := cmd.StdinPipe()
		out, errOut := cmd.StdoutPipe()
		if err := errors.Join(errIn, errOut, cmd.Start()); err != nil {
			t.Fatal(err)
		}
		defer func() { _ = errors.Join(in.Close(), cmd.Wait()) }()
		if _, err := out.Read(make([]byte, 1)); err != nil { // the process runs
			t.Fatal(err)
		}
	}
	evidence, err := Look(t.Context(), []string{inEnvironment, inArguments, nowhere})
	for id, process := range map[string]string{inEnvironment: "(sh)", inArguments: "(sh)", nowhere: ""} {
		if by := evidence.Containers[id]; !strings.Contains(by, process) || (by == "") != (process == "") {
			t.Errorf("%s: named by %q, want %q (%v)", id, by, process, err)
		}
	}
}

// The error names the process and the part that could not be read, and says what to do. A process
// that has ended is no error.
func TestUnseen(t *testing.T) {
	var l hostScan
	const nobody = process(1 << 30) // no kernel gives such an ID
	l.scanProcess(nobody)
	if err := l.summarizeErrors(); err != nil {
		t.Errorf("a process that ended: %v", err)
	}
	l.noteError(nobody, fmt.Errorf("look at its mounts: %w", syscall.EACCES))
	l.noteError(nobody, errHiddenByMount)
	const want = "process 1073741824: look at its mounts: permission denied (and 1 more); run this as root, with all capabilities"
	if err := l.summarizeErrors(); err == nil || err.Error() != want {
		t.Errorf("%v; want %s", err, want)
	}
}

// A main thread that stayed in a container's namespace would keep its IP in use after the container has ended (INV-3).
func TestScanNeverMovesTheMainThread(t *testing.T) {
	for range 500 {
		var thread int
		if onSpareThread(func() { thread = unix.Gettid() }); thread == 0 || thread == unix.Getpid() {
			t.Fatalf("the scan ran on thread %d of process %d", thread, unix.Getpid())
		}
	}
}
