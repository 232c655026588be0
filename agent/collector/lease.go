// SPDX-License-Identifier: Apache-2.0

package collector

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
)

// These values are the defaults of Kubernetes' own controllers.
const (
	leaseDuration = 15 * time.Second // how long other replicas wait after the last renewal that they saw
	renewDeadline = 10 * time.Second // how long the holder tries to renew
	retryPeriod   = 2 * time.Second
)

// lease is the lock of an election. Its methods are safe for concurrent use.
//
// A process that was paused may resume after another replica has taken over, and write before client-go
// notices the loss. To prevent this, lease records at each renewal the earliest time at which another
// replica could take over, and limitWrites refuses every write after that time.
type lease struct {
	resourcelock.Interface

	mu    sync.Mutex
	until time.Time // expiry by the monotonic clock, which stops while the machine is suspended
	wall  time.Time // expiry by the wall clock, which does not stop
}

// Create implements resourcelock.Interface.
func (l *lease) Create(ctx context.Context, r resourcelock.LeaderElectionRecord) error {
	began := time.Now()
	return l.recordRenewal(began, r, l.Interface.Create(ctx, r))
}

// Update implements resourcelock.Interface.
func (l *lease) Update(ctx context.Context, r resourcelock.LeaderElectionRecord) error {
	began := time.Now()
	return l.recordRenewal(began, r, l.Interface.Update(ctx, r))
}

// recordRenewal records the new expiry if the write of r has renewed the lease, and returns err unchanged. The
// duration counts from began, the moment before the call, because no other replica can have seen the
// renewal earlier.
func (l *lease) recordRenewal(began time.Time, r resourcelock.LeaderElectionRecord, err error) error {
	if err != nil || r.HolderIdentity != l.Identity() {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.until = began.Add(leaseDuration)
	l.wall = l.until.Round(0) // Round(0) drops the monotonic reading
	return nil
}

// isHeld reports whether it is certain that no other replica has the lease. If the wall clock is set
// forward, the result is false until the next renewal.
func (l *lease) isHeld() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	return now.Before(l.until) && now.Round(0).Before(l.wall)
}

// release gives the lease back, so the next holder does not have to wait for its end. All writes
// under the lease must have ended.
func (l *lease) release(ctx context.Context) error {
	l.mu.Lock()
	l.until = time.Time{}
	l.mu.Unlock()
	for {
		r, _, err := l.Get(ctx)
		if err != nil || r.HolderIdentity != l.Identity() {
			return err
		}
		now := metav1.Now()
		// A record without a holder marks the lease as free.
		err = l.Update(ctx, resourcelock.LeaderElectionRecord{
			LeaseDurationSeconds: 1, AcquireTime: now, RenewTime: now, LeaderTransitions: r.LeaderTransitions,
		})
		if !apierrors.IsConflict(err) { // A conflict comes from a late renewal by this replica, so try again.
			return err
		}
	}
}

// errNoLease is the error of a write without the lease. Such a write can come from a process that
// was paused and does not know yet that another replica collects.
var errNoLease = errors.New("not sent: this replica does not hold the lease")

// limitWrites returns a transport that lets a call pass only while the lease is held. A GET may always
// pass.
func (l *lease) limitWrites(next http.RoundTripper) http.RoundTripper {
	return &leaderOnlyWrites{next: next, lease: l}
}

// leaderOnlyWrites is the transport that limitWrites returns.
type leaderOnlyWrites struct {
	next  http.RoundTripper
	lease *lease
}

// RoundTrip implements http.RoundTripper.
func (w *leaderOnlyWrites) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Method == http.MethodGet || w.lease.isHeld() {
		return w.next.RoundTrip(r)
	}
	if r.Body != nil {
		_ = r.Body.Close() // a RoundTripper must close the body
	}
	return nil, errNoLease
}

// WrappedRoundTripper lets client-go find the transport below.
func (w *leaderOnlyWrites) WrappedRoundTripper() http.RoundTripper { return w.next }
