// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/plugin"
)

// agentName is the file name of the agent, in the directory of allod.
const agentName = "allod-agent"

// execAgent replaces this process by `allod-agent cni`, with the same environment and stdin.
// execAgent returns only if this fails. The error has CodeTryAgain for every verb: even a DEL must
// be repeated, because nothing was released.
func execAgent(c plugin.Conf, agentGone error) error {
	err := replaceProcess(c)
	return &agentapi.Error{
		Code:    agentapi.CodeTryAgain,
		Msg:     fmt.Sprintf("the node agent is unavailable: %v; direct mode has failed too: %v", agentGone, err),
		Details: "start the node agent, or install allod-agent beside allod, or set ipam.agentBinary to its path",
	}
}

// replaceProcess prepares stdin, and executes the agent. It never returns nil.
func replaceProcess(c plugin.Conf) error {
	path, err := agentPath(c)
	if err != nil {
		return err
	}
	if err := replayStdin(c.Raw); err != nil {
		return err
	}
	err = syscall.Exec(path, []string{path, "cni"}, os.Environ())
	return &os.PathError{Op: "exec", Path: path, Err: err}
}

func agentPath(c plugin.Conf) (string, error) {
	if c.AgentBinary != "" {
		return c.AgentBinary, nil
	}
	self, err := os.Executable()
	if err != nil {
		return "", fmt.Errorf("find allod's own path: %w", err)
	}
	return filepath.Join(filepath.Dir(self), agentName), nil
}

// replayStdin makes data the stdin of this process, in an anonymous file. A pipe has limited room,
// and after exec nobody could write the rest.
func replayStdin(data []byte) error {
	fd, err := unix.MemfdCreate("stdin", unix.MFD_CLOEXEC)
	if err != nil {
		return os.NewSyscallError("memfd_create", err)
	}
	f := os.NewFile(uintptr(fd), "stdin")
	defer f.Close() // file descriptor 0 keeps the file
	if _, err := f.Write(data); err != nil {
		return err
	}
	if _, err := f.Seek(0, io.SeekStart); err != nil {
		return err
	}
	const noFlags = 0 // without O_CLOEXEC, so that stdin stays open after exec
	return os.NewSyscallError("dup3", unix.Dup3(fd, unix.Stdin, noFlags))
}
