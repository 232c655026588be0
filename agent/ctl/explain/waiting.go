// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"time"

	"github.com/allod/allod/agent/ctl/diagnose"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/problem"
)

// WaitingPod is a pod that is on a node and waits for an IP address.
type WaitingPod struct {
	view.PodRow `json:",inline"`
	Age         string `json:"age"`
	pool        string // that its error names
}

// listWaitingPods returns the pods that status counts as waiting, oldest first.
func listWaitingPods(facts diagnose.HealthFacts, now time.Time) (waiting []WaitingPod) {
	for _, p := range facts.ListWaitingPods() {
		waiting = append(waiting, WaitingPod{p.PodRow, formatAge(now, p.Since), p.Pool})
	}
	return waiting
}

// explainWaiting returns a finding about the waiting pods, if there are any.
func explainWaiting(waiting []WaitingPod) []Finding {
	if len(waiting) == 0 {
		return nil
	}
	var names []string
	for _, p := range waiting {
		names = append(names, p.Namespace+"/"+p.Pod+" ("+p.Age+")")
	}
	return []Finding{{
		What:   output.Count(len(waiting), "pod") + " " + output.IsOrAre(len(waiting)) + " waiting for an IP address: " + plaintext.FirstFew(names),
		Action: "See why:", Command: problem.OwnCommand("explain pod %s", waiting[0].Namespace+"/"+waiting[0].Pod),
	}}
}
