// SPDX-License-Identifier: Apache-2.0

package status

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/owners"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/plaintext"
)

// patience is how long a pod or Service may wait for an IP before that is a failure. The kubelet repeats a failed
// ADD within this time.
const patience = 20 * time.Second

// maxEventLength limits the text of an Event in a finding. An error of Allod starts with its cause.
const maxEventLength = 400

// judgePods reports the pods that wait for an IP. If a finding of the parts in causes explains why a pod waits, the
// pod becomes evidence of that finding.
func judgePods(f facts, causes ...Part) Part {
	if f.pods.err != nil {
		return unreadPart(Pods, "pods or their Events", f.pods.err)
	}
	p := Part{Name: Pods, State: OK, Summary: "none waits for an IP"}
	f.addForeignPods(&p)
	waiting, stalled := f.listWaitingPods(), f.listStalledPods()
	count := len(waiting) + len(stalled)
	if count == 0 {
		return p
	}
	p.Summary = fmt.Sprintf("%d %s for an IP", count, verbFor(count, "waits", "wait"))

	byNode, byPool := nodesWithoutNewPods(causes...), poolsWithoutNewPods(causes...)
	var explained groups[*Finding, pendingPod]
	var others groups[string, pendingPod]
	for _, pod := range waiting {
		if cause := byPool[f.firstPoolIn(pod.event)]; cause != nil {
			explained.add(cause, pod)
		} else if cause := byNode[pod.node]; cause != nil {
			explained.add(cause, pod)
		} else {
			others.add(pod.eventPattern(), pod)
		}
	}
	for cause, pods := range explained.all {
		cause.State = Failed
		cause.Evidence = append([]string{f.describeWait(pods)}, cause.Evidence...)
		p.worsen(Failed)
	}
	for _, pods := range others.all {
		first := pods[0]
		found := Finding{
			Code: "PodsWaiting", State: Failed,
			Cause: sentence(plaintext.Shorten(first.shortEvent(), maxEventLength)), Evidence: []string{f.describeWait(pods)},
			Next: "For details:", Command: fmt.Sprintf("%s explain pod %s", f.program, plaintext.Argument(first.namespace+"/"+first.name)),
		}
		if f.now.Sub(first.since) < patience {
			found.State = Warning
		}
		p.add(found)
	}
	if len(stalled) > 0 {
		p.add(f.stalledPodFinding(stalled))
	}
	return p
}

// listStalledPods returns the pods that have lacked a sandbox for long, although no Event names a cause.
func (f facts) listStalledPods() (stalled []pendingPod) {
	for _, pod := range f.pods.value {
		hasCause := pod.hasOtherCause || blamesNetwork(pod.event) || blamesImage(pod.event)
		if !hasCause && f.now.Sub(pod.since) > owners.SandboxPatience {
			stalled = append(stalled, pod)
		}
	}
	return stalled
}

// stalledPodFinding is only a warning, because a slow volume looks the same until the kubelet's first Event about it.
func (f facts) stalledPodFinding(pods []pendingPod) Finding {
	first := pods[0]
	found := Finding{
		Code: "PodsStalled", State: Warning, Evidence: []string{f.describeWait(pods), "No error is recorded yet."},
		Next:    "Look for a hung CNI plugin on node " + first.node + ", and read the logs of its kubelet and runtime. For the pod's volumes and Events:",
		Command: fmt.Sprintf("kubectl describe pod -n %s %s", plaintext.Argument(first.namespace), plaintext.Argument(first.name)),
	}
	if first.event != "" {
		found.Evidence[1] = "Its last Event says: " + withFullStop(plaintext.Shorten(first.shortEvent(), maxEventLength))
	}
	for _, pod := range pods {
		found.Nodes = append(found.Nodes, pod.node)
	}
	slices.Sort(found.Nodes)
	found.Nodes = slices.Compact(found.Nodes)
	found.Cause = fmt.Sprintf("Pods get no sandbox on %s. The CNI call may hang, the kubelet or container runtime may be stuck, or a volume is slow.", nameAll("node", found.Nodes))
	return found
}

