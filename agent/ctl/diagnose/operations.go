// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/ctl/agents"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/tunnels"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/problem"
)

// An ordinary operation gives a note for these times, unless a container has crashed. After them it is a failure.
const (
	// arrivalPatience is for a node that joins, and for a new pod that may have to pull its image.
	arrivalPatience = 2 * time.Minute
	// startPatience is for a container to become ready, and to terminate.
	startPatience = 30 * time.Second
	// gapPatience is for a DaemonSet to create the next pod, counted from the stop of the last.
	gapPatience = 15 * time.Second
	// removalPatience is for the deletion of a drained Node whose machine is off, and then for the collector to release
	// its blocks.
	removalPatience = 10 * time.Minute
	// hotPlugPatience is for KubeVirt to begin the migration that adds an interface. It may wait for other migrations.
	hotPlugPatience = 10 * time.Minute
)

func (f HealthFacts) isWithin(patience time.Duration, since time.Time) bool {
	return f.now.Sub(since) < patience
}

// isPodChanging reports whether a pod is about to run, or to be replaced.
func (f HealthFacts) isPodChanging(pod agents.Agent) bool {
	switch {
	case isAfterBoot(pod): // The time for which its node was off does not count.
		hasJustReturned := func(n nodeFacts) bool { return n.name == pod.Node && f.isWithin(arrivalPatience, n.readySince) }
		return f.isWithin(arrivalPatience, pod.Since) || slices.ContainsFunc(f.nodes.value, hasJustReturned)
	case pod.HasFailed:
		return false
	case pod.Terminating:
		return f.isWithin(startPatience, pod.Changed)
	}
	return !pod.Running && f.isWithin(arrivalPatience, pod.Changed)
}

// isAfterBoot reports whether the container runtime does not know how a pod's container has ended, as after a reboot.
func isAfterBoot(pod agents.Agent) bool {
	return !pod.Running && strings.HasSuffix(pod.State, "Unknown")
}

// hasJustStarted reports whether the agent of a node may still be making its first steps.
func (f HealthFacts) hasJustStarted(name string) bool {
	return f.hasPodJustStarted(f.agents.value[name])
}

func (f HealthFacts) hasPodJustStarted(pod agents.Agent) bool {
	return pod.Running && !pod.HasFailed && f.isWithin(startPatience, pod.Started)
}

// isStarting reports whether the agent of a node is in the middle of a normal start or restart.
func (f HealthFacts) isStarting(n nodeFacts) bool {
	agent, hasPod := f.agents.value[n.name]
	last := f.reports.value[n.name]
	isFirst := last == nil || last.CreationTimestamp.Time.Before(n.created)
	switch {
	case n.isDown || (agent.HasFailed && !isAfterBoot(agent)):
		return false
	case !hasPod && isFirst:
		return f.isWithin(gapPatience, n.created)
	case !hasPod:
		return f.isWithin(gapPatience, f.agentStops[last.Status.PodUID])
	case f.isPodChanging(agent):
		return true
	case isFirst && !agent.Ready && f.isWithin(arrivalPatience, n.created): // it may be waiting for kube-proxy
		return true
	case last == nil && agent.Started.Before(n.created) && f.isWithin(arrivalPatience, n.created): // its report went with an earlier Node
		return true
	}
	report := f.currentReport(n)
	isIncomplete := !agent.Ready || lacksPodNetwork(n) || report == nil || slices.ContainsFunc(report.Status.Conditions, isUsualAtStart)
	return isIncomplete && f.hasJustStarted(n.name)
}

// isUsualAtStart reports whether a condition only says that an agent is not ready yet.
func isUsualAtStart(c metav1.Condition) bool {
	return c.Reason == "Starting" || c.Reason == "NotReady" || c.Reason == "NetworkNotReady"
}

// isLeaving reports whether a drained node has been switched off a short time ago.
func (f HealthFacts) isLeaving(n nodeFacts) bool {
	isOff := n.isDown || strings.Contains(n.whyUnready, "shutting down")
	return n.isDrained && isOff && f.isWithin(removalPatience, n.readySince)
}

// isInOperation reports whether a note explains why a node gives no evidence.
func (f HealthFacts) isInOperation(n nodeFacts) bool { return f.isStarting(n) || f.isLeaving(n) }

