// SPDX-License-Identifier: Apache-2.0

package networkpolicy

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/tunnel/kernel"
)

const (
	// startLimit is how long a start may take before it is reported as a failure. The start goes on.
	startLimit = time.Minute
	// lostRulesLimit is far longer than the moment in which the program replaces its table.
	lostRulesLimit = 300 * time.Millisecond
	// stallLimit is how long packets may wait while the program answers none.
	stallLimit = 15 * time.Second
	// maxRestartDelay limits the pause between runs.
	maxRestartDelay = 30 * time.Second
	// stableRun is how long a run must last to end a series of failures.
	stableRun = time.Minute
	// refusalMemory is longer than the program's longest pause between two attempts to watch.
	refusalMemory = 70 * time.Second
	// nriRetryInterval spaces out the restarts for a runtime that is too slow, because each interrupts enforcement.
	nriRetryInterval = 10 * time.Minute
)

// enforcer keeps kube-network-policies running.
type enforcer struct {
	path    string
	args    []string
	log     *slog.Logger
	changed func()

	child    *child // nil while it does not run
	progress progress
	// failure is why the last run ended. It is "" once a run enforces, or in a series of failures, once a run is stable.
	failure      string
	delay        time.Duration
	nextStart    time.Time
	lastNRIRetry time.Time
}

// sample is what the kernel shows of the program at one time.
type sample struct {
	at                   time.Time
	hasRules, readsQueue bool
	queue                kernel.PacketQueue
}

// progress follows one run of the program.
type progress struct {
	latest      sample
	hasEnforced bool
	// lostSince is when its rules were first missed, or zero.
	lostSince time.Time
	// answered is when it last was not behind with its answers.
	answered time.Time
}

func (p progress) withSample(s sample) progress {
	switch {
	case s.hasRules && s.readsQueue:
		p.hasEnforced, p.lostSince = true, time.Time{}
	case (p.hasEnforced || s.readsQueue) && p.lostSince.IsZero(): // it opens its queue after it has written its rules
		p.lostSince = s.at
	}
	if s.queue.Waiting == 0 || s.queue.Answered != p.latest.queue.Answered || p.answered.IsZero() {
		p.answered = s.at
	}
	p.latest = s
	return p
}

func (p progress) isEnforcing() bool { return p.latest.hasRules && p.latest.readsQueue }

// findFault returns why the program must be restarted, or "". It does not write lost rules again by itself.
func (p progress) findFault() string {
	switch {
	case !p.lostSince.IsZero() && p.latest.at.Sub(p.lostSince) > lostRulesLimit:
		return "has lost its rules"
	case p.latest.at.Sub(p.answered) > stallLimit:
		return "has stopped answering"
	}
	return ""
}

// stopIfFailed ends a run that has failed.
func (e *enforcer) stopIfFailed(s sample) {
	if e.child == nil {
		return
	}
	e.progress = e.progress.withSample(s)
	news := e.child.latestNews()
	fault := e.progress.findFault()
	switch {
	case e.child.hasEnded():
		fault = fmt.Sprintf("has ended (%v)", e.child.err)
	case news.hasFailed:
		fault = "could not open its packet queue"
	case news.hasLeftNRI && isNewerThan(nriSocket, e.child.started):
		fault = "must connect to the container runtime again"
	case news.hasLeftNRI && news.missedNRI && s.at.Sub(e.lastNRIRetry) >= nriRetryInterval:
		fault, e.lastNRIRetry = "could not register with the container runtime", s.at
	}
	if s.at.Sub(e.child.started) >= stableRun {
		e.delay = 0
	}
	if fault == "" {
		if e.progress.isEnforcing() && e.delay <= time.Second {
			e.failure = ""
		}
		return
	}
	e.stop()
	e.failure, e.nextStart = news.appendLastError(programName+" "+fault), s.at.Add(e.delay)
	e.log.Error(e.failure, "restart-in", e.delay)
	e.delay = min(max(2*e.delay, time.Second), maxRestartDelay)
}

func isNewerThan(path string, t time.Time) bool {
	info, err := os.Stat(path)
	return err == nil && info.ModTime().After(t)
}

func (e *enforcer) startIfDue(ctx context.Context, now time.Time) {
	if e.child == nil && !now.Before(e.nextStart) {
		e.child = startChild(ctx, e.path, e.args, e.log, e.changed)
	}
}

func (e *enforcer) stop() {
	if e.child != nil {
		e.child.stop()
	}
	e.child, e.progress = nil, progress{}
}

// knowsPodsBefore returns the time before which a pod must have had its address in its status to be in the
// program's rules. The program reads all pods before it writes its first rule.
func (e *enforcer) knowsPodsBefore(now time.Time) time.Time {
	switch {
	case !e.progress.isEnforcing():
		return time.Time{}
	case now.Sub(e.child.started) < settleTime:
		return e.child.started
	}
	return now.Add(-settleTime)
}

func (e *enforcer) state(now time.Time) State {
	if e.failure != "" {
		return downState(e.failure)
	}
	if e.child == nil {
		return startingState()
	}
	switch news := e.child.latestNews(); {
	case now.Sub(news.refusedAt) < refusalMemory:
		return State{metav1.ConditionFalse, reasonDown, "The API server refuses the enforcer's account, so the enforcer misses changes of " +
			"policies and pods. Apply its permissions again, with Helm or install.yaml."}
	case !e.progress.hasEnforced && now.Sub(e.child.started) > startLimit:
		return downState(news.appendLastError(programName + " has not finished starting"))
	case !e.progress.hasEnforced:
		return startingState()
	case !news.hasNRI || news.lacksNRIIPs:
		return State{metav1.ConditionTrue, "NoNRI", "The container runtime does not announce the addresses of new pods, so a new pod escapes " +
			"its policies until its status has its address. Use containerd 2.1 or later, or CRI-O, with NRI turned on."}
	}
	return State{Status: metav1.ConditionTrue, Reason: "OK"}
}
