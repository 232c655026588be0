// SPDX-License-Identifier: Apache-2.0

package auth

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// refusing is an API server that forbids every call and counts the calls.
type refusing struct{ asked atomic.Int32 }

func (f *refusing) RoundTrip(r *http.Request) (*http.Response, error) {
	f.asked.Add(1)
	return &http.Response{
		StatusCode: http.StatusForbidden, Header: http.Header{"Content-Type": {"application/json"}},
		Body: io.NopCloser(strings.NewReader(statusJSON(http.StatusForbidden, metav1.StatusReasonForbidden))), Request: r,
	}, nil
}

// Case C6: an API server that is starting refuses the check itself. Run then waits between two
// checks.
func TestRefusedQuestionIsNoReasonToAsk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := &refusing{}
		cfg := jsonAt("http://api")
		cfg.Transport = server
		r := NewMonitor(cfg, []Access{{Resource: "pods", Verbs: []string{"get"}}}, slog.New(slog.DiscardHandler))
		cfg.Wrap(r.Watch)
		ctx, cancel := context.WithTimeout(t.Context(), 3*permissionsEvery-time.Second)
		defer cancel()
		if err := r.Run(ctx); err != nil {
			t.Error(err)
		}
		if n := server.asked.Load(); n != 3 {
			t.Errorf("asked %d times in %v, want once every %v", n, 3*permissionsEvery-time.Second, permissionsEvery)
		}
	})
}

// After an upgrade of the image alone, the older role lacks permissions that are new. A mode that works
// without such a permission stays ready, and its log names it.
func TestOptionalPermission(t *testing.T) {
	var log strings.Builder
	r := NewMonitor(jsonAt("http://api"), nil, slog.New(slog.NewTextHandler(&log, nil)))
	pods := Access{Resource: "pods", Verbs: []string{"get"}}
	optional := Access{Group: "networking.k8s.io", Resource: "servicecidrs", Verbs: []string{"list"}, Optional: true}
	for _, tt := range []struct {
		missing []Access
		want    string
	}{
		{[]Access{optional}, ""},
		{[]Access{optional, pods}, "this account lacks get on pods:"},
		{nil, ""},
	} {
		err := r.setMissing(t.Context(), tt.missing)
		if (err == nil) != (tt.missing == nil) {
			t.Errorf("%v: %v", tt.missing, err)
		}
		if err := r.State(); (err == nil) != (tt.want == "") || err != nil && !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%v: state %v, want %q", tt.missing, err, tt.want)
		}
	}
	if !strings.Contains(log.String(), "lacks list on servicecidrs.networking.k8s.io:") {
		t.Errorf("the log says %s", log.String())
	}
}

// A pod's token can expire while the API server is away. The kubelet renews it within minutes. So
// only a longer refusal is reported.
func TestCredentialThatIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var status atomic.Int64
		status.Store(http.StatusBadGateway)
		cfg := jsonAt("http://api")
		cfg.BearerToken = jwt(`{"exp":1}`)
		cfg.Transport = answers(func() int { return int(status.Load()) })
		r := NewMonitor(cfg, []Access{{Resource: "pods", Verbs: []string{"get"}}}, slog.New(slog.DiscardHandler))
		ctx, end := context.WithCancel(t.Context())
		defer end()
		go func() { _ = r.Run(ctx) }()
		for _, step := range []struct {
			status int
			after  time.Duration
			wrong  bool
		}{
			{http.StatusBadGateway, time.Hour, false},
			{http.StatusUnauthorized, 4 * time.Minute, false},
			{http.StatusUnauthorized, 2 * time.Minute, true},
			{http.StatusBadGateway, time.Minute, false},
		} {
			status.Store(int64(step.status))
			<-time.After(step.after)
			if err := r.Credential(t.Context()); (err != nil) != step.wrong {
				t.Errorf("%v after the API server began to answer %d: %v", step.after, step.status, err)
			}
			if err := r.Revoked(); (err != nil) != step.wrong {
				t.Errorf("%v after the API server began to answer %d: revoked: %v", step.after, step.status, err)
			}
			if err := r.State(); (err != nil) != (step.status == http.StatusUnauthorized) {
				t.Errorf("%v after the API server began to answer %d: state: %v", step.after, step.status, err)
			}
		}
	})
}

// answers is an API server that answers every call with a status.
type answers func() int

func (a answers) RoundTrip(r *http.Request) (*http.Response, error) {
	code, reason := a(), metav1.StatusReasonUnknown
	if code == http.StatusUnauthorized {
		reason = metav1.StatusReasonUnauthorized
	}
	return &http.Response{
		StatusCode: code, Header: http.Header{"Content-Type": {"application/json"}},
		Body: io.NopCloser(strings.NewReader(statusJSON(code, reason))), Request: r,
	}, nil
}

func statusJSON(code int, reason metav1.StatusReason) string {
	return fmt.Sprintf(`{"kind":"Status","apiVersion":"v1","status":"Failure","code":%d,"reason":%q}`, code, reason)
}
