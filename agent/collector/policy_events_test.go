// SPDX-License-Identifier: Apache-2.0

package collector

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/allod/allod/agent/health/enforcement"
)

// policyWorld has policies, and records the Events about them as "NotEnforced p7".
type policyWorld struct {
	t        *testing.T
	events   *policyEvents
	policies []policy
	now      time.Time
	written  []string
	errors   map[string]error // by the name of the policy
	failures int
}

func newPolicyWorld(t *testing.T, policies int) *policyWorld {
	w := &policyWorld{t: t, now: time.Now()}
	w.events = newPolicyEvents(func(_ context.Context, about corev1.ObjectReference, _, reason, _ string) error {
		w.written = append(w.written, reason+" "+about.Name)
		return w.errors[about.Name]
	}, func(context.Context, string, error) { w.failures++ })
	for range policies {
		w.addPolicy()
	}
	return w
}

func (w *policyWorld) addPolicy() {
	w.policies = append(w.policies, policy{name: fmt.Sprint("p", len(w.policies)), created: int64(len(w.policies))})
}

// pass lets time pass, and returns the Events for the verdict.
func (w *policyWorld) pass(d time.Duration, v enforcement.Verdict) []string {
	w.now, w.written = w.now.Add(d), nil
	w.events.report(w.t.Context(), w.policies, v, w.now)
	return w.written
}

func (w *policyWorld) want(d time.Duration, v enforcement.Verdict, want ...string) {
	w.t.Helper()
	if got := w.pass(d, v); !slices.Equal(got, want) {
		w.t.Errorf("got the Events %q, want %q", got, want)
	}
}

func gapOn(kind enforcement.Kind, nodes ...string) enforcement.Verdict {
	return enforcement.Verdict{Nodes: 2, Problems: []enforcement.Problem{{Kind: kind, Nodes: nodes, IsGap: true}}}
}

func TestPolicyEventsFollowTheCause(t *testing.T) {
	w := newPolicyWorld(t, 1)
	enforced, restarting := enforcement.Verdict{Nodes: 2, Enforcing: 2}, enforcement.Verdict{Nodes: 2, Enforcing: 1}
	w.want(0, enforced)
	w.want(0, gapOn(enforcement.NotInstalled, "a"), "NotEnforced p0")
	w.want(time.Minute, gapOn(enforcement.NotInstalled, "a", "b"))
	w.want(policyEventRenewal, gapOn(enforcement.NotInstalled, "a"), "NotEnforced p0")
	w.want(0, gapOn(enforcement.Missing, "a"), "NotEnforced p0")
	w.want(0, restarting)
	w.want(0, enforced, "Enforced p0")
	w.want(policyEventRenewal, enforced)
}

func TestPolicyEventsAreFew(t *testing.T) {
	w, gap := newPolicyWorld(t, 5000), gapOn(enforcement.NotInstalled, "a")
	if got := w.pass(0, gap); len(got) != maxWarnedPolicies {
		t.Errorf("5000 policies got %d Events", len(got))
	}
	w.want(time.Minute, gap)
	w.addPolicy()
	w.want(0, gap, "NotEnforced p5000")

	written := 0
	for range 600 {
		w.addPolicy()
		written += len(w.pass(time.Second, gap))
	}
	if limit := policyEventBurst + int(10*time.Minute/policyEventInterval); written > limit {
		t.Errorf("a new policy each second caused %d Events in ten minutes, want at most %d", written, limit)
	}
}

func TestPolicyEventsThatFail(t *testing.T) {
	w, gap := newPolicyWorld(t, 2), gapOn(enforcement.NotInstalled, "a")
	w.errors = map[string]error{"p1": apierrors.NewForbidden(corev1.Resource("events"), "", errors.New("quota")), "p0": errors.New("timeout")}
	w.want(0, gap, "NotEnforced p1", "NotEnforced p0")
	w.errors = nil
	w.want(retryAfter, gap, "NotEnforced p0")
	if w.failures != 2 {
		t.Errorf("%d failures were counted, want 2", w.failures)
	}
}
