// SPDX-License-Identifier: Apache-2.0

package monitoring

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func get(t *testing.T, url string) (status int, body string) {
	t.Helper()
	resp, err := http.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(text)
}

func quiet() *slog.Logger { return slog.New(slog.DiscardHandler) }

func TestEndpoints(t *testing.T) {
	registry := prometheus.NewRegistry()
	NewMetrics(registry, "v1").WatchDelQueue(func() (DelQueue, error) { return DelQueue{}, errors.New("scripted") })
	for name, tt := range map[string]struct {
		pprof  bool
		path   string
		status int
		body   string
	}{
		"alive":                           {path: "/healthz", status: 200, body: "ok\n"},
		"ready":                           {path: "/readyz", status: 200, body: "ok\n"},
		"metrics, one of which is broken": {path: "/metrics", status: 200, body: `ipam_build_info{version="v1"} 1`},
		"no profiles":                     {path: "/debug/pprof/", status: 404},
		"profiles":                        {pprof: true, path: "/debug/pprof/", status: 200, body: "goroutine"},
		"a profile":                       {pprof: true, path: "/debug/pprof/goroutine?debug=1", status: 200, body: "monitoring.Server.Serve"},
		"nothing":                         {path: "/", status: 404},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				status, body := ask(t, Server{Metrics: registry, Pprof: tt.pprof, Log: quiet()}, "GET "+tt.path+" HTTP/1.0\r\n\r\n")
				if status != tt.status || !strings.Contains(body, tt.body) {
					t.Errorf("%d: %s", status, body)
				}
			})
		})
	}
}

func TestReadyz(t *testing.T) {
	check := func(name string, err error) Check {
		return Check{Name: name, Run: func(context.Context) error { return err }}
	}
	warns := func(c Check) Check { c.Warns = true; return c }
	store, pods, queue := check("store", nil), check("pods", errors.New("not in sync\nyet")), warns(check("queue", errors.New("2 dead letters")))
	for name, tt := range map[string]struct {
		checks []Check
		query  string
		status int
		body   string
	}{
		"all is well":             {[]Check{store}, "", 200, "ok\n"},
		"all is well, in detail":  {[]Check{store, store}, "?verbose", 200, "[+] store\n[+] store\n"},
		"a warning":               {[]Check{store, queue}, "", 200, "ok\n"},
		"a warning, in detail":    {[]Check{store, queue}, "?verbose=1", 200, "[+] store\n[!] queue: 2 dead letters\n"},
		"not ready":               {[]Check{store, pods, queue}, "", 503, "[-] pods: not in sync; yet\n"},
		"not ready, in detail":    {[]Check{store, pods, queue}, "?verbose", 503, "[+] store\n[-] pods: not in sync; yet\n[!] queue: 2 dead letters\n"},
		"a check that looks long": {[]Check{{Name: "slow", Run: func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }}}, "", 503, "[-] slow: context deadline exceeded\n"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				status, body := ask(t, Server{Ready: tt.checks, Log: quiet(), Metrics: prometheus.NewRegistry()}, "GET /readyz"+tt.query+" HTTP/1.0\r\n\r\n")
				if status != tt.status || body != tt.body {
					t.Errorf("%d: %q", status, body)
				}
			})
		})
	}
}

// A connection without a request is closed. A long profile is not.
func TestTimeouts(t *testing.T) {
	s := Server{Log: quiet(), Metrics: prometheus.NewRegistry(), Pprof: true}
	for name, tt := range map[string]struct {
		sent   string
		status int
		took   time.Duration
	}{
		"half a header":         {"GET /hea", 400, 5 * time.Second},
		"a body that never is":  {"GET /healthz HTTP/1.1\r\nHost: a\r\nContent-Length: 9\r\n\r\n", 200, 5 * time.Second},
		"a connection left":     {"GET /healthz HTTP/1.1\r\nHost: a\r\n\r\n", 200, 2 * time.Minute},
		"a profile of a minute": {"GET /debug/pprof/goroutine?seconds=60 HTTP/1.0\r\n\r\n", 200, time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				start := time.Now()
				status, _ := ask(t, s, tt.sent)
				if took := time.Since(start).Truncate(time.Second); status != tt.status || took != tt.took {
					t.Errorf("%d after %v, want %d after %v", status, took, tt.status, tt.took)
				}
			})
		})
	}
}

// ask sends a request and reads until the server closes the connection. It runs in a synctest
// bubble.
func ask(t *testing.T, s Server, request string) (status int, body string) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	mine, theirs := net.Pipe()
	l := &single{conn: make(chan net.Conn, 1), closed: make(chan struct{})}
	l.conn <- theirs
	served := make(chan error)
	go func() { served <- s.Serve(ctx, l) }()
	go func() { _, _ = io.WriteString(mine, request) }()
	answer, _ := io.ReadAll(mine)
	cancel()
	if err := <-served; err != nil {
		t.Error(err)
	}
	mine.Close()
	head, body, _ := strings.Cut(string(answer), "\r\n\r\n")
	if fields := strings.Fields(head); len(fields) > 1 {
		status, _ = strconv.Atoi(fields[1])
	}
	return status, body
}

// single is a listener for one connection.
type single struct {
	conn   chan net.Conn
	closed chan struct{}
	once   sync.Once
}

func (s *single) Accept() (net.Conn, error) {
	select {
	case c := <-s.conn:
		return c, nil
	case <-s.closed:
		return nil, net.ErrClosed
	}
}

func (s *single) Close() error   { s.once.Do(func() { close(s.closed) }); return nil }
func (s *single) Addr() net.Addr { return &net.UnixAddr{Name: "pipe"} }

// When ctx ends, the checks of an open request end, too, and Serve waits for its answer.
func TestServeEnds(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	started := make(chan struct{})
	s := Server{Log: quiet(), Metrics: prometheus.NewRegistry(), Ready: []Check{{Name: "a", Run: func(ctx context.Context) error {
		close(started)
		<-ctx.Done()
		return errors.New("ended")
	}}}}
	ctx, cancel := context.WithCancel(t.Context())
	served := make(chan error, 1)
	go func() { served <- s.Serve(ctx, l) }()
	go func() { <-started; cancel() }()
	if status, body := get(t, "http://"+l.Addr().String()+"/readyz"); status != 503 || body != "[-] a: ended\n" {
		t.Errorf("%d: %s", status, body)
	}
	if err := <-served; err != nil {
		t.Error(err)
	}
	if err := s.Serve(t.Context(), l); err == nil || !strings.Contains(err.Error(), l.Addr().String()) {
		t.Errorf("a lost listener: %v", err)
	}
}
