// SPDX-License-Identifier: Apache-2.0

package socket

import (
	"errors"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

// leave creates a socket at path without a listener, like a killed agent leaves one.
func leave(t *testing.T, path string) {
	t.Helper()
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: path})
	if err != nil {
		t.Fatal(err)
	}
	l.SetUnlinkOnClose(false)
	l.Close()
}

func connects(path string) bool {
	conn, err := net.Dial("unix", path)
	if err == nil {
		conn.Close()
	}
	return err == nil
}

// Listen replaces a socket without a listener, and no other file.
func TestListenAtAPathThatIsTaken(t *testing.T) {
	for name, tt := range map[string]struct {
		there func(t *testing.T, path string)
		want  string // part of the error; "": success
	}{
		"nothing":             {func(*testing.T, string) {}, ""},
		"what a killed left":  {leave, ""},
		"another's socket":    {func(t *testing.T, path string) { listenAt(t, path) }, ErrInUse.Error()},
		"a file":              {func(t *testing.T, path string) { write(t, path) }, "not a socket"},
		"a folder":            {func(t *testing.T, path string) { must(t, os.Mkdir(path, 0o755)) }, "not a socket"},
		"a link":              {func(t *testing.T, path string) { leave(t, path+"2"); must(t, os.Symlink(path+"2", path)) }, "not a socket"},
		"a socket of packets": {packets, "whether a process listens"},
		"a lock that is none": {func(t *testing.T, path string) { must(t, os.Mkdir(path+".lock", 0o755)) }, "is a directory"},
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "s")
			tt.there(t, path)
			before, _ := os.Lstat(path)
			l, err := Listen(path)
			if tt.want == "" {
				must(t, err)
				if !connects(path) || l.Addr().String() != path {
					t.Errorf("%s does not answer", l.Addr())
				}
				must(t, l.Close())
				if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
					t.Errorf("after Close: %v", err)
				}
				return
			}
			if err == nil || !strings.Contains(err.Error(), tt.want) || !strings.Contains(err.Error(), path) {
				t.Errorf("got %v, want %q and the path", err, tt.want)
			}
			if after, _ := os.Lstat(path); before != nil && !os.SameFile(before, after) {
				t.Error("what was there is gone")
			}
		})
	}
}

func TestListenRefusesAPath(t *testing.T) {
	for path, want := range map[string]string{
		"":                             "absolute",
		"agent.sock":                   "absolute",
		"@agent":                       "absolute", // an abstract socket has no mode
		"/" + strings.Repeat("x", 107): "108 bytes",
	} {
		if _, err := Listen(path); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", path, err, want)
		}
	}
}

// The socket has mode 0600 at every moment, with any umask, so only its owner can connect.
func TestListenIsPrivateFromTheStart(t *testing.T) {
	defer syscall.Umask(syscall.Umask(0))
	path := filepath.Join(t.TempDir(), "run", "s")
	var (
		seen    atomic.Int32 // how often the socket existed
		stop    atomic.Bool
		looking sync.WaitGroup
	)
	looking.Go(func() {
		for !stop.Load() {
			info, err := os.Lstat(path)
			if err != nil {
				continue
			}
			seen.Add(1)
			if info.Mode() != fs.ModeSocket|0o600 {
				t.Errorf("mode %v", info.Mode())
				return
			}
		}
	})
	defer looking.Wait()
	defer stop.Store(true)
	for seen.Load() < 1000 && !t.Failed() {
		l, err := Listen(path)
		must(t, err)
		must(t, l.Close())
	}
}

// If several agents start at once after a killed one, one listens and the others get ErrInUse.
// After the end of that agent another can listen.
func TestListenOnceAtATime(t *testing.T) {
	path := filepath.Join(t.TempDir(), "s")
	leave(t, path)
	for range 50 {
		var (
			start, done sync.WaitGroup
			listeners   = make([]net.Listener, 8)
			errs        = make([]error, len(listeners))
		)
		start.Add(1)
		for i := range listeners {
			done.Go(func() {
				start.Wait()
				listeners[i], errs[i] = Listen(path)
			})
		}
		start.Done()
		done.Wait()
		var won net.Listener
		for i, l := range listeners {
			switch {
			case errs[i] == nil && won == nil:
				won = l
			case errs[i] == nil:
				t.Fatal("two listen")
			case !errors.Is(errs[i], ErrInUse):
				t.Fatal(errs[i])
			}
		}
		if won == nil {
			t.Fatal("nobody listens")
		}
		if !connects(path) {
			t.Fatal("who listens cannot be reached")
		}
		must(t, won.Close())
	}
}

// A late second Close leaves the next agent's socket alone.
func TestListenerClosesItsOwnSocket(t *testing.T) {
	path := filepath.Join(t.TempDir(), "s")
	first := listenAt(t, path)
	must(t, first.Close())
	listenAt(t, path)
	first.Close()
	if !connects(path) {
		t.Error("the second agent's socket is gone")
	}
}

func listenAt(t *testing.T, path string) net.Listener {
	t.Helper()
	l, err := Listen(path)
	must(t, err)
	t.Cleanup(func() { l.Close() })
	return l
}

func write(t *testing.T, path string) {
	t.Helper()
	must(t, os.WriteFile(path, []byte("mine"), 0o600))
}

func packets(t *testing.T, path string) {
	t.Helper()
	c, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: path, Net: "unixgram"})
	must(t, err)
	t.Cleanup(func() { c.Close() })
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// If somebody removes or replaces the socket's file, no plugin reaches the agent, and Serve ends
// with an error. Serve does not remove the new file.
func TestServeEndsWithItsSocket(t *testing.T) {
	for name, replace := range map[string]bool{"removed": false, "replaced": true} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "s")
			l := listenAt(t, path)
			l.(*listener).interval = time.Millisecond
			must(t, os.Remove(path))
			if replace {
				must(t, os.Remove(path+".lock"))
				listenAt(t, path)
			}
			err := Serve(t.Context(), l, &recorder{}, slog.New(slog.DiscardHandler))
			if err == nil || !strings.Contains(err.Error(), "start it again") {
				t.Errorf("Serve: %v", err)
			}
			if _, err := os.Lstat(path); replace != (err == nil) {
				t.Errorf("afterwards: %v", err)
			}
		})
	}
}
