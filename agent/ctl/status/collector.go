// SPDX-License-Identifier: Apache-2.0

package status

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/snapshot"
)

const listCollectorPods = "kubectl get pods -A -o wide -l app.kubernetes.io/name=allod,app.kubernetes.io/component=gc"

// judgeCollector checks that a collector holds the Lease.
func judgeCollector(f facts) Part {
	p := Part{Name: Collector, State: OK}
	leaderPod := f.findLeaderPod()
	switch {
	case f.collector.Presence == gc.Unknown:
		return unreadPart(Collector, "the collector's Lease", f.collector.Err)
	case f.isCollectorDown():
		p.Summary = "not running"
		p.add(f.collectorDownFinding())
	case f.collector.Leader == "":
		p.Summary = "no leader"
		p.add(Finding{
			Code: "NoLeader", State: Unknown, Cause: "No collector holds the Lease at the moment. A new leader takes a few seconds.",
			Next: "If this lasts, look at the collector's pods:", Command: listCollectorPods,
		})
	case leaderPod != nil:
		p.Summary = "leader on " + leaderPod.Spec.NodeName
	default:
		p.Summary = "leader " + f.leaderName()
	}
	return p
}

// leaderName returns the holder of the Lease without its random suffix. In a pod that is the pod's name.
func (f facts) leaderName() string {
	name, _, _ := strings.Cut(f.collector.Leader, "_")
	return name
}

func (f facts) findLeaderPod() *corev1.Pod {
	i := slices.IndexFunc(f.collectorPods.value, func(pod corev1.Pod) bool { return pod.Name == f.leaderName() })
	if i < 0 {
		return nil
	}
	return &f.collectorPods.value[i]
}

// isCollectorDown reports whether no collector runs. The Lease looks valid for a while after the last collector has
// ended, so the pods count too. A leader that is none of the pods may run outside the cluster.
func (f facts) isCollectorDown() bool {
	if f.collector.Presence != gc.Present {
		return f.collector.Presence == gc.Absent
	}
	mayRunElsewhere := f.collector.Leader != "" && f.findLeaderPod() == nil
	if f.collectorPods.err != nil || mayRunElsewhere {
		return false
	}
	return !slices.ContainsFunc(f.collectorPods.value, func(pod corev1.Pod) bool { return whyNotRunning(pod) == "" })
}

// whyNotRunning returns the state of a pod as kubectl shows it, or "" if its container runs.
func whyNotRunning(pod corev1.Pod) string {
	for _, c := range pod.Status.ContainerStatuses {
		switch {
		case c.State.Running != nil:
			return ""
		case c.State.Waiting != nil:
			return c.State.Waiting.Reason
		}
	}
	if pod.Spec.NodeName == "" {
		return "not scheduled"
	}
	return "not running"
}

func (f facts) collectorDownFinding() Finding {
	found := Finding{
		Code: "CollectorDown", State: Failed, stopsPods: true,
		Cause: "No collector runs, so new pools stay inactive, Services get no IP and leaked IPs are not released.",
		Next:  "Find out why its pods do not run:", Command: listCollectorPods,
	}
	if f.collectorPods.err == nil && len(f.collectorPods.value) == 0 {
		found.Evidence = append(found.Evidence, "The cluster has no collector pod.")
		found.Next = "Check the replicas and Events of the Deployment allod-gc:"
		found.Command = "kubectl describe deployment -A -l app.kubernetes.io/name=allod"
	}
	for _, pod := range f.collectorPods.value[:min(len(f.collectorPods.value), 3)] {
		state := whyNotRunning(pod)
		if state == "" {
			state = "running, but does not renew the Lease"
		}
		found.Evidence = append(found.Evidence, fmt.Sprintf("Pod %s/%s: %s.", pod.Namespace, pod.Name, state))
	}
	standings := snapshot.Standings(f.snapshot.value.AllPools())
	for _, p := range f.snapshot.value.AllPools() {
		if standings[p.Name].Status == snapshot.NotAdmitted {
			found.Pools = append(found.Pools, p.Name)
		}
	}
	if n := len(found.Pools); n > 0 {
		found.Evidence = append(found.Evidence, sentence(nameAll("pool", found.Pools)+verbFor(n, " is", " are")+" not active until a collector runs"))
	}
	return found
}

// isAwaitingActivation reports whether no collector has looked at a pool since its last change.
func (f facts) isAwaitingActivation(poolName string) bool {
	return snapshot.Standings(f.snapshot.value.AllPools())[poolName].Status == snapshot.NotAdmitted
}
