// SPDX-License-Identifier: Apache-2.0

package apiclient

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"
)

// delayed is an API server that answers each call with a status, after a time.
type delayed struct {
	status int
	after  time.Duration
}

func (d delayed) RoundTrip(r *http.Request) (*http.Response, error) {
	select {
	case <-time.After(d.after):
		return &http.Response{StatusCode: d.status, Body: http.NoBody}, nil
	case <-r.Context().Done():
		return nil, r.Context().Err()
	}
}

func callThrough(ctx context.Context, p *Pace, server delayed) error {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://api", nil)
	if err != nil {
		return err
	}
	resp, err := p.Watch(server).RoundTrip(r)
	if err != nil {
		return err
	}
	return resp.Body.Close()
}

// A request makes calls until its time is up.
func TestPaceExtendsALimitOnlyForSlowAnswersAndConflicts(t *testing.T) {
	const limit = 6 * time.Second
	for name, tt := range map[string]struct {
		server delayed
		want   time.Duration
	}{
		"silent":        {delayed{http.StatusOK, time.Hour}, limit},
		"fast":          {delayed{http.StatusOK, 7 * time.Millisecond}, limit},
		"slow":          {delayed{http.StatusOK, 3300 * time.Millisecond}, longestRequest},
		"slow to fail":  {delayed{http.StatusGatewayTimeout, 3300 * time.Millisecond}, limit},
		"fast conflict": {delayed{http.StatusConflict, 7 * time.Millisecond}, longestRequest},
		"slow conflict": {delayed{http.StatusConflict, 3300 * time.Millisecond}, longestRequest},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p, began := NewPace(), time.Now()
				ctx, cancel := p.WithTimeout(t.Context(), limit)
				defer cancel()
				var err error
				for err == nil {
					err = callThrough(ctx, p, tt.server)
				}
				hasExpired := errors.Is(err, context.DeadlineExceeded) && errors.Is(ctx.Err(), context.DeadlineExceeded)
				if !hasExpired || time.Since(began) != tt.want {
					t.Errorf("ended after %v with %v; want an expired limit after %v", time.Since(began), err, tt.want)
				}
			})
		})
	}
}

// One call takes longer than the limit. The probe finds that out for later requests, and also that the
// server has stopped answering.
func TestPaceLearnsFromItsProbe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limit = 3 * time.Second
		p, servers := NewPace(), make(chan delayed, 1)
		go func() {
			_ = p.Run(t.Context(), func(ctx context.Context) error { return callThrough(ctx, p, <-servers) })
		}()
		slow, silent := delayed{http.StatusOK, 10 * time.Second}, delayed{http.StatusOK, time.Hour}
		for i, step := range []struct {
			server delayed
			want   time.Duration
		}{{slow, limit}, {slow, slow.after}, {silent, longestSilence}, {silent, limit}} {
			began := time.Now()
			ctx, cancel := p.WithTimeout(t.Context(), limit)
			if callThrough(ctx, p, step.server) != nil {
				servers <- step.server
			}
			cancel()
			if time.Since(began) != step.want {
				t.Errorf("request %d ended after %v, want %v", i, time.Since(began), step.want)
			}
			<-time.After(time.Minute)
		}
	})
}

// A dead webhook that fails open delays each write, and no read.
func TestPaceWaitsForAWriteWhileTheServerIsHealthy(t *testing.T) {
	for _, tt := range []struct {
		method     string
		health     delayed
		isAnswered bool
	}{
		{http.MethodPut, delayed{http.StatusOK, time.Millisecond}, true},
		{http.MethodPut, delayed{http.StatusOK, time.Hour}, false},
		{http.MethodGet, delayed{http.StatusOK, time.Millisecond}, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := NewPace()
			p.CheckHealth = func(ctx context.Context) error { return callThrough(ctx, p, tt.health) }
			ctx, cancel := p.WithTimeout(t.Context(), 6*time.Second)
			defer cancel()
			resp, err := p.Watch(delayed{http.StatusOK, 30 * time.Second}).RoundTrip(httptest.NewRequestWithContext(ctx, tt.method, "/", nil))
			if err == nil {
				err = resp.Body.Close()
			}
			if (err == nil) != tt.isAnswered {
				t.Errorf("%+v: %v", tt, err)
			}
		})
	}
}
