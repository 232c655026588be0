// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/owners"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/block"
)

// patience is how long a pod or Service may wait for an IP before that is a failure. The kubelet repeats a failed
// ADD within this time.
const patience = 20 * time.Second

// maxEventLength limits the text of an Event in a finding. An error of Allod starts with its cause.
const maxEventLength = 400

// pendingPod is a scheduled pod that has no IP and no sandbox.
type pendingPod struct {
	namespace, name, node string
	uid, objectUID        string // as the container runtime and as the API server know it
	since                 time.Time
	event                 string // the last one about its sandbox, or ""
	eventAt               time.Time
	pulledAt              time.Time // of its last Event about an image, which the kubelet pulls only for a pod with a sandbox
	networks              []multus.Network
	hasOtherCause         bool // an Event shows that it waits for an image, a volume or a device
}

// judgePods reports the pods that wait for an IP. If an earlier finding explains why a pod waits, the pod becomes
// evidence of that finding.
func judgePods(f HealthFacts, earlier causes) Part {
	if f.pods.err != nil {
		return unreadPart(Pods, "pods or their Events", f.pods.err)
	}
	p := Part{Name: Pods, State: OK, Summary: "none waits for an IP"}
	f.addMachineChecks(&p, earlier)
	if len(p.findings) > 0 {
		p.Summary = "hostPorts do not work"
	}
	f.addForeignPods(&p)
	f.addIgnoredAnnotations(&p)
	waiting := f.listWaitingPods()
	if len(waiting) == 0 {
		return p
	}
	p.Summary = fmt.Sprintf("%d %s for an IP", len(waiting), verbFor(len(waiting), "waits", "wait"))
	var explained groups[*Finding, pendingPod]
	var failing groups[string, pendingPod]
	var stalled []pendingPod
	for _, pod := range waiting {
		switch cause := f.findEarlierCause(pod, earlier); {
		case cause != nil:
			explained.add(cause, pod)
		case blamesNetwork(pod.event):
			failing.add(pod.eventPattern(), pod)
		default:
			stalled = append(stalled, pod)
		}
	}
	for cause, pods := range explained.all {
		f.addPodsToCause(cause, pods)
		p.worsen(cause.State)
	}
	for _, pods := range failing.all {
		p.add(f.failingPodFinding(pods))
	}
	if len(stalled) > 0 {
		p.add(f.stalledPodFinding(stalled))
	}
	return p
}

// addPodsToCause makes waiting pods the first evidence of their cause. They turn a warning into a failure.
func (f HealthFacts) addPodsToCause(cause *Finding, pods []pendingPod) {
	if cause.State == OK || cause.State == Warning {
		cause.State = Failed
	}
	cause.affect(listNodesOf(pods)...)
	cause.Evidence = slices.Insert(cause.Evidence, 0, f.describeWait(pods))
	if first := pods[0]; cause.Code == "AgentNotReady" && first.event != "" { // The plugin may know what the agent cannot tell.
		cause.Evidence = slices.Insert(cause.Evidence, 1, first.quoteEvent())
	}
}

