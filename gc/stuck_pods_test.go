// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"testing"
	"time"
)

// reportingFacts is an OwnerLookup in which each node reports these pods as stuck.
type reportingFacts struct {
	OwnerLookup
	uids []string
}

func (f reportingFacts) StuckPods(string) StuckPods { return StuckPods{UIDs: f.uids} }

// The grace period runs only while no agent reports the pod, so a restart of the agent cannot end it (INV-2).
func TestGracePeriodWaitsForAStuckPod(t *testing.T) {
	c := newCluster(t)
	c.pool("v4", "10.0.0.0/24", 28)
	pod := c.run("a", "web")
	c.vanish(pod)
	c.sees()
	c.collect()
	now := c.clock.Now()
	for i, step := range []struct {
		after time.Duration
		uids  []string
		want  Verdict
	}{{0, nil, Candidate}, {time.Minute, []string{pod.PodUID}, Kept}, {time.Hour, nil, Candidate}, {time.Hour, nil, Leaked}} {
		now = now.Add(step.after)
		got := Kept
		if _, s := c.state.Scan(reportingFacts{c.seen, step.uids}, now); len(s.Suspects) > 0 {
			got = s.Suspects[0].Verdict
		}
		if got != step.want {
			t.Errorf("pass %d: got %v, want %v", i, got, step.want)
		}
	}
}
