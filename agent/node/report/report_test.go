// SPDX-License-Identifier: Apache-2.0

package report

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/allod/allod/agent/health/nodecheck"
	"github.com/allod/allod/install"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

var errNotFound = apierrors.NewNotFound(v1alpha1.Resource(v1alpha1.KindNodeReport).GroupResource(), "a")

// scene is a running Reporter with an API server in memory, for hours on the clock of synctest.
// test/kube/node has the tests with a real API server.
type scene struct {
	*Reporter
	mu            sync.Mutex // guards the rest
	stored        *v1alpha1.NodeReport
	reads, writes int
	refusal       error // of writes
	check         func() error
	machine       map[string]error // the results of the checks of the machine, by condition
	machineRuns   int
	confDir       string
	nodeUID       string
	paths         []v1alpha1.PathProbe
	areProbesDue  bool
	stuck         *v1alpha1.StuckPods
	log           bytes.Buffer
}

func (s *scene) Get(context.Context, string, metav1.GetOptions) (*v1alpha1.NodeReport, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reads++
	if s.stored == nil {
		return nil, errNotFound
	}
	return s.stored.DeepCopy(), nil
}

func (s *scene) Create(ctx context.Context, r *v1alpha1.NodeReport, _ metav1.CreateOptions) (*v1alpha1.NodeReport, error) {
	return s.Update(ctx, r, metav1.UpdateOptions{})
}

func (s *scene) Update(_ context.Context, r *v1alpha1.NodeReport, _ metav1.UpdateOptions) (*v1alpha1.NodeReport, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.writes++
	if s.refusal == nil {
		s.stored = r.DeepCopy()
	}
	return r, s.refusal
}

// Write implements io.Writer for the log.
func (s *scene) Write(text []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.log.Write(text)
}

// pass lets time pass. The test holds s.mu at all other times.
func (s *scene) pass(d time.Duration) {
	s.mu.Unlock()
	defer s.mu.Lock()
	<-time.After(d)
	synctest.Wait()
}

func (s *scene) expect(t *testing.T, name string, status metav1.ConditionStatus, reason string) metav1.Condition {
	t.Helper()
	if s.stored == nil {
		t.Fatal("no report is stored")
	}
	c := meta.FindStatusCondition(s.stored.Status.Conditions, name)
	if c == nil || c.Status != status || c.Reason != reason {
		t.Fatalf("%s is %+v, want %s with the reason %s", name, c, status, reason)
	}
	return *c
}

func (s *scene) newMachineCheck(condition string) Check {
	return Check{Condition: condition, Reason: "Broken", Interval: time.Minute, HasStableText: true, Run: func(context.Context) error {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.machineRuns++
		return s.machine[condition]
	}}
}

func runScene(t *testing.T, test func(*testing.T, *scene)) {
	t.Helper()
	confDir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		s := &scene{check: func() error { return nil }, machine: map[string]error{}, confDir: confDir, nodeUID: "uid"}
		seenUID := func() string {
			s.mu.Lock()
			defer s.mu.Unlock()
			return s.nodeUID
		}
		var err error
		s.Reporter, err = New(Agent{
			Node: "a", NodeUID: func(context.Context) (string, error) { return seenUID(), nil }, SeenNodeUID: seenUID,
			Checks: []Check{{Condition: v1alpha1.ConditionAgentHealthy, Reason: "NotReady", FailsBriefly: true, Run: func(context.Context) error {
				s.mu.Lock()
				defer s.mu.Unlock()
				return s.check()
			}}, s.newMachineCheck("DiskHasRoom"), s.newMachineCheck(nodecheck.ServicesReachable)},
			Paths: func() []v1alpha1.PathProbe {
				s.mu.Lock()
				defer s.mu.Unlock()
				return s.paths
			},
			AreProbesDue: func() bool {
				s.mu.Lock()
				defer s.mu.Unlock()
				return s.areProbesDue
			},
			StuckPods: func() *v1alpha1.StuckPods {
				s.mu.Lock()
				defer s.mu.Unlock()
				return s.stuck
			},
			CNI: CNI{Host: install.Dirs{ConfDir: confDir}, HasRunningPods: func() bool { return false }},
			API: &rest.Config{}, Registry: prometheus.NewRegistry(), Log: slog.New(slog.NewTextHandler(s, nil)),
		})
		if err != nil {
			t.Fatal(err)
		}
		s.publisher.writer.Client = s
		s.mu.Lock()
		defer s.mu.Unlock()
		go func() { _ = s.Run(t.Context()) }()
		test(t, s)
	})
}