func listNodesOf(pods []pendingPod) (names []string) {
	for _, pod := range pods {
		names = append(names, pod.node)
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

// failingPodFinding returns the finding for pods whose Events have the same error.
func (f HealthFacts) failingPodFinding(pods []pendingPod) Finding {
	first := pods[0]
	found := f.explainFailure(first)
	found.Nodes, found.Evidence = listNodesOf(pods), append(found.Evidence, f.describeWait(pods))
	if found.Reason == "" {
		found.Evidence = slices.Insert(found.Evidence, 0, "That is the error in an Event of the pod, on "+nameAll("node", found.Nodes)+".")
		found.Command = problem.OwnCommand("explain pod %s", first.namespace+"/"+first.name)
	}
	if found = found.complete(); found.State == Failed && f.isWithin(patience, first.since) {
		found.State = Warning
	}
	return found
}

// listWaitingPods returns the pods whose Event blames the network, and those that have lacked a sandbox for long although
// no Event names a cause. The kubelet publishes a pod's IP only when it has pulled the images, so the records count too.
func (f HealthFacts) listWaitingPods() (waiting []pendingPod) {
	if len(f.pods.value) == 0 {
		return nil
	}
	// An IP on another network does not end Allod's refusal, because the next ADD may be waiting for the holder of its IP.
	allocatedAt, refusedOn := map[string]time.Time{}, map[string]string{}
	for _, pod := range f.pods.value {
		allocatedAt[pod.uid] = time.Time{}
		if e := ParseSandboxError(pod.event); e.Refusal.Code == problem.OwnerEnding {
			refusedOn[pod.uid] = e.Network
		}
	}
	for _, b := range f.snapshot.value.AllBlocks() {
		for _, slot := range b.All() {
			for _, owner := range []block.Owner{slot.Active, slot.Alternate} {
				_, isPending := allocatedAt[owner.PodUID]
				if isPending && slot.State == block.Allocated && owner.ContainerID != "" && cmp.Or(refusedOn[owner.PodUID], owner.Network) == owner.Network {
					allocatedAt[owner.PodUID] = slot.Since
				}
			}
		}
	}
	for _, pod := range f.pods.value {
		n, _ := f.findNode(pod.node)
		gotIP := laterOf(allocatedAt[pod.uid], pod.pulledAt)
		isOutdated := (!gotIP.IsZero() && !gotIP.Before(pod.eventAt)) || (n.isReady && strings.Contains(pod.event, "NetworkPluginNotReady"))
		if isOutdated { // The Event is from before the pod's IP, or before the node became Ready.
			pod.event = ""
		}
		isStalled := !pod.hasOtherCause && !blamesImage(pod.event) && !f.isWithin(owners.SandboxPatience, laterOf(pod.since, n.readySince))
		if (blamesNetwork(pod.event) || isStalled) && !f.isGone(pod.node) && f.mayWaitForAllod(pod) {
			waiting = append(waiting, pod)
		}
	}
	return waiting
}

func laterOf(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// shortEvent returns the cause in the pod's Event.
func (p pendingPod) shortEvent() string {
	return plaintext.Shorten(ParseSandboxError(p.event).Summary(), maxEventLength)
}

func (p pendingPod) quoteEvent() string {
	return "Its last Event says: " + withFullStop(p.shortEvent())
}

// stalledPodFinding is only a warning, because a slow volume looks the same until the kubelet's first Event about it.
func (f HealthFacts) stalledPodFinding(pods []pendingPod) Finding {
	first := pods[0]
	found := Finding{
		Code: "PodsStalled", Nodes: listNodesOf(pods), Evidence: []string{f.describeWait(pods), "No error is recorded yet."},
		Next:    "Look for a hung CNI plugin on node " + first.node + ", and read the logs of its kubelet and runtime. For the pod's volumes and Events:",
		Command: problem.KubectlCommand("describe pod -n %s %s", first.namespace, first.name),
	}
	if first.event != "" {
		found.Evidence[1] = first.quoteEvent()
	}
	found.Cause = fmt.Sprintf("Pods get no sandbox on %s. The CNI call may hang, the kubelet or container runtime may be stuck, or a volume is slow.", nameAll("node", found.Nodes))
	return found
}

// describeWait names the first pod, which has waited longest, and counts the others.
func (f HealthFacts) describeWait(pods []pendingPod) string {
	first := pods[0]
	text := fmt.Sprintf("Pod %s/%s has waited for %s", first.namespace, first.name, f.age(first.since))
	if others := len(pods) - 1; others > 0 {
		text += fmt.Sprintf(", and %s %s too", output.Count(others, "other pod"), verbFor(others, "waits", "wait"))
	}
	return text + "."
}

var identifier = regexp.MustCompile(`[0-9a-f-]{12,}|[0-9]+`)

// eventPattern returns the pod's Event without the names and numbers that differ between pods with one cause.
func (p pendingPod) eventPattern() string {
	text := strings.NewReplacer(p.namespace+"/"+p.name, "", "node "+p.node, "").Replace(p.shortEvent())
	return identifier.ReplaceAllString(text, "")
}
