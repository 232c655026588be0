// SPDX-License-Identifier: Apache-2.0

package apiclient

import (
	"context"
	"crypto/tls"
	"errors"
	"net/http"
	"net/http/httptrace"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"

	"github.com/allod/allod/internal/loop"
)

const (
	// slowAnswer is the least latency that extends time limits. Otherwise the fast calls of a busy
	// process would keep a request alive whose own call is lost.
	slowAnswer = 200 * time.Millisecond
	// After an answer, the next one may take slack times as long, but no longer than longestSilence.
	slack          = 4
	longestSilence = 30 * time.Second
	// afterConflict is the time that requests get after a conflict. The server works, and they only wait for their turn
	// among other nodes.
	afterConflict = 8 * time.Second
	// While a write waits, the server has healthTimeout to say that it is healthy, and that holds for healthLasts.
	healthTimeout = time.Second
	healthLasts   = 4 * time.Second
	// longestRequest limits a request however slow the API server is. The plugin waits for 90 s.
	longestRequest = 80 * time.Second
)

// Pace tells a slow API server from one that does not answer.
//
// A request needs up to twenty calls, one after the other. A fixed time limit is either too short for
// a server that takes seconds for each call, so that no attempt ever succeeds, or too long for a server
// that is down. So Pace measures the calls of a process, and extends its time limits while slow answers
// or conflicts keep coming. It also does so while a healthy server keeps a write waiting, as it does for an admission
// webhook that is down. The methods are safe for concurrent use.
type Pace struct {
	// CheckHealth, unless nil, is [CheckHealth]. Set it before the first call.
	CheckHealth func(context.Context) error

	writes  atomic.Int32 // that wait for their answers
	checks  singleflight.Group
	expired loop.Signal // pending after a time limit has expired

	mu       sync.Mutex
	patience time.Duration // time that the next answer may take, judging by the last one
	until    time.Time     // no time limit expires before this time
}

// NewPace returns a Pace that has seen no call.
func NewPace() *Pace { return &Pace{expired: loop.NewSignal()} }

// WithTimeout is context.WithTimeout, with more time while the API server answers slowly.
func (p *Pace) WithTimeout(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	ctx, stop := context.WithTimeout(ctx, longestRequest)
	ctx, expire := context.WithCancelCause(ctx)
	patience, _ := p.currentLimits()
	var timing sync.WaitGroup
	timing.Go(func() {
		left := max(limit, patience)
		for left > 0 {
			select {
			case <-time.After(left):
			case <-ctx.Done():
				return
			}
			p.extendForWrites(ctx)
			_, left = p.currentLimits() // a slow answer may have extended the limit meanwhile
		}
		expire(context.DeadlineExceeded)
		p.expired.Notify()
	})
	return expiringContext{ctx}, func() {
		stop()
		timing.Wait()
	}
}

// extendForWrites extends the limits if they are about to end a write, and the server is healthy.
func (p *Pace) extendForWrites(ctx context.Context) {
	if _, left := p.currentLimits(); left > 0 || p.writes.Load() == 0 || p.CheckHealth == nil {
		return
	}
	_, err, _ := p.checks.Do("", func() (any, error) {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), healthTimeout)
		defer cancel()
		return nil, p.CheckHealth(ctx)
	})
	if err == nil {
		p.extendBy(healthLasts)
	}
}

// CheckHealth returns a function that asks the API server whether it and its etcd work. No webhook sees that call.
func CheckHealth(cfg *rest.Config) func(context.Context) error {
	return func(ctx context.Context) error {
		api, err := CoreREST(cfg, runtime.ContentTypeJSON)
		if err != nil {
			return err
		}
		return api.Get().AbsPath("/livez").Do(ctx).Error()
	}
}

// expiringContext reports an expired limit as a context with a deadline does. client-go does not ask for the cause.
type expiringContext struct{ context.Context }

func (c expiringContext) Err() error {
	if errors.Is(context.Cause(c.Context), context.DeadlineExceeded) {
		return context.DeadlineExceeded
	}
	return c.Context.Err()
}

// currentLimits returns how long the next answer may take, and for how long no time limit may expire.
func (p *Pace) currentLimits() (patience, left time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.patience, time.Until(p.until)
}

// Observe records the latency of a call that the API server has answered. The next answer may take a multiple of
// that time. If the call was slow, no running time limit expires until then.
func (p *Pace) Observe(took time.Duration) {
	patience := min(slack*took, longestSilence)
	if took >= slowAnswer {
		p.extendBy(patience)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.patience = patience
}

// extendBy keeps all time limits from expiring for the time d.
func (p *Pace) extendBy(d time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if until := time.Now().Add(d); until.After(p.until) {
		p.until = until
	}
}

// Run calls probe after each expired time limit, until ctx ends. probe makes one call, which gets more time
// than any request. Without it, Pace would never see an answer that takes longer than the limits.
func (p *Pace) Run(ctx context.Context, probe func(context.Context) error) error {
	for {
		select {
		case <-p.expired:
		case <-ctx.Done():
			return nil
		}
		limit, cancel := context.WithTimeout(ctx, longestSilence)
		err := probe(limit)
		cancel()
		if err != nil {
			p.Observe(0) // the server is down, and its earlier answers no longer count
		}
	}
}

// Watch wraps a transport, for rest.Config.Wrap. It measures each call.
func (p *Pace) Watch(next http.RoundTripper) http.RoundTripper { return pacedCalls{next, p} }

type pacedCalls struct {
	next http.RoundTripper
	pace *Pace
}

// RoundTrip implements http.RoundTripper.
func (t pacedCalls) RoundTrip(r *http.Request) (*http.Response, error) {
	began := time.Now()
	if r.Method != http.MethodGet {
		t.pace.writes.Add(1)
		defer t.pace.writes.Add(-1)
	}
	// The first call of a process waits for two answers: that of the handshake, and its own.
	ctx := httptrace.WithClientTrace(r.Context(), &httptrace.ClientTrace{TLSHandshakeDone: func(_ tls.ConnectionState, err error) {
		if err == nil {
			t.pace.Observe(time.Since(began))
		}
	}})
	resp, err := t.next.RoundTrip(r.WithContext(ctx))
	switch {
	case err != nil && ctx.Err() != nil:
		return nil, context.Cause(ctx) // a derived context would report an expired limit as a cancellation
	case err != nil:
		return nil, err
	case resp.StatusCode == http.StatusConflict:
		t.pace.extendBy(afterConflict)
		fallthrough
	case resp.StatusCode < http.StatusInternalServerError: // a server without etcd is slow to say that it has failed
		t.pace.Observe(time.Since(began))
	}
	return resp, nil
}

// WrappedRoundTripper lets client-go find the transport below.
func (t pacedCalls) WrappedRoundTripper() http.RoundTripper { return t.next }
