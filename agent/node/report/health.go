// SPDX-License-Identifier: Apache-2.0

package report

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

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

// Check is one part of the condition AgentHealthy.
type Check struct {
	// Reason is the reason of the condition while this check fails.
	Reason string
	// Run returns nil, or an error with the cause. In a healthy agent it must not call the API server.
	Run func(context.Context) error
	// Remedy, unless empty, follows the error in the message.
	Remedy string
	// FailsBriefly marks a check that also fails while a healthy agent starts, or repeats a step.
	FailsBriefly bool
}

// failure is an uninterrupted series of failed runs of one check. The zero value means that the check passes.
type failure struct {
	since  time.Time
	text   string
	textAt time.Time
}

// health derives the condition AgentHealthy from the results of checks over time.
type health struct {
	checks    []Check
	failures  []failure // one for each check
	hasPassed bool      // all checks have passed together at least once
}

func newHealth(checks []Check) health {
	return health{checks: checks, failures: make([]failure, len(checks))}
}

// runChecks runs all checks and returns the condition. It is Unknown while the agent starts.
func (h *health) runChecks(ctx context.Context, now time.Time) metav1.Condition {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	var reason, message string
	var causes []string
	isInGrace := false
	for i, check := range h.checks {
		f := &h.failures[i]
		err := check.Run(ctx)
		if err == nil {
			*f = failure{}
			continue
		}
		if f.since.IsZero() {
			f.since = now
		}
		if check.FailsBriefly && now.Sub(f.since) < grace {
			isInGrace = true
			continue
		}
		if now.Sub(f.textAt) >= textLifetime {
			f.text, f.textAt = err.Error(), now
		}
		reason = cmp.Or(reason, check.Reason)
		// One cause can fail several checks, whose errors then quote each other.
		isRepeated := slices.ContainsFunc(causes, func(cause string) bool { return strings.Contains(f.text, cause) })
		if !isRepeated {
			causes = append(causes, f.text)
			message = strings.TrimSpace(message + " " + asSentence(f.text) + " " + check.Remedy)
		}
	}
	const name = v1alpha1.ConditionAgentHealthy
	if reason != "" {
		return newCondition(name, metav1.ConditionFalse, reason, message)
	}
	if isInGrace && !h.hasPassed {
		return newCondition(name, metav1.ConditionUnknown, reasonStarting, "The agent is starting.")
	}
	h.hasPassed = true
	return newCondition(name, metav1.ConditionTrue, reasonOK, "")
}
