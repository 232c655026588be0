// SPDX-License-Identifier: Apache-2.0

package lab

import (
	"fmt"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/allod/allod/test/fixture"
)

// Daemon is a node agent, a policy enforcer or the collector. It can start again after its end.
type Daemon struct {
	*fixture.Mode          // the latest process; nil before the first Start
	CallLog       string   // file with the calls of all its processes to the API server
	Binary        string   // of the next process
	Args          []string // the mode and the flags that every process has
	Env           []string // further environment variables of the next process

	start   func(flags []string) (*fixture.Mode, error)
	earlier string // the log of the earlier processes
}

func (l *Lab) newDaemon(place fixture.Place, dir, mode string, args ...string) *Daemon {
	d := &Daemon{CallLog: filepath.Join(dir, mode+".calls"), Binary: l.Operator.Binary, Args: append([]string{mode}, args...)}
	d.start = func(flags []string) (*fixture.Mode, error) {
		return fixture.StartModeIn(place, d.Binary, append([]string{"ALLOD_CALL_LOG=" + d.CallLog}, d.Env...),
			mode, slices.Concat(d.Args[1:], []string{"--http-address", "127.0.0.1:0"}, flags)...)
	}
	l.atClose(d.Kill)
	return d
}

// Start starts a process with further flags, and returns when it listens. A process that still
// runs is killed first.
func (d *Daemon) Start(flags ...string) error {
	d.Kill()
	next, err := d.start(flags)
	if err == nil {
		d.earlier, d.Mode = d.Log(), next
	}
	return err
}

// Stop ends the process as a kubelet does, and waits for its end. The exit code must be 0.
func (d *Daemon) Stop() error {
	if code := d.End(syscall.SIGTERM); code != 0 {
		return fmt.Errorf("allod-agent: exit %d after SIGTERM:\n%s", code, d.Mode.Log())
	}
	return nil
}

// Kill ends the process at once, if one runs.
func (d *Daemon) Kill() {
	if d.Mode != nil {
		d.End(syscall.SIGKILL)
	}
}

// IsRunning reports whether a process runs.
func (d *Daemon) IsRunning() bool {
	if d.Mode == nil {
		return false
	}
	select {
	case <-d.Done():
		return false
	default:
		return true
	}
}

// Log returns the log of all processes so far.
func (d *Daemon) Log() string {
	if d.Mode == nil {
		return ""
	}
	return d.earlier + d.Mode.Log()
}
