// SPDX-License-Identifier: Apache-2.0

package report

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/health/catalog"
	"github.com/allod/allod/agent/health/nodecheck"
	"github.com/allod/allod/internal/loop"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

const (
	// grace is how long a check must fail before it counts, if it also fails for a moment in normal operation.
	grace = 20 * time.Second
	// textLifetime is how long the text of a failure stays the same. Errors can contain ports, times and counters,
	// and each new text costs a write.
	textLifetime = 5 * time.Minute
	// checkTimeout limits one run of all checks.
	checkTimeout = 5 * time.Second

	reasonStarting = "Starting"
)

// ErrNoEvidence is the result of a check that neither passes nor fails.
var ErrNoEvidence = errors.New("the check proves nothing")

// PodsError is the result of a check that fails for some pods only. Its text has room for few of them.
type PodsError struct {
	Text string
	Pods []string // sorted, as NAMESPACE/NAME
}

func (e *PodsError) Error() string { return e.Text }

// Check is one row of the agent's table of checks, from which both /readyz and the NodeReport come.
type Check struct {
	// Name is that of its line in /readyz.
	Name string
	// AffectsReadiness says that the agent is not ready while the check fails.
	AffectsReadiness bool
	// Condition is False with this Reason while the check fails. Both are empty if other objects show the failure.
	Condition, Reason string
	// Run returns nil, or an error with the cause. With a Condition it must not call the API server in a healthy agent.
	Run func(context.Context) error
	// Remedy, unless empty, follows the error in the message.
	Remedy string
	// FailsBriefly marks a check that also fails while a healthy agent starts, or repeats a step.
	FailsBriefly bool
	// HasStableText says that the error changes only with its cause, so that each change is reported at once.
	HasStableText bool
	// Interval, unless zero, is the time between two runs while the check does not fail. Only the Reporter runs such a
	// check, so it may keep state and cost some CPU. /readyz shows its last result.
	Interval time.Duration
}

// EveryPass is the Interval of a check whose result is as fresh as each report.
const EveryPass = time.Nanosecond

// outcome is the history of one check.
type outcome struct {
	dueAt     time.Time
	hasPassed bool // at the last run that was no failure
	// failingSince is zero unless the last run has failed. text is empty until the failure counts.
	failingSince time.Time
	text         string
	textAt       time.Time
	pods         []string // of a PodsError
}

// health derives conditions from the results of checks over time.
type health struct {
	checks     []Check
	log        *slog.Logger
	hasStarted bool // all checks of AgentHealthy have passed together at least once

	mu       sync.Mutex // guards outcomes against /readyz
	outcomes []outcome  // one for each check
}

func newHealth(checks []Check, log *slog.Logger) *health {
	return &health{checks: checks, log: log, outcomes: make([]outcome, len(checks))}
}

// Checks returns the table of checks for /readyz. A check with an Interval only returns its last result.
func (r *Reporter) Checks() []Check {
	h := r.health
	checks := slices.Clone(h.checks)
	for i := range checks {
		if checks[i].Interval == 0 {
			continue
		}
		checks[i].Run = func(context.Context) error {
			h.mu.Lock()
			defer h.mu.Unlock()
			if text := h.outcomes[i].text; text != "" {
				return errors.New(text)
			}
			return nil
		}
	}
	return checks
}

// runChecks runs the checks that are due, and returns their conditions. The first is AgentHealthy.
func (h *health) runChecks(ctx context.Context, now time.Time) []metav1.Condition {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	for i, check := range h.checks {
		before := h.outcomes[i]
		if check.Condition == "" || now.Before(before.dueAt) {
			continue
		}
		after := before.after(check, check.Run(ctx), now)
		if check.Interval != 0 && before.text == "" && after.text != "" { // The report may not get through.
			h.log.WarnContext(ctx, "a check of the node fails", "check", check.Name, "err", after.text)
		}
		h.mu.Lock()
		h.outcomes[i] = after
		h.mu.Unlock()
	}
	conditions := []metav1.Condition{h.judgeAgent()}
	for _, name := range catalog.ListConditions() {
		if c, hasFailed := h.findFailure(name); hasFailed {
			conditions = append(conditions, c)
		} else if name == nodecheck.ServicesReachable && h.any(name, func(o outcome) bool { return o.hasPassed }) {
			conditions = append(conditions, newCondition(name, metav1.ConditionTrue, reasonOK, ""))
		}
	}
	return conditions
}

// after returns the outcome after a run of the check with the result err.
func (o outcome) after(check Check, err error, now time.Time) outcome {
	if err == nil || errors.Is(err, ErrNoEvidence) {
		o = outcome{hasPassed: err == nil}
		if check.Interval != 0 {
			o.dueAt = time.Now().Add(loop.UntilNextBeat(check.Interval))
		}
		return o
	}
	if o.failingSince.IsZero() {
		o.failingSince = now
	}
	isInGrace := check.FailsBriefly && now.Sub(o.failingSince) < grace
	if !isInGrace && (check.HasStableText || now.Sub(o.textAt) >= textLifetime) {
		o.text, o.textAt, o.pods = err.Error(), now, nil
		if e, ok := errors.AsType[*PodsError](err); ok {
			o.pods = e.Pods[:min(len(e.Pods), nodecheck.MaxPods)]
		}
	}
	return o
}

// listAffectedPods returns the pods of each failed check by its reason.
func (h *health) listAffectedPods() map[string][]string {
	pods := map[string][]string{}
	for i, o := range h.outcomes {
		if len(o.pods) > 0 {
			pods[h.checks[i].Reason] = o.pods
		}
	}
	return pods
}

// any reports whether the outcome of one of the checks of a condition matches.
func (h *health) any(condition string, matches func(outcome) bool) bool {
	for i, check := range h.checks {
		if check.Condition == condition && matches(h.outcomes[i]) {
			return true
		}
	}
	return false
}

// judgeAgent returns the condition AgentHealthy. It is Unknown while the agent starts.
func (h *health) judgeAgent() metav1.Condition {
	const name = v1alpha1.ConditionAgentHealthy
	if c, hasFailed := h.findFailure(name); hasFailed {
		return c
	}
	if !h.hasStarted && h.any(name, func(o outcome) bool { return !o.failingSince.IsZero() }) {
		return newCondition(name, metav1.ConditionUnknown, reasonStarting, "The agent is starting.")
	}
	h.hasStarted = true
	return newCondition(name, metav1.ConditionTrue, reasonOK, "")
}

// findFailure returns a condition if one of its checks has failed. The first of them gives the reason.
func (h *health) findFailure(condition string) (c metav1.Condition, hasFailed bool) {
	var reason, message string
	var causes []string
	for i, check := range h.checks {
		text := h.outcomes[i].text
		if check.Condition != condition || text == "" {
			continue
		}
		reason = cmp.Or(reason, check.Reason)
		// One cause can fail several checks, whose errors then quote each other.
		isRepeated := slices.ContainsFunc(causes, func(cause string) bool { return strings.Contains(text, cause) })
		if !isRepeated {
			causes = append(causes, text)
			message = strings.TrimSpace(message + " " + asSentence(strings.ReplaceAll(text, "\n", "; ")) + " " + check.Remedy)
		}
	}
	return newCondition(condition, metav1.ConditionFalse, reason, message), reason != ""
}
