// SPDX-License-Identifier: Apache-2.0

package auth

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/rest"

	"github.com/allod/allod/internal/loop"
)

// The starts of the messages that [Monitor] logs. The commands look for them, and released agents log them too.
//
//nolint:gosec // no credentials
const (
	LogTokenRefused       = "the credential is refused"
	LogTokenAccepted      = "the credential is no longer refused"
	LogPermissionsMissing = "permissions are missing"
)

// Monitor checks whether the API server grants an account all permissions that a mode needs (case C6).
// Without this check a missing permission would show only when it is needed. The methods are safe for
// concurrent use.
type Monitor struct {
	cfg     *rest.Config
	need    []Access
	log     *slog.Logger
	recheck chan struct{} // holds a token after the API server has refused a call

	mu           sync.Mutex
	missing      []Access  // missing permissions; nil before the first answer
	refusedSince time.Time // zero while the API server accepts the credential, or does not answer
}

const (
	tokenEvery         = 5 * time.Second  // time between checks while the credential is refused
	permissionsEvery   = 30 * time.Second // time between checks while permissions are missing or no answer comes
	permissionsPause   = time.Second      // least time between two checks
	permissionsTimeout = 10 * time.Second // limit of one check
)

// renewalGrace is how long the API server must have refused a credential before Credential reports it. A
// token can expire while the API server is away. The kubelet then renews it in far less time.
const renewalGrace = 5 * time.Minute

// NewMonitor returns the Monitor of the account of cfg. It copies cfg, so that Watch does not see the
// calls of the Monitor itself. Otherwise a refused check would start the next one at once.
func NewMonitor(cfg *rest.Config, need []Access, log *slog.Logger) *Monitor {
	return &Monitor{cfg: rest.CopyConfig(cfg), need: need, log: log, recheck: loop.NewSignal()}
}

// Run checks at once. It checks again while a permission is missing, and after each refused call, until
// ctx ends. It logs the missing permissions when they change.
func (m *Monitor) Run(ctx context.Context) error {
	for {
		limit, cancel := context.WithTimeout(ctx, permissionsTimeout)
		missing, err := Missing(limit, m.cfg, m.need)
		cancel()
		m.noteAnswer(ctx, apierrors.IsUnauthorized(err))
		if err == nil {
			err = m.setMissing(ctx, missing)
		}
		var retry <-chan time.Time
		if apierrors.IsUnauthorized(err) {
			retry = time.After(tokenEvery)
		} else if err != nil {
			retry = time.After(permissionsEvery)
		}
		select {
		case <-time.After(permissionsPause):
		case <-ctx.Done():
			return nil
		}
		select {
		case <-retry:
		case <-m.recheck:
		case <-ctx.Done():
			return nil
		}
	}
}

// errTokenRefused is the state of an account whose calls are answered with 401.
var errTokenRefused = errors.New("the API server refuses this pod's token: it has expired, or its pod or service account was deleted; " +
	"if this lasts for minutes, delete the pod")

// noteAnswer records whether the API server refuses the credential, and since when. It logs each change.
func (m *Monitor) noteAnswer(ctx context.Context, refused bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch wasRefused := !m.refusedSince.IsZero(); {
	case refused && !wasRefused:
		m.refusedSince = time.Now()
		m.log.ErrorContext(ctx, LogTokenRefused, "err", errTokenRefused)
	case !refused && wasRefused:
		m.refusedSince = time.Time{}
		m.log.InfoContext(ctx, LogTokenAccepted)
	}
}

// Revoked returns an error if the API server refuses the credential. For an expired token it waits for
// renewalGrace first, because the kubelet is probably about to renew the token.
func (m *Monitor) Revoked() error {
	m.mu.Lock()
	refusedSince := m.refusedSince
	m.mu.Unlock()
	if refusedSince.IsZero() {
		return nil
	}
	token, _ := bearerToken(m.cfg) // an unreadable token has no end
	expires := parseToken(token).Expires
	hasExpired := expires != 0 && time.Now().Unix() > expires
	if hasExpired && time.Since(refusedSince) < renewalGrace {
		return nil
	}
	return errTokenRefused
}

// IsCause reports whether a request may have failed with err because the API server refuses this account.
// The error itself counts too, because the next check comes a moment after the first refused call.
func (m *Monitor) IsCause(err error) bool {
	if err == nil {
		return false
	}
	// An admission policy also answers 403, but would refuse any other account as well.
	lacksRight := apierrors.IsForbidden(err) && deniedByRBAC.MatchString(err.Error())
	return apierrors.IsUnauthorized(err) || lacksRight || m.State() != nil
}

var deniedByRBAC = regexp.MustCompile(`cannot \w+ resource`)

// Credential returns the error of CheckCredential if the API server has refused the credential for
// at least renewalGrace.
func (m *Monitor) Credential(ctx context.Context) error {
	m.mu.Lock()
	refused := m.refusedSince
	m.mu.Unlock()
	if refused.IsZero() || time.Since(refused) < renewalGrace {
		return nil
	}
	return CheckCredential(ctx, m.cfg)
}

// Watch wraps a transport, for rest.Config.Wrap. After each call that the API server refuses, Run
// checks the permissions again.
func (m *Monitor) Watch(next http.RoundTripper) http.RoundTripper {
	return &refusalWatcher{next: next, again: m.recheck}
}

type refusalWatcher struct {
	next  http.RoundTripper
	again loop.Signal
}

// RoundTrip implements http.RoundTripper.
func (t *refusalWatcher) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := t.next.RoundTrip(r)
	if err == nil && (resp.StatusCode == http.StatusForbidden || resp.StatusCode == http.StatusUnauthorized) {
		t.again.Notify()
	}
	return resp, err
}

// WrappedRoundTripper lets client-go find the transport below.
func (t *refusalWatcher) WrappedRoundTripper() http.RoundTripper { return t.next }

// setMissing stores the missing permissions and returns them as an error. It logs them if they changed.
func (m *Monitor) setMissing(ctx context.Context, missing []Access) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	before := missingError(m.missing)
	err := missingError(missing)
	if err != nil && (before == nil || before.Error() != err.Error()) {
		m.log.ErrorContext(ctx, LogPermissionsMissing, "err", err)
	}
	m.missing = missing
	return err
}

// State returns an error if the credential is refused, or if a required permission is missing. Optional
// permissions do not count. It returns nil until the first check has an answer.
func (m *Monitor) State() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.refusedSince.IsZero() {
		return errTokenRefused
	}
	return missingError(slices.DeleteFunc(slices.Clone(m.missing), func(a Access) bool { return a.Optional }))
}

// missingError returns an error that names the missing permissions; nil if there are none.
func missingError(missing []Access) error {
	if len(missing) == 0 {
		return nil
	}
	what := make([]string, 0, len(missing))
	for _, a := range missing {
		what = append(what, a.String())
	}
	return fmt.Errorf("permissions are missing: this account lacks %w: apply the whole chart or all manifests of this version, as you installed them", errors.New(strings.Join(what, "; ")))
}
