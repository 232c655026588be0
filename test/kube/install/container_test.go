// SPDX-License-Identifier: Apache-2.0

//go:build integration

package install

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// containerVariable makes a process of this test binary become a container.
const containerVariable = "ALLOD_TEST_CONTAINER"

// container is a process with its own root, as a runtime makes one.
type container struct {
	Root     string   // directory that is "/" for the process
	ReadOnly bool     // the root is read-only, the mounts are not
	Mounts   []mount  // in order
	Caps     []string // capabilities that it has; nil: all
	Args     []string // [0] is a path inside
	Env      []string
}

type mount struct {
	From, To string // a path outside, and an existing path inside
	ReadOnly bool
}

// prepareRoot makes the mount points that every container has.
func prepareRoot(t *testing.T, root string) {
	t.Helper()
	must(t, errors.Join(os.MkdirAll(filepath.Join(root, "dev"), 0o755), os.MkdirAll(filepath.Join(root, "proc"), 0o755),
		os.WriteFile(filepath.Join(root, "dev/null"), nil, 0o600)))
}

// command returns the container's process, not started yet.
func (c container) command(t *testing.T) *exec.Cmd {
	t.Helper()
	prepareRoot(t, c.Root)
	spec, err := json.Marshal(c)
	must(t, err)
	self, err := os.Executable()
	must(t, err)
	cmd := exec.CommandContext(t.Context(), self)
	cmd.Env = []string{containerVariable + "=" + string(spec)}
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNS | ownNetwork(c.Args)}
	return cmd
}

// ownNetwork returns the flag of clone that keeps an uninstall away from the machine's links and
// routes. Other commands need the machine's network to reach the API server.
func ownNetwork(args []string) uintptr {
	if slices.Contains(args, "uninstall") {
		return syscall.CLONE_NEWNET
	}
	return 0
}

// run executes the container and returns its output.
func (c container) run(t *testing.T, stdin string) (stdout, stderr string, err error) {
	t.Helper()
	cmd := c.command(t)
	var out, errs bytes.Buffer
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(stdin), &out, &errs
	err = cmd.Run()
	return out.String(), errs.String(), err
}

var capabilities = map[string]uintptr{"DAC_OVERRIDE": unix.CAP_DAC_OVERRIDE, "NET_ADMIN": unix.CAP_NET_ADMIN, "NET_RAW": unix.CAP_NET_RAW}

// becomeContainer replaces this process by the container that spec describes. The process has
// its own mount namespace.
func becomeContainer(spec string) error {
	runtime.LockOSThread() // capabilities belong to a thread
	var c container
	if err := json.Unmarshal([]byte(spec), &c); err != nil {
		return err
	}
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
		return fmt.Errorf("private mounts: %w", err)
	}
	mounts := append([]mount{{c.Root, "/", c.ReadOnly}, {"/dev/null", "/dev/null", false}, {"/proc", "/proc", false}}, c.Mounts...)
	for _, m := range mounts {
		to := filepath.Join(c.Root, m.To)
		if err := unix.Mount(m.From, to, "", unix.MS_BIND, ""); err != nil {
			return fmt.Errorf("mount %s at %s: %w", m.From, to, err)
		}
	}
	for _, m := range mounts {
		if m.ReadOnly {
			if err := unix.Mount("", filepath.Join(c.Root, m.To), "", unix.MS_BIND|unix.MS_REMOUNT|unix.MS_RDONLY, ""); err != nil {
				return fmt.Errorf("%s read-only: %w", m.To, err)
			}
		}
	}
	if err := errors.Join(unix.Chroot(c.Root), unix.Chdir("/")); err != nil {
		return fmt.Errorf("root: %w", err)
	}
	if c.Caps != nil {
		if err := keepCapabilities(c.Caps); err != nil {
			return err
		}
	}
	return fmt.Errorf("%s: %w", c.Args[0], unix.Exec(c.Args[0], c.Args, c.Env))
}

// keepCapabilities removes all other capabilities from this thread and its future program.
func keepCapabilities(names []string) error {
	var keep []uintptr
	for _, name := range names {
		number, ok := capabilities[name]
		if !ok {
			return fmt.Errorf("capability %s is not known to the tests", name)
		}
		keep = append(keep, number)
	}
	for number := uintptr(0); ; number++ {
		if slices.Contains(keep, number) {
			continue
		}
		err := unix.Prctl(unix.PR_CAPBSET_DROP, number, 0, 0, 0)
		if errors.Is(err, unix.EINVAL) && number > 30 {
			break // the kernel has no more
		}
		if err != nil {
			return fmt.Errorf("drop capability %d: %w", number, err)
		}
	}
	return unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0)
}