func awaitedNote(code, cause string, nodes []string) Finding {
	return Finding{Code: code, IsAwaited: true, Cause: cause, Nodes: nodes, Command: problem.OwnCommand("status --wait")}
}

func (f HealthFacts) startingAgentFinding(nodes []nodeFacts) Finding {
	names := namesOf(nodes)
	found := awaitedNote("AgentStarting", fmt.Sprintf("The agent is starting or being replaced on %s.", nameAll("node", names)), names)
	if agent, hasPod := f.agents.value[names[0]]; hasPod {
		change := "was created"
		if agent.Terminating {
			change = "began to terminate"
		}
		found.Evidence = []string{fmt.Sprintf("Pod %s %s %s ago.", agent.Pod, change, f.age(agent.Changed))}
	}
	return found
}

func leavingNodeFinding(names []string) Finding {
	return Finding{
		Code: "NodeLeaving", IsAwaited: true, Nodes: names,
		Cause:   sentence(fmt.Sprintf("%s %s drained or out of service, and switched off or restarting", nameAll("node", names), output.IsOrAre(len(names)))),
		Command: problem.KubectlCommand("delete node %s", names[0]),
	}
}

// addRemovedNodes reports the deleted Nodes that still have blocks or a TunnelEndpoint.
func (f HealthFacts) addRemovedNodes(p *Part, earlier causes, names []string) {
	var recent, overdue []string
	for _, name := range names {
		if removed, isKnown := f.nodeRemovals[name]; isKnown && !f.isWithin(removalPatience, removed) {
			overdue = append(overdue, name)
		} else {
			recent = append(recent, name)
		}
	}
	describe := func(names []string) string {
		return sentence(nameAll("node", names) + verbFor(len(names), " was deleted, and its", " were deleted, and their") + " blocks or routes are not released yet")
	}
	if cause := earlier.withCode(collectorDown); cause != nil && len(names) > 0 {
		cause.affect(names...)
		p.explain(cause, describe(names))
		return
	}
	if len(recent) > 0 {
		p.add(Finding{Code: string(tunnels.NodeMissing), State: Note, Nodes: recent, Cause: describe(recent), Next: "The collector releases them within minutes."})
	}
	if len(overdue) > 0 {
		p.add(Finding{
			Code: string(tunnels.NodeMissing), State: Failed, Nodes: overdue, Cause: describe(overdue),
			Evidence: []string{fmt.Sprintf("Node %s was deleted at %s.", overdue[0], f.timeAndAge(f.nodeRemovals[overdue[0]]))},
			Next:     "Read the collector's log. To see what is left:", Command: problem.OwnCommand("check"),
		})
	}
}

// addRollout reports agents that differ in their version, or in the revision of their DaemonSet.
func (f HealthFacts) addRollout(p *Part, versions groups[string, nodeFacts]) {
	revisionOf := map[string]string{} // by DaemonSet
	isUnfinished, isMoving := false, false
	for _, n := range f.nodes.value {
		if agent, hasPod := f.agents.value[n.name]; hasPod && !n.isDown {
			isUnfinished = isUnfinished || cmp.Or(revisionOf[agent.DaemonSet], agent.Revision) != agent.Revision
			revisionOf[agent.DaemonSet] = agent.Revision
			isMoving = isMoving || f.isWithin(arrivalPatience, agent.Changed)
		}
	}
	found := Finding{
		Code: "RolloutUnfinished", IsAwaited: isUnfinished, Cause: "A rollout has replaced only some of the agents.",
		Command: problem.KubectlCommand("get daemonset -A -l " + ofAllod),
	}
	if len(versions.keys) > 1 {
		var each []string
		for _, version := range slices.Sorted(maps.Keys(versions.values)) {
			each = append(each, version+" on "+nameAll("node", namesOf(versions.values[version])))
		}
		found.Code, found.Cause = "VersionSkew", "The agents have different versions. That is normal only during an upgrade."
		found.Evidence = []string{"They run " + plaintext.FirstFew(each) + "."}
	} else if !isUnfinished {
		return
	}
	if isUnfinished && isMoving {
		found.State = Note
	}
	p.add(found)
}
