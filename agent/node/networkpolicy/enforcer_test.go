// SPDX-License-Identifier: Apache-2.0

package networkpolicy

import (
	"log/slog"
	"testing"
	"time"

	"github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/tunnel/kernel"
)

func TestWhenTheProgramIsRestarted(t *testing.T) {
	at := func(d time.Duration, hasRules, readsQueue bool, waiting, answered uint32) sample {
		return sample{t0.Add(d), hasRules, readsQueue, kernel.PacketQueue{Waiting: waiting, Answered: answered}}
	}
	working := at(0, true, true, 0, 5)
	for name, c := range map[string]struct {
		samples []sample
		want    bool
	}{
		"slow start":           {[]sample{at(0, false, false, 0, 0), at(time.Hour, false, false, 0, 0)}, false},
		"idle":                 {[]sample{working, at(time.Hour, true, true, 0, 5)}, false},
		"busy":                 {[]sample{working, at(time.Minute, true, true, 900, 6), at(2*time.Minute, true, true, 900, 7)}, false},
		"replacing its table":  {[]sample{working, at(time.Minute, false, true, 0, 5), at(time.Minute+time.Second, true, true, 0, 5)}, false},
		"flushed":              {[]sample{working, at(time.Second, false, true, 0, 5), at(2*time.Second, false, true, 0, 5)}, true},
		"could not write":      {[]sample{at(0, false, true, 0, 0), at(time.Second, false, true, 0, 0)}, true},
		"hangs with a backlog": {[]sample{working, at(time.Second, true, true, 1, 5), at(time.Minute, true, true, 9, 5)}, true},
	} {
		var p progress
		var got bool
		for _, s := range c.samples {
			p = p.withSample(s)
			got = got || p.findFault() != ""
		}
		if got != c.want {
			t.Errorf("%s: restart is %t", name, got)
		}
	}
}

func TestCrashesAreReportedAndSpacedOut(t *testing.T) {
	e := enforcer{path: "/bin/sh", args: []string{"-c", "echo 'panic: boom' >&2; exit 2"}, log: slog.New(slog.DiscardHandler), changed: func() {}}
	now := time.Now()
	for _, wantPause := range []time.Duration{0, time.Second, 2 * time.Second, 4 * time.Second} {
		if e.startIfDue(t.Context(), now); e.child == nil {
			t.Fatal("the program was not started")
		}
		<-e.child.ended
		if reason := e.child.latestNews().latestReason; reason != "panic: boom" {
			t.Errorf("the reason is %q", reason)
		}
		e.stopIfFailed(sample{at: now})
		if s := e.state(now); s.Status != metav1.ConditionFalse {
			t.Errorf("the state is %v", s)
		}
		if e.startIfDue(t.Context(), now.Add(wantPause-1)); e.child != nil {
			t.Fatalf("the program was started again in less than %s", wantPause)
		}
		now = now.Add(wantPause)
	}
}

func TestShortRunsDoNotEndAFailure(t *testing.T) {
	e := enforcer{path: "/bin/sleep", args: []string{"1000"}, log: slog.New(slog.DiscardHandler), changed: func() {}}
	defer e.stop()
	statusAfter := func(d time.Duration) metav1.ConditionStatus {
		e.stopIfFailed(sample{at: time.Now().Add(d), hasRules: true, readsQueue: true})
		return e.state(time.Now()).Status
	}
	for crashes, want := range []metav1.ConditionStatus{metav1.ConditionTrue, metav1.ConditionTrue, metav1.ConditionFalse} {
		if crashes > 0 {
			e.child.stop()
			e.stopIfFailed(sample{at: e.child.started})
		}
		e.startIfDue(t.Context(), e.nextStart)
		e.child.started = time.Now().Add(time.Hour) // so that the test's own duration cannot make the run stable
		if got := statusAfter(0); got != want {
			t.Errorf("after %d crashes the status is %s", crashes, got)
		}
	}
	if got := statusAfter(time.Hour + stableRun); got != metav1.ConditionTrue {
		t.Errorf("after a stable run the status is %s", got)
	}
}

func TestRefusedWatchIsAFailure(t *testing.T) {
	const line = `"Failed to watch" err="failed to list *v1.NetworkPolicy: networkpolicies.networking.k8s.io is forbidden"`
	e := enforcer{child: &child{started: t0, news: news{hasNRI: true}.withRefusal(line, t0)}, progress: progress{hasEnforced: true}}
	if during, after := e.state(t0.Add(time.Minute)), e.state(t0.Add(refusalMemory)); during.Status != metav1.ConditionFalse || after.Status != metav1.ConditionTrue {
		t.Errorf("the states are %v and %v", during, after)
	}
}

// After one registration has timed out, the program repeats it on the closed connection.
func TestFailedRegistrationIsRetriedRarely(t *testing.T) {
	const script = `echo "I1228 1 x.go:1] nri plugin exited, retrying 9 times in 5 seconds: failed to register with NRI/Runtime: context deadline exceeded" >&2
echo "I1228 1 x.go:1] nri plugin exited, restart to connect: ttrpc: closed" >&2; exec sleep 1000`
	e := enforcer{path: "/bin/sh", args: []string{"-c", script}, log: slog.New(slog.DiscardHandler), changed: func() {}}
	defer e.stop()
	now := time.Now()
	for _, c := range []struct {
		after       time.Duration
		wantRestart bool
	}{{0, true}, {time.Minute, false}, {nriRetryInterval, true}} {
		e.startIfDue(t.Context(), now.Add(c.after))
		gomega.NewWithT(t).Eventually(func() bool { return e.child.latestNews().hasLeftNRI }, time.Minute).Should(gomega.BeTrue())
		e.stopIfFailed(sample{at: now.Add(c.after), hasRules: true, readsQueue: true})
		if isStopped := e.child == nil; isStopped != c.wantRestart {
			t.Errorf("after %s: restart is %t", c.after, isStopped)
		}
	}
}

func TestNRIFollowsTheLog(t *testing.T) {
	var n news
	for _, c := range []struct {
		line               string
		hasNRI, hasLeftNRI bool
	}{
		{"I1228 10:00:00.000000      17 nri_resolver.go:1] Synchronized state with the runtime (3 pods, 4 containers)...", true, false},
		{"I1228 10:00:01.000000      17 nri_resolver.go:1] Connection to the runtime lost, exiting...", false, false},
		{"I1228 10:00:01.000000      17 nri_resolver.go:1] nri plugin exited, retrying 9 times in 5 seconds: EOF", false, false},
		{"I1228 10:00:51.000000      17 nri_resolver.go:1] nri plugin exited, restart to reconnnect: EOF", false, true},
	} {
		if n = n.withLogLine(parseLogLine(c.line)); n.hasNRI != c.hasNRI || n.hasLeftNRI != c.hasLeftNRI {
			t.Errorf("after %q: %+v", c.line, n)
		}
	}
}
