// SPDX-License-Identifier: Apache-2.0

package collector

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"golang.org/x/time/rate"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/allod/allod/agent/health/enforcement"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/problem"
)

const (
	// Only the newest maxWarnedPolicies policies get an Event, because a cluster can have thousands. So a policy
	// that somebody has just created gets one.
	maxWarnedPolicies = 10
	// policyEventInterval and policyEventBurst limit the Events of all policies together, for a cluster in which
	// policies are created all the time.
	policyEventInterval = 30 * time.Second
	policyEventBurst    = 3 * maxWarnedPolicies
	// policyEventRenewal is less than the hour after which the API server deletes an Event.
	policyEventRenewal = 50 * time.Minute
	maxEventLength     = 1024
)

// policyEvents writes the Events about NetworkPolicies that are not enforced.
type policyEvents struct {
	write   func(ctx context.Context, about corev1.ObjectReference, kind, reason, message string) error
	failed  func(ctx context.Context, op string, err error)
	limiter *rate.Limiter
	warned  map[policy]policyWarning
}

// policyWarning is the last warning about a policy. It has the causes without the nodes, so that nodes which come and
// go cause no Event.
type policyWarning struct {
	codes string
	at    time.Time
}

func newPolicyEvents(
	write func(ctx context.Context, about corev1.ObjectReference, kind, reason, message string) error,
	failed func(ctx context.Context, op string, err error),
) *policyEvents {
	return &policyEvents{write, failed, rate.NewLimiter(rate.Every(policyEventInterval), policyEventBurst), map[policy]policyWarning{}}
}

// report writes the Events that are due, and reports whether none is left. A policy that had a warning gets another
// Event when all nodes enforce it. report sorts policies.
func (e *policyEvents) report(ctx context.Context, policies []policy, v enforcement.Verdict, now time.Time) (done bool) {
	gaps := v.Gaps()
	if len(gaps) == 0 && len(e.warned) == 0 {
		return true
	}
	slices.SortFunc(policies, func(a, b policy) int { return cmp.Or(cmp.Compare(b.created, a.created), cmp.Compare(a.uid, b.uid)) })
	newest := policies[:min(len(policies), maxWarnedPolicies)]
	maps.DeleteFunc(e.warned, func(p policy, _ policyWarning) bool { return !slices.Contains(newest, p) })

	codes, isEnforced := joinCodes(gaps), v.Nodes > 0 && v.Enforcing == v.Nodes
	for _, p := range newest {
		last, wasWarned := e.warned[p]
		isWarningDue := last.codes != codes || now.Sub(last.at) >= policyEventRenewal
		switch {
		case len(gaps) > 0 && isWarningDue:
			if !e.writeLimited(ctx, p, now, policyEvent{corev1.EventTypeWarning, "NotEnforced", describeGaps(gaps)}) {
				return false
			}
			e.warned[p] = policyWarning{codes, now}
		case isEnforced && wasWarned:
			if !e.writeLimited(ctx, p, now, policyEvent{corev1.EventTypeNormal, "Enforced", "Allod now enforces NetworkPolicies on all Ready nodes."}) {
				return false
			}
			delete(e.warned, p)
		}
	}
	return true
}

type policyEvent struct{ kind, reason, message string }

// writeLimited writes an Event if the rate limit allows it. It returns false if the Event must be tried again.
func (e *policyEvents) writeLimited(ctx context.Context, p policy, now time.Time, event policyEvent) bool {
	if !e.limiter.AllowN(now, 1) {
		return false
	}
	about := corev1.ObjectReference{
		APIVersion: policyResource.GroupVersion().String(), Kind: "NetworkPolicy", Namespace: p.namespace, Name: p.name, UID: p.uid,
	}
	err := e.write(ctx, about, event.kind, event.reason, event.message)
	if err == nil || apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause) {
		return true
	}
	e.failed(ctx, opEvent, err)
	return apierrors.IsForbidden(err) // A refusal in one namespace must not hold up the others.
}

func joinCodes(gaps []enforcement.Problem) string {
	codes := make([]string, len(gaps))
	for i, gap := range gaps {
		codes[i] = gap.Code()
	}
	return strings.Join(codes, ",")
}

// describeGaps returns the first cause with its advice, for an Event or the log.
func describeGaps(gaps []enforcement.Problem) string {
	next, command := gaps[0].Advice()
	if len(gaps) > 1 {
		next, command = "Other nodes do not enforce them either. To see all causes:", problem.OwnCommand("status")
	}
	return plaintext.Shorten(gaps[0].Cause()+" "+next+" "+command.For(problem.KubectlPlugin), maxEventLength)
}
