// SPDX-License-Identifier: Apache-2.0

//go:build linux

package apiclient

import (
	"fmt"
	"net/http"
	"os"
	"syscall"

	"k8s.io/client-go/rest"
)

// LogCalls appends one line "METHOD STATUS PATH" to the file at path for each call of the clients
// made from cfg. The status is 0 if no answer came. Bodies, headers and credentials are not
// written. Several processes may share the file. A line that cannot be written is lost, because the
// log must not fail a request.
func LogCalls(cfg *rest.Config, path string) error {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY|os.O_APPEND|syscall.O_NOFOLLOW, 0o600)
	if err != nil {
		return fmt.Errorf("log of API calls: %w", err)
	}
	cfg.Wrap(func(next http.RoundTripper) http.RoundTripper { return &callLog{next: next, to: f} })
	return nil
}

type callLog struct {
	next http.RoundTripper
	to   *os.File // never closed: the process uses it until it ends
}

// RoundTrip implements http.RoundTripper.
func (l *callLog) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := l.next.RoundTrip(r)
	status := 0
	if err == nil {
		status = resp.StatusCode
	}
	// One write for the whole line: lines of several processes do not mix.
	_, _ = fmt.Fprintf(l.to, "%s %d %s\n", r.Method, status, r.URL.RequestURI())
	return resp, err
}

// WrappedRoundTripper lets client-go find the transport below.
func (l *callLog) WrappedRoundTripper() http.RoundTripper { return l.next }
