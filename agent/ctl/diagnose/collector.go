// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"fmt"
	"slices"
	"strings"

	"github.com/allod/allod/agent/ctl/agents"
	"github.com/allod/allod/agent/kube/nodepod"
	"github.com/allod/allod/agent/kube/trust"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/pool"
)

const collectorDown = "CollectorDown"

func listCollectorPods() problem.Command {
	return problem.KubectlCommand("get pods -A -o wide -l " + trust.Selector(nodepod.OfCollector))
}

// judgeCollector checks that a collector holds the Lease.
func judgeCollector(f HealthFacts) Part {
	p := Part{Name: Collector, State: OK}
	leaderPod := f.findLeaderPod()
	switch {
	case f.collector.Presence == owner.Unknown:
		return unreadPart(Collector, "the collector's Lease", f.collector.Err)
	case f.isCollectorDown():
		p.Summary = "not running"
		p.add(f.collectorDownFinding())
	case f.collector.Leader == "":
		p.Summary = "no leader"
		p.add(awaitedNote("NoLeader", "No collector holds the Lease at the moment. A new leader takes a few seconds.", nil))
	case leaderPod != nil:
		p.Summary = "leader on " + leaderPod.Node
	default:
		p.Summary = "leader " + f.leaderName()
	}
	return p
}

// leaderName returns the holder of the Lease without its random suffix. In a pod that is the pod's name.
func (f HealthFacts) leaderName() string {
	name, _, _ := strings.Cut(f.collector.Leader, "_")
	return name
}

func (f HealthFacts) findLeaderPod() *agents.Agent {
	i := slices.IndexFunc(f.collectorPods.value, func(pod agents.Agent) bool { return pod.Pod == f.leaderName() })
	if i < 0 {
		return nil
	}
	return &f.collectorPods.value[i]
}

// isCollectorDown reports whether no collector runs. The Lease looks valid for a while after the last collector has
// ended, so the pods count too. A leader that is none of the pods may run outside the cluster.
func (f HealthFacts) isCollectorDown() bool {
	if f.collector.Presence != owner.Present { // A new collector waits out the Lease of an earlier one, however old it is.
		return f.collector.Presence == owner.Absent && !slices.ContainsFunc(f.collectorPods.value, f.hasPodJustStarted)
	}
	mayRunElsewhere := f.collector.Leader != "" && f.findLeaderPod() == nil
	if f.collectorPods.err != nil || mayRunElsewhere {
		return false
	}
	return !slices.ContainsFunc(f.collectorPods.value, func(pod agents.Agent) bool { return pod.Running || f.isPodChanging(pod) })
}

func (f HealthFacts) collectorDownFinding() Finding {
	found := Finding{
		Code:    collectorDown,
		Cause:   "No collector runs, so new pools stay inactive, Services get no IP and leaked IPs are not released.",
		Command: listCollectorPods(),
	}
	if f.collectorPods.err == nil && len(f.collectorPods.value) == 0 {
		found.Evidence = append(found.Evidence, "The cluster has no collector pod.")
		found.Next = "Check the replicas and Events of the Deployment allod-gc:"
		found.Command = problem.KubectlCommand("describe deployment -A -l " + ofAllod)
	}
	if f.isUninstalled() {
		found.Next = adviseInstallation
	}
	for _, pod := range f.collectorPods.value[:min(len(f.collectorPods.value), 3)] {
		state := pod.State
		if pod.Node == "" {
			state = "not scheduled"
		} else if pod.Running {
			state = "running, but does not renew the Lease"
			found.Next, found.Command = "Read its log:", podCommand("logs", pod)
		}
		found.Evidence = append(found.Evidence, fmt.Sprintf("Pod %s/%s: %s.", pod.Namespace, pod.Pod, state))
	}
	standings := snapshot.Standings(f.snapshot.value.AllPools())
	for _, p := range f.snapshot.value.AllPools() {
		if standings[p.Name].Status == snapshot.NotActivated {
			found.Pools = append(found.Pools, p.Name)
		}
	}
	if n := len(found.Pools); n > 0 {
		found.Evidence = append(found.Evidence, sentence(nameAll("pool", found.Pools)+verbFor(n, " is", " are")+" not active until a collector runs"))
	}
	return found
}

// isAwaitingActivation reports whether no collector has looked at a pool since its last change.
func (f HealthFacts) isAwaitingActivation(poolName string) bool {
	p, exists := f.snapshot.value.OfPool(poolName).Pool(poolName) // Other pools do not change that.
	return exists && snapshot.Standings([]pool.Pool{p})[poolName].Status == snapshot.NotActivated
}
