// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"
	"k8s.io/client-go/kubernetes"

	"github.com/allod/allod/test/fixture"
)

// launch starts binary with a log file in dir.
func launch(dir, binary string, args ...string) (*fixture.Process, error) {
	cmd := exec.Command(binary, args...)
	cmd.Dir = dir
	// Fewer garbage collections save a fifth of an API server's CPU time, for 100 MB more memory.
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + dir, "GOGC=400", "GOMEMLIMIT=3GiB"}
	return fixture.Launch(cmd, filepath.Join(dir, filepath.Base(binary)+".log"))
}

// port is a port on loopback that no other program gets while the value exists: neither before
// a process listens on it, nor between the end of one process and the start of the next.
type port struct {
	number string
	held   *os.File // a socket that does not listen, so that other sockets may share its port
}

func newPort() (*port, error) {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("port: %w", err)
	}
	p := &port{held: os.NewFile(uintptr(fd), "port")}
	err = errors.Join(
		unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1),
		unix.Bind(fd, &unix.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}))
	if err != nil {
		return nil, fmt.Errorf("port: %w", err)
	}
	at, err := unix.Getsockname(fd)
	if err != nil {
		return nil, fmt.Errorf("port: %w", err)
	}
	p.number = strconv.Itoa(at.(*unix.SockaddrInet4).Port)
	return p, nil
}

// StartProfile writes a CPU profile of the API server's next seconds to a file. The server needs the flag --profiling.
// wait returns when the file is written.
func (s *Server) StartProfile(t testing.TB, file string, length time.Duration) (wait func()) {
	var saving sync.WaitGroup
	saving.Go(func() {
		client, err := kubernetes.NewForConfig(s.Config())
		if err != nil {
			t.Error(err)
			return
		}
		profile, err := client.RESTClient().Get().AbsPath("/debug/pprof/profile").Param("seconds", fmt.Sprint(int(length.Seconds()))).DoRaw(t.Context())
		if err := errors.Join(err, os.WriteFile(file, profile, 0o644)); err != nil {
			t.Error(err)
		}
	})
	return saving.Wait
}