// listWaitingPods returns the pods whose Event blames the network, unless they got an IP after it. The kubelet
// publishes a pod's IP only when it has pulled the images.
func (f facts) listWaitingPods() (waiting []pendingPod) {
	if len(f.pods.value) == 0 {
		return nil
	}
	allocatedAt := map[string]time.Time{}
	for _, pod := range f.pods.value {
		allocatedAt[pod.uid] = time.Time{}
	}
	for _, b := range f.snapshot.value.AllBlocks() {
		for _, slot := range b.All() {
			if _, isPending := allocatedAt[slot.Active.PodUID]; isPending && slot.State == block.Allocated {
				allocatedAt[slot.Active.PodUID] = slot.Since
			}
		}
	}
	for _, pod := range f.pods.value {
		// The time of an Event has no fraction of a second.
		if blamesNetwork(pod.event) && allocatedAt[pod.uid].Before(pod.eventAt.Add(time.Second)) {
			waiting = append(waiting, pod)
		}
	}
	return waiting
}

// describeWait names the first pod, which has waited longest, and counts the others.
func (f facts) describeWait(pods []pendingPod) string {
	first := pods[0]
	text := fmt.Sprintf("Pod %s/%s has waited for %s", first.namespace, first.name, f.age(first.since))
	if others := len(pods) - 1; others > 0 {
		text += fmt.Sprintf(", and %s %s too", output.Count(others, "other pod"), verbFor(others, "waits", "wait"))
	}
	return text + "."
}

// nodesWithoutNewPods returns, for each node on which no pod gets an IP, the first finding that says so.
func nodesWithoutNewPods(parts ...Part) map[string]*Finding {
	return indexCauses(parts, func(f *Finding) []string { return f.Nodes })
}

// poolsWithoutNewPods returns, for each pool from which no pod gets an IP, the first finding that says so.
func poolsWithoutNewPods(parts ...Part) map[string]*Finding {
	return indexCauses(parts, func(f *Finding) []string { return f.Pools })
}

func indexCauses(parts []Part, namesIn func(*Finding) []string) map[string]*Finding {
	index := map[string]*Finding{}
	for _, p := range parts {
		for _, found := range p.findings {
			for _, name := range namesIn(found) {
				if found.stopsPods && index[name] == nil {
					index[name] = found
				}
			}
		}
	}
	return index
}

var poolInText = regexp.MustCompile(`(?i)\bpool "?([a-z0-9](?:[a-z0-9.-]*[a-z0-9])?)`)

// firstPoolIn returns the first existing pool that an error names, or "". Later ones are only those that were skipped.
func (f facts) firstPoolIn(text string) string {
	for _, match := range poolInText.FindAllStringSubmatch(text, -1) {
		if _, exists := f.snapshot.value.OfPool(match[1]).Pool(match[1]); exists {
			return match[1]
		}
	}
	return ""
}

// runtimePrefix is what the kubelet, the container runtime and libcni put before the error of a plugin.
var runtimePrefix = regexp.MustCompile(`^.*(failed \(add\): |network for sandbox "[^"]*": )`)

// requestSuffix is what Allod appends to an error about the request and the attachment. "explain pod" shows it.
var requestSuffix = regexp.MustCompile(`( \(IPv[46] for [^()]*\))? \((requested by .*; )?ADD \S+ of container [^()]*\)`)

func (p pendingPod) shortEvent() string {
	return requestSuffix.ReplaceAllString(runtimePrefix.ReplaceAllString(p.event, ""), "")
}

var identifier = regexp.MustCompile(`[0-9a-f-]{12,}|[0-9]+`)

// eventPattern returns the pod's Event without the names and numbers that differ between pods with one cause.
func (p pendingPod) eventPattern() string {
	text := strings.NewReplacer(p.namespace+"/"+p.name, "", "node "+p.node, "").Replace(p.shortEvent())
	return identifier.ReplaceAllString(text, "")
}