func TestHealthyAgentWritesOnce(t *testing.T) {
	runScene(t, func(t *testing.T, s *scene) {
		failing, passing := func() error { return errors.New("still reading") }, s.check
		for range 2 { // the start, and a short failure later
			s.check = failing
			s.pass(4 * time.Second)
			s.check = passing
			s.pass(30*time.Minute - 2*time.Second)
		}
		s.expect(t, v1alpha1.ConditionAgentHealthy, metav1.ConditionTrue, reasonOK)
		if s.writes != 1 || s.reads > 31 {
			t.Errorf("%d writes and %d reads in an hour, want 1 and at most 31", s.writes, s.reads)
		}
		s.stored = nil
		s.pass(5 * time.Minute)
		s.expect(t, v1alpha1.ConditionAgentHealthy, metav1.ConditionTrue, reasonOK)
	})
}

func TestFirstReportHasTheFirstProbes(t *testing.T) {
	runScene(t, func(t *testing.T, s *scene) {
		s.areProbesDue = true
		s.pass(time.Second)
		s.paths, s.areProbesDue = []v1alpha1.PathProbe{{Peer: "b", Result: v1alpha1.PathOK}}, false
		s.pass(time.Second)
		if s.writes != 1 || len(s.stored.Status.Paths) != 1 {
			t.Errorf("%d writes have stored %v", s.writes, s.stored)
		}
	})
}

func TestChangingPeersDoNotHoldTheFirstReportBack(t *testing.T) {
	runScene(t, func(t *testing.T, s *scene) {
		s.areProbesDue = true
		s.pass(startWait + time.Second)
		s.expect(t, v1alpha1.ConditionAgentHealthy, metav1.ConditionTrue, reasonOK)
	})
}

func TestLastingFailureIsReported(t *testing.T) {
	runScene(t, func(t *testing.T, s *scene) {
		port := 40000
		s.check = func() error {
			port++
			return fmt.Errorf("read from port %d: connection reset", port)
		}
		s.pass(10 * time.Second)
		s.expect(t, v1alpha1.ConditionAgentHealthy, metav1.ConditionUnknown, reasonStarting)
		s.pass(20 * time.Second)
		first := s.expect(t, v1alpha1.ConditionAgentHealthy, metav1.ConditionFalse, "NotReady")
		s.pass(time.Hour)
		later := s.expect(t, v1alpha1.ConditionAgentHealthy, metav1.ConditionFalse, "NotReady")
		if !later.LastTransitionTime.Equal(&first.LastTransitionTime) || !strings.Contains(later.Message, "connection reset") {
			t.Errorf("first %+v, later %+v", first, later)
		}
		if s.writes > 14 {
			t.Errorf("an error with a changing text caused %d writes in an hour", s.writes)
		}
		s.check = func() error { return nil }
		s.pass(checkInterval)
		s.expect(t, v1alpha1.ConditionAgentHealthy, metav1.ConditionTrue, reasonOK)
	})
}

func TestOneCauseIsNamedOnce(t *testing.T) {
	failWith := func(text string) func(context.Context) error {
		return func(context.Context) error { return errors.New(text) }
	}
	const healthy = v1alpha1.ConditionAgentHealthy
	h := newHealth([]Check{
		{Condition: healthy, Reason: "A", Run: failWith("no permission")},
		{Condition: healthy, Reason: "B", Run: failWith("not ready: no permission")},
		{Condition: healthy, Reason: "C", Run: failWith("disk full")},
	}, slog.New(slog.DiscardHandler))
	if c := h.runChecks(t.Context(), time.Now())[0]; c.Reason != "A" || c.Message != "No permission. Disk full." {
		t.Errorf("got %+v", c)
	}
}

func TestFlappingPathIsRateLimited(t *testing.T) {
	runScene(t, func(t *testing.T, s *scene) {
		setPath := func(result v1alpha1.PathResult) {
			s.paths = []v1alpha1.PathProbe{{Peer: "b", Result: v1alpha1.PathUnknown}, {Peer: "c", Result: result, Cause: strings.Repeat("x", 600)}}
			s.Hurry()
			s.pass(time.Second)
		}
		s.pass(time.Second)
		s.expect(t, v1alpha1.ConditionPeersReachable, metav1.ConditionTrue, "NoPaths")
		setPath(v1alpha1.PathOK)
		s.expect(t, v1alpha1.ConditionPeersReachable, metav1.ConditionUnknown, "Unknown")
		for range 300 {
			setPath(v1alpha1.PathOK)
			setPath(v1alpha1.PathNoRoute)
		}
		if s.writes > attemptBurst+20 {
			t.Errorf("%d writes in ten minutes", s.writes)
		}
		setPath(v1alpha1.PathTunnelBlocked)
		s.pass(attemptInterval + checkInterval)
		c := s.expect(t, v1alpha1.ConditionPeersReachable, metav1.ConditionFalse, "TunnelBlocked")
		if cause := []rune(s.stored.Status.Paths[1].Cause); !strings.Contains(c.Message, "node c") || len(cause) > 512 {
			t.Errorf("message %q, and a cause of %d characters", c.Message, len(cause))
		}
	})
}

