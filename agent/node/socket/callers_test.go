// SPDX-License-Identifier: Apache-2.0

package socket

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/allod/allod/cni/agentapi"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// lines is a log output. A test receives the lines from it.
type lines chan string

func (l lines) Write(p []byte) (int, error) { l <- string(p); return len(p), nil }

func (l lines) logger() *slog.Logger { return slog.New(slog.NewTextHandler(l, nil)) }

// Only root and the agent's own user may call, even if the modes of the socket and its directories
// admit other users.
func TestOtherUsersAreRefused(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "s")
	l := listenAt(t, path)
	for _, p := range []string{filepath.Dir(dir), dir, path} {
		must(t, os.Chmod(p, 0o777))
	}
	said := make(lines, 1)
	d := limitCallers(l, 1, said.logger())
	uid := 65534
	if d.self != 0 { // this process cannot change its user, so change the agent's
		uid = os.Geteuid()
		d.self++
	}
	var accepting sync.WaitGroup
	accepting.Go(func() {
		if conn, err := d.Accept(); err == nil {
			conn.Close()
			t.Error("accepted")
		}
	})
	conn, err := dialAs(uid, path)
	must(t, err)
	defer conn.Close()
	if n, err := conn.Read(make([]byte, 1)); n != 0 || !errors.Is(err, io.EOF) {
		t.Errorf("read %d, %v; want the end", n, err)
	}
	if line := <-said; !strings.Contains(line, fmt.Sprintf("process %d runs as user %d", os.Getpid(), uid)) {
		t.Errorf("log: %s", line)
	}
	must(t, d.Close())
	accepting.Wait()
}

// dialAs connects as another user. On Linux the user belongs to the thread. The thread ends with
// its goroutine, because the goroutine never unlocks the thread.
func dialAs(uid int, path string) (conn net.Conn, err error) {
	var wg sync.WaitGroup
	wg.Go(func() {
		runtime.LockOSThread()
		const same = ^uintptr(0)
		if _, _, errno := syscall.RawSyscall(syscall.SYS_SETRESUID, same, uintptr(uid), same); errno != 0 {
			err = errno
			return
		}
		conn, err = net.Dial("unix", path)
	})
	wg.Wait()
	return conn, err
}

// If all slots are in use, further callers wait for a free one, and the log says so.
func TestCallersWaitForASlot(t *testing.T) {
	l := listenAt(t, filepath.Join(t.TempDir(), "s"))
	said := make(lines, 1)
	d := limitCallers(l, 1, said.logger())
	for range 3 {
		conn, err := net.Dial("unix", l.Addr().String())
		must(t, err)
		defer conn.Close()
	}
	first, err := d.Accept()
	must(t, err)
	accepted := make(chan error)
	go func() {
		second, err := d.Accept()
		if err == nil {
			defer second.Close()
		}
		accepted <- err
		_, err = d.Accept() // while the second has the slot
		accepted <- err
	}()
	if line := <-said; !strings.Contains(line, "limit=1") {
		t.Errorf("log: %s", line)
	}
	must(t, first.Close())
	first.Close() // frees no second slot
	must(t, <-accepted)
	must(t, d.Close())
	if err := <-accepted; !errors.Is(err, net.ErrClosed) {
		t.Errorf("closed while it was full: %v", err)
	}
}

// A starting node has hundreds of pods at once. All their requests are served at the same time.
func TestHundredsAtOnce(t *testing.T) {
	const n = 600
	var arrived sync.WaitGroup
	arrived.Add(n)
	c := serve(t, &crowd{arrived: &arrived})
	errs := make(chan error, n)
	for i := range n {
		go func() {
			errs <- c.Del(t.Context(), agentapi.DelRequest{Attachment: agentapi.Attachment{Network: "n", ContainerID: fmt.Sprint(i), IfName: "eth0"}})
		}()
	}
	for range n {
		if err := <-errs; err != nil {
			t.Error(err)
		}
	}
}

// crowd is a Backend whose Del blocks until all requests have arrived.
type crowd struct {
	recorder
	arrived *sync.WaitGroup
}

func (c *crowd) Del(context.Context, agentapi.DelRequest) error {
	c.arrived.Done()
	c.arrived.Wait()
	return nil
}

// pipes is a listener in memory. Its connections use the clock of a synctest bubble.
type pipes struct {
	conns  chan net.Conn
	closed chan struct{}
	close  func()
}

func newPipes() pipes {
	closed := make(chan struct{})
	return pipes{conns: make(chan net.Conn), closed: closed, close: sync.OnceFunc(func() { close(closed) })}
}

func (p pipes) Accept() (net.Conn, error) {
	select {
	case conn := <-p.conns:
		return conn, nil
	case <-p.closed:
		return nil, net.ErrClosed
	}
}

func (p pipes) Close() error { p.close(); return nil }

func (p pipes) Addr() net.Addr { return &net.UnixAddr{Name: "pipe"} }

// Reading a request has a time limit. Serving a request has none.
func TestOnlyTheArrivalOfARequestIsLimited(t *testing.T) {
	const whole = `{"network":"n","containerID":"c","ifName":"eth0"}`
	header := func(length int) string {
		return fmt.Sprintf("POST %s HTTP/1.1\r\nHost: agent\r\nContent-Type: %s\r\nContent-Length: %d\r\n\r\n", agentapi.PathDel, agentapi.ContentType, length)
	}
	for name, tt := range map[string]struct {
		sent string
		took time.Duration
		want string
	}{
		"nothing":             {"", readTimeout, ""},
		"a part of a header":  {"POST / HTTP/1.1\r\nHost", readTimeout, ""},
		"a part of a body":    {header(len(whole)) + whole[:20], readTimeout, " 400 "},
		"all, and a slow Del": {header(len(whole)) + whole, time.Hour, " 200 "},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithCancel(t.Context())
				l := newPipes()
				served := make(chan error)
				go func() { served <- serveUntil(ctx, l, Handler(slow{}), slog.New(slog.DiscardHandler)) }()
				mine, theirs := net.Pipe()
				l.conns <- theirs
				start := time.Now()
				go func() { _, _ = io.WriteString(mine, tt.sent) }()
				reply, _ := io.ReadAll(mine)
				if took := time.Since(start).Truncate(time.Second); took != tt.took || !strings.Contains(string(reply), tt.want) {
					t.Errorf("after %v: %q; want %q after %v", took, reply, tt.want, tt.took)
				}
				cancel()
				if err := <-served; err != nil {
					t.Error(err)
				}
			})
		})
	}
}

// slow is a Backend whose Del takes an hour.
type slow struct{ agentapi.Backend }

func (slow) Del(ctx context.Context, _ agentapi.DelRequest) error {
	select {
	case <-time.After(time.Hour):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
