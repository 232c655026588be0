// SPDX-License-Identifier: Apache-2.0

package collector

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
)

// lock is a Lease on an API server that can fail.
type lock struct {
	resourcelock.LeaseLock // only for Describe
	name                   string

	mu     sync.Mutex
	record *resourcelock.LeaderElectionRecord
	err    error    // of every call
	once   error    // of the next write
	story  []string // holders of the lease, and notes of the tests
}

var errAway = errors.New("the API server is away")

func (l *lock) Identity() string   { return l.name }
func (l *lock) RecordEvent(string) {}

func (l *lock) Get(context.Context) (*resourcelock.LeaderElectionRecord, []byte, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.err != nil {
		return nil, nil, l.err
	}
	if l.record == nil {
		return nil, nil, apierrors.NewNotFound(schema.GroupResource{}, "")
	}
	r := *l.record
	return &r, []byte(r.HolderIdentity + r.RenewTime.String()), nil
}

func (l *lock) Create(ctx context.Context, r resourcelock.LeaderElectionRecord) error {
	return l.Update(ctx, r)
}

func (l *lock) Update(_ context.Context, r resourcelock.LeaderElectionRecord) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := errors.Join(l.err, l.once); err != nil {
		l.once = nil
		return err
	}
	if l.record == nil || l.record.HolderIdentity != r.HolderIdentity {
		l.story = append(l.story, "held by "+r.HolderIdentity)
	}
	l.record = &r
	return nil
}

func (l *lock) note(text string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.story = append(l.story, text)
}

func (l *lock) set(err, once error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.err, l.once = err, once
}

// work writes until its context ends, and then completes its last write.
func (l *lock) work(ctx context.Context) error {
	l.note("begun")
	<-ctx.Done()
	<-time.After(2 * time.Second)
	l.note("done")
	return nil
}

// The lease is given back after the worker has ended. client-go would release it at once. A late
// renewal does not keep the lease.
func TestLeaseIsReleasedAfterTheWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &lock{name: "a"}
		e := &election{lease: &lease{Interface: l}, log: slog.New(slog.DiscardHandler)}
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- e.run(ctx, l.work) }()
		<-time.After(time.Minute)
		if !e.lease.isHeld() || e.checkLeaderKnown() != nil {
			t.Errorf("it is not held: %v", e.checkLeaderKnown())
		}
		cancel()
		<-time.After(time.Second)
		l.set(nil, apierrors.NewConflict(schema.GroupResource{}, "", nil))
		if err := <-ended; err != nil {
			t.Error(err)
		}
		if want := []string{"held by a", "begun", "done", "held by "}; !slices.Equal(l.story, want) || e.lease.isHeld() {
			t.Errorf("%q, want %q", l.story, want)
		}
	})
}

// A replica that cannot renew the lease stops before another can have it, and returns an error.
func TestLeaseIsLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &lock{name: "a"}
		e := &election{lease: &lease{Interface: l}, log: slog.New(slog.DiscardHandler)}
		ended := make(chan error, 1)
		go func() { ended <- e.run(t.Context(), l.work) }()
		<-time.After(time.Minute)
		l.set(errAway, nil)
		began := time.Now()
		if err := <-ended; !errors.Is(err, errLeaseLost) {
			t.Errorf("ended with %v", err)
		}
		if took := time.Since(began); took > leaseDuration {
			t.Errorf("it worked for %v after the last renewal; others take over after %v", took, leaseDuration)
		}
		if want := []string{"held by a", "begun", "done"}; !slices.Equal(l.story, want) {
			t.Errorf("%q, want %q", l.story, want)
		}
	})
}

// A replica that stands by ends without a write. An error of the worker ends the replica.
func TestElectionEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		now := resourcelock.LeaderElectionRecord{HolderIdentity: "b", LeaseDurationSeconds: 3600}
		l := &lock{name: "a", record: &now}
		e := &election{lease: &lease{Interface: l}, log: slog.New(slog.DiscardHandler)}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := e.run(ctx, l.work); err != nil || len(l.story) != 0 || l.record.HolderIdentity != "b" {
			t.Errorf("%v after %q", err, l.story)
		}
		l = &lock{name: "a"}
		e = &election{lease: &lease{Interface: l}, log: e.log}
		if err := e.run(t.Context(), func(context.Context) error { return errAway }); !errors.Is(err, errAway) || l.record.HolderIdentity != "" {
			t.Errorf("%v; held by %q", err, l.record.HolderIdentity)
		}
	})
}

type answers struct{ n int }

func (a *answers) RoundTrip(*http.Request) (*http.Response, error) {
	a.n++
	return &http.Response{StatusCode: http.StatusOK, Body: http.NoBody}, nil
}

// A paused process writes nothing after it continues, because another replica may have the lease.
func TestWriteGuard(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, next := &lease{Interface: &lock{name: "a"}}, &answers{}
		client := http.Client{Transport: l.limitWrites(next)}
		try := func(method string, sent bool) {
			t.Helper()
			before := next.n
			r, err := http.NewRequestWithContext(t.Context(), method, "http://api/", strings.NewReader("{}"))
			if err != nil {
				t.Fatal(err)
			}
			resp, err := client.Do(r)
			if err == nil {
				resp.Body.Close()
			}
			if (next.n > before) != sent || errors.Is(err, errNoLease) == sent {
				t.Errorf("%s: sent %v, %v", method, next.n > before, err)
			}
		}
		try(http.MethodPut, false)
		if err := l.Create(t.Context(), resourcelock.LeaderElectionRecord{HolderIdentity: "a"}); err != nil {
			t.Fatal(err)
		}
		try(http.MethodPut, true)
		l.wall = l.wall.Add(-time.Minute) // as if the machine had been suspended for a minute
		try(http.MethodPut, false)
		l.wall = l.wall.Add(time.Minute)
		try(http.MethodPut, true)
		<-time.After(leaseDuration)
		try(http.MethodPatch, false)
		try(http.MethodGet, true)
	})
}