func TestMissingCRDGivesOneWarning(t *testing.T) {
	runScene(t, func(t *testing.T, s *scene) {
		s.refusal = errNotFound
		s.pass(50 * time.Minute)
		if n := strings.Count(s.log.String(), "level=WARN"); n != 1 {
			t.Errorf("%d warnings:\n%s", n, &s.log)
		}
		s.refusal = nil
		s.pass(time.Minute)
		s.expect(t, v1alpha1.ConditionAgentHealthy, metav1.ConditionTrue, reasonOK)
	})
}

func TestChecksOfTheMachine(t *testing.T) {
	runScene(t, func(t *testing.T, s *scene) {
		expectAbsent := func(name string) {
			t.Helper()
			if c := meta.FindStatusCondition(s.stored.Status.Conditions, name); c != nil || testutil.ToFloat64(s.gauge.WithLabelValues(name)) != 0 {
				t.Errorf("%s is %+v, or its gauge is set", name, c)
			}
		}
		s.pass(time.Hour)
		expectAbsent("DiskHasRoom")
		s.expect(t, nodecheck.ServicesReachable, metav1.ConditionTrue, reasonOK)
		if s.machineRuns > 2*62 || s.writes != 1 {
			t.Errorf("%d runs and %d writes in an hour", s.machineRuns, s.writes)
		}

		s.machine = map[string]error{"DiskHasRoom": errors.New("full"), nodecheck.ServicesReachable: ErrNoEvidence}
		s.pass(2 * time.Minute)
		expectAbsent(nodecheck.ServicesReachable)
		s.expect(t, "DiskHasRoom", metav1.ConditionFalse, "Broken")
		s.expect(t, v1alpha1.ConditionAgentHealthy, metav1.ConditionTrue, reasonOK)
		runs := s.machineRuns
		if err := s.Checks()[1].Run(t.Context()); err == nil || s.machineRuns != runs || testutil.ToFloat64(s.gauge.WithLabelValues("DiskHasRoom")) != 1 {
			t.Errorf("/readyz gets %v after %d further runs, or the gauge is not set", err, s.machineRuns-runs)
		}

		s.machine["DiskHasRoom"] = errors.New("another")
		s.pass(checkInterval)
		if c := s.expect(t, "DiskHasRoom", metav1.ConditionFalse, "Broken"); c.Message != "Another." {
			t.Errorf("the message is still %q", c.Message)
		}

		s.machine = nil
		s.pass(checkInterval)
		expectAbsent("DiskHasRoom")
	})
}

func TestMisspeltConfiguration(t *testing.T) {
	for ipam, word := range map[string]string{`"type": "allod", "ipv4Pool": ["a"]`: "ipv4Pool", `"type": "alod"`: "alod"} {
		runScene(t, func(t *testing.T, s *scene) {
			conf := `{"name": "net", "cniVersion": "1.0.0", "plugins": [{"type": "ptp", "ipam": {` + ipam + `}}]}`
			if err := os.WriteFile(filepath.Join(s.confDir, install.Conflist), []byte(conf), 0o600); err != nil {
				t.Fatal(err)
			}
			s.pass(time.Minute)
			c := s.expect(t, v1alpha1.ConditionCNIConfigured, metav1.ConditionFalse, "InvalidConfiguration")
			if !strings.Contains(c.Message, word) || !strings.Contains(c.Message, install.Conflist) {
				t.Error(c.Message)
			}
		})
	}
}

func TestReportListsThePodsOfAFailedCheck(t *testing.T) {
	runScene(t, func(t *testing.T, s *scene) {
		for _, count := range []int{2, nodecheck.MaxPods + 1, 0} {
			clear(s.machine)
			if count > 0 {
				s.machine["DiskHasRoom"] = &PodsError{Text: "some pods", Pods: slices.Repeat([]string{"shop/web"}, count)}
			}
			s.pass(2 * time.Minute)
			if got := len(s.stored.Status.AffectedPods["Broken"]); got != min(count, nodecheck.MaxPods) {
				t.Errorf("the report lists %d of %d pods", got, count)
			}
		}
	})
}

func TestReportReturnsWithItsNode(t *testing.T) {
	runScene(t, func(t *testing.T, s *scene) {
		s.pass(startWait)
		s.stored, s.nodeUID = nil, "new"
		s.pass(2 * checkInterval)
		if s.stored == nil || s.stored.OwnerReferences[0].UID != "new" || s.reads > 1 {
			t.Errorf("after %d reads the report is %+v", s.reads, s.stored)
		}
	})
}

func TestRateLimitHoldsNoStuckPodBack(t *testing.T) {
	runScene(t, func(t *testing.T, s *scene) {
		s.pass(time.Minute)
		for i := range 2 * attemptBurst {
			uid := fmt.Sprint("u", i)
			s.stuck = &v1alpha1.StuckPods{UIDs: []string{uid}}
			s.pass(checkInterval)
			if got := s.stored.Status.StuckPods; got == nil || got.UIDs[0] != uid {
				t.Fatalf("the report has %v, want %s", got, uid)
			}
		}
	})
}
