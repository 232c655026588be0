// SPDX-License-Identifier: Apache-2.0

package apiclient

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"
)

const (
	// CallTimeout limits one call to the API server. The slowest call, a page of a list, takes the
	// server a second.
	CallTimeout = time.Minute
	// watchTimeout limits a WATCH that does not ask for an end. By default an API server ends each
	// WATCH within an hour.
	watchTimeout = 2 * time.Hour
)

// Timeouts is a transport that limits the duration of each call, including its body. Without a
// limit, a server or proxy that accepts a call and never answers would block the caller for ever. A
// WATCH may take as long as it asks for, and Timeout more.
type Timeouts struct {
	Next    http.RoundTripper
	Timeout time.Duration // of a call that is no WATCH
}

// WithTimeouts returns Timeouts with CallTimeout, for rest.Config.Wrap.
func WithTimeouts(next http.RoundTripper) http.RoundTripper { return Timeouts{next, CallTimeout} }

// noAnswer is the error of a call that reached its limit.
type noAnswer struct{ after time.Duration }

func (e noAnswer) Error() string { return fmt.Sprintf("no answer within %v", e.after) }
func (noAnswer) Timeout() bool   { return true }
func (noAnswer) Temporary() bool { return true }

// timeoutOf returns the time limit of a request. A WATCH gets the time that it asks for plus Timeout, or else
// watchTimeout.
func (p Timeouts) timeoutOf(r *http.Request) time.Duration {
	q := r.URL.Query()
	if isWatch, _ := strconv.ParseBool(q.Get("watch")); !isWatch {
		return p.Timeout
	}
	if s, err := strconv.Atoi(q.Get("timeoutSeconds")); err == nil && s > 0 {
		return time.Duration(s)*time.Second + p.Timeout
	}
	return watchTimeout
}

// RoundTrip implements http.RoundTripper.
func (p Timeouts) RoundTrip(r *http.Request) (*http.Response, error) {
	limit := p.timeoutOf(r)
	ctx, cancel := context.WithTimeoutCause(r.Context(), limit, noAnswer{limit})
	resp, err := p.Next.RoundTrip(r.WithContext(ctx))
	if err != nil {
		reachedOwnLimit := r.Context().Err() == nil && ctx.Err() != nil
		if reachedOwnLimit {
			err = context.Cause(ctx)
		}
		cancel()
		return nil, err
	}
	resp.Body = cancelOnClose{resp.Body, cancel}
	return resp, nil
}

// WrappedRoundTripper lets client-go find the transport below.
func (p Timeouts) WrappedRoundTripper() http.RoundTripper { return p.Next }

// cancelOnClose releases the call's timer when the caller closes the answer.
type cancelOnClose struct {
	io.ReadCloser
	cancel context.CancelFunc
}

// Close implements io.Closer.
func (b cancelOnClose) Close() error {
	defer b.cancel()
	return b.ReadCloser.Close()
}
