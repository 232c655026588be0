// SPDX-License-Identifier: Apache-2.0

package monitoring

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/pprof"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

const (
	// checkTimeout limits one check. The kubelet's probes have a shorter timeout. When a probe
	// ends, its checks end, too.
	checkTimeout = 5 * time.Second
	// drainTimeout limits the answers that are still being sent when Serve ends.
	drainTimeout = 5 * time.Second
)

// Check is one check of /readyz.
type Check struct {
	Name string
	// Warns marks a check that does not make the process unready. Only /readyz?verbose runs it.
	Warns bool
	// Run returns nil or the reason for a failure. It must end with its context. Several calls may
	// run at the same time.
	Run func(context.Context) error
}

// Server answers /metrics, /healthz, /readyz and, if Pprof is set, /debug/pprof.
//
// /healthz returns 200 while the process runs. /readyz returns 200 if all checks without Warns
// succeed. Otherwise it returns 503 and the failed checks. /readyz?verbose lists all checks.
type Server struct {
	Metrics prometheus.Gatherer
	Ready   []Check
	Pprof   bool
	Log     *slog.Logger
}

// Serve answers on l until ctx ends or l fails, and closes l. It returns nil if ctx ended.
func (s Server) Serve(ctx context.Context, l net.Listener) error {
	srv := &http.Server{
		Handler:        s.handler(),
		ReadTimeout:    5 * time.Second,
		WriteTimeout:   30 * time.Second, // pprof adds the time of a profile
		IdleTimeout:    2 * time.Minute,  // Prometheus scrapes at least every minute
		MaxHeaderBytes: 16 << 10,
		ErrorLog:       slog.NewLogLogger(s.Log.Handler(), slog.LevelWarn),
		BaseContext:    func(net.Listener) context.Context { return ctx },
	}
	stop := context.AfterFunc(ctx, func() { _ = l.Close() })
	err := srv.Serve(l)
	failedByItself := stop() // false if ctx has ended and closed l
	if failedByItself {
		err = fmt.Errorf("serve http://%s: %w", l.Addr(), err)
	} else {
		err = nil
	}
	drainCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), drainTimeout)
	defer cancel()
	if errDrain := srv.Shutdown(drainCtx); errDrain != nil {
		s.Log.Warn("unfinished answers are cut off", "err", errDrain)
		_ = srv.Close()
	}
	return err
}

func (s Server) handler() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(s.Metrics, promhttp.HandlerOpts{
		ErrorLog:      slog.NewLogLogger(s.Log.Handler(), slog.LevelWarn),
		ErrorHandling: promhttp.ContinueOnError, // after an error in one gauge the others are still served
	}))
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { writeText(w, http.StatusOK, "ok\n") })
	mux.HandleFunc("GET /readyz", s.serveReadyz)
	if s.Pprof {
		mux.HandleFunc("/debug/pprof/", pprof.Index)
		mux.HandleFunc("/debug/pprof/cmdline", pprof.Cmdline)
		mux.HandleFunc("/debug/pprof/profile", pprof.Profile)
		mux.HandleFunc("/debug/pprof/symbol", pprof.Symbol)
		mux.HandleFunc("/debug/pprof/trace", pprof.Trace)
	}
	return mux
}

func (s Server) serveReadyz(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), checkTimeout)
	defer cancel()
	verbose := r.URL.Query().Has("verbose")
	errs := make([]error, len(s.Ready))
	var running sync.WaitGroup
	for i, c := range s.Ready {
		if verbose || !c.Warns {
			running.Go(func() { errs[i] = c.Run(ctx) })
		}
	}
	running.Wait()

	status := http.StatusOK
	var failed, all string
	for i, c := range s.Ready {
		line := c.resultLine(errs[i])
		all += line
		if errs[i] != nil && !c.Warns {
			status = http.StatusServiceUnavailable
			failed += line
		}
	}
	switch {
	case verbose:
		writeText(w, status, all)
	case failed != "":
		writeText(w, status, failed)
	default:
		writeText(w, status, "ok\n")
	}
}

// resultLine returns the check's line in the answer of /readyz.
func (c Check) resultLine(err error) string {
	if err == nil {
		return "[+] " + c.Name + "\n"
	}
	mark := "[-] "
	if c.Warns {
		mark = "[!] "
	}
	return mark + c.Name + ": " + strings.ReplaceAll(err.Error(), "\n", "; ") + "\n"
}

func writeText(w http.ResponseWriter, status int, text string) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.WriteHeader(status)
	_, _ = w.Write([]byte(text))
}
