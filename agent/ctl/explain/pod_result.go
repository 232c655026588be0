// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/allod/allod/agent/ctl/diagnose"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/owners"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/gc/audit"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/kubeobjects"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// concludeFromRecords sets the result for a pod that cannot be looked up: on a single host, or without permission.
func (k podCase) concludeFromRecords(e *Explanation) {
	e.Findings.add("whether the pod exists is unknown: "+k.lookup.WhyIncomplete(), "")
	allocated := k.allocated()
	if len(allocated) > 0 {
		e.setResult("has "+describeIPs(allocated)+" in Allod's records", Finding{})
		return
	}
	e.setResult("has no IP address in Allod's records",
		Finding{Action: "If it failed to start, the container runtime's log has the cause. List all IPs:", Command: problem.OwnCommand("show addresses -A")})
}

// concludeGone sets the result for a pod that does not exist.
func (k podCase) concludeGone(e *Explanation) {
	e.State = "Gone"
	address := "IP"
	if len(e.Addresses) > 0 {
		address = e.Addresses[0].Address
	}
	action := Finding{Action: "To see who had an IP in the past:", Command: problem.OwnCommand("who-has %s --at TIME", address)}
	var retained []snapshot.Place
	for i, a := range e.Addresses {
		if a.Sticky == view.StickyRetained {
			retained = append(retained, k.places[i])
		}
	}
	switch allocated := k.allocated(); {
	case len(retained) > 0:
		owner := retained[0].Slot.Active
		if retention := describeRetention(owner); retention != "" {
			e.Findings.add(retention, "")
		}
		e.setResult(fmt.Sprintf("does not exist, but %s retains %s for the next pod", owner.KeeperName(), describeIPs(retained)), action)
	case len(allocated) > 0:
		e.setResult("does not exist, but still has "+describeIPs(allocated)+" in Allod's records", action)
	case len(k.places) > 0:
		e.setResult("does not exist, and Allod has released "+describeIPs(k.places), action)
	default:
		action.Action = "Check the name and the namespace (-n). " + action.Action
		e.setResult("does not exist, and no IP address is recorded or retained for it", action)
	}
}

// setResult sets the result for a pod that is on a node and needs an address.
func (k podCase) setResult(e *Explanation) {
	var own []snapshot.Place
	for i, a := range e.Addresses {
		isOfOtherPlugin := k.health.IsBeside && block.IsRebuilt(k.places[i].Slot) && a.IfName == vmipam.FirstInterface
		if isOfRunningPod(a) && !isOfOtherPlugin {
			own = append(own, k.places[i])
		}
	}
	isReported := func(at snapshot.Place) bool { return slices.Contains(e.Reports, at.Addr.String()) }
	reported := strings.Join(e.Reports, ", ")

	// A fault of an address that this pod uses comes first. Other faults are about earlier pods or sandboxes.
	var problems []Finding
	isShared := slices.ContainsFunc(k.health.whole.AboutPod(e.name()), func(f diagnose.Finding) bool { return f.Code == "PoolSharedWithPlugin" })
	for _, f := range k.faults {
		if f.Code == audit.UsedNotAllocated && isShared {
			continue
		}
		if f.UsedBy != nil && f.Severity == audit.SeverityProblem {
			problems = append(problems, Finding{What: f.Object + output.InSpace(f.AddressSpace) + ": " + f.What, Action: f.Action.For(k.program), Code: string(f.Code), State: diagnose.Failed})
		} else {
			e.Findings.addFaults([]audit.Finding{f}, k.program)
		}
	}
	switch named := fromDiagnosis(k.health.whole.AboutPod(e.name()), problem.OwnCommand("explain pod %s", e.name()), nil); {
	case len(named) > 0:
		e.Summary = e.Findings.concludeWithCauses("pod "+e.name()+" has a problem: ", append(named, problems...))
	case len(problems) > 0:
		e.Summary = e.Findings.concludeWithCauses("pod "+e.name()+" has a problem with ", problems)
	case len(k.withheld) > 0:
		causes := slices.Concat(k.withheld, k.health.startObstacles())
		if k.add.err != nil {
			causes = append(causes, k.explainFailedAdd(e))
		}
		e.Summary = e.Findings.concludeWithCauses("pod "+e.name()+" waits for an IP address: ", causes)
	case len(own) == 0 && len(e.Reports) == 0:
		k.concludeWaiting(e)
	case len(own) == 0:
		k.concludeForeign(e, "has the IP "+reported+", which comes from another CNI plugin")
	case len(e.Reports) == 0:
		k.concludeAllocated(e, own)
	case slices.ContainsFunc(own, isReported):
		k.concludeRunning(e, own)
	default:
		k.concludeForeign(e, "reports the IP "+reported+" from another CNI plugin, and also has "+describeIPs(own)+" from Allod")
	}
	e.Findings.addAll(k.health.list(func(f diagnose.Finding) bool { return isAboutNetworksOf(f, own) })...)
	if len(e.Reports) > 0 && k.pod.Status.Phase == corev1.PodPending { // It waits for something else, such as its image.
		e.Findings.addAll(k.warning...)
	}
	e.Findings.addAll(k.unread...)
}

// isAboutNetworksOf reports whether a finding names no pods, but a secondary network of the places.
func isAboutNetworksOf(f diagnose.Finding, places []snapshot.Place) bool {
	return len(f.Pods) == 0 && slices.ContainsFunc(places, func(at snapshot.Place) bool { return slices.Contains(f.Networks, at.Slot.Active.Network) })
}

// concludeForeign sets the result for a pod whose primary IP is not from Allod.
func (k podCase) concludeForeign(e *Explanation, predicate string) {
	e.Findings.addAll(k.health.startObstacles()...)
	if k.network.usesOtherIPAM && !k.health.IsBeside {
		e.Findings.addAll(k.explainOtherIPAM())
	}
	// Only this finding knows whether a restart gives the pod an IP from Allod.
	if i := slices.IndexFunc(k.health.found, func(f diagnose.Finding) bool { return f.Code == "PodsOutsidePools" }); i >= 0 {
		var forAnotherPod problem.Command
		if command := k.health.found[i].Command; command != problem.KubectlCommand("delete pod -n %s %s", k.pod.Namespace, k.pod.Name) {
			forAnotherPod = command
		}
		e.Findings.addAll(fromDiagnosis(k.health.found[i:i+1], forAnotherPod, nil)...)
	}
	e.setResult(predicate, Finding{})
}

func (k podCase) explainOtherIPAM() Finding {
	return Finding{What: fmt.Sprintf("node %s uses another CNI plugin for eth0 (%s, network %s), which does not ask Allod for IPs", k.health.Name, k.network.Plugin, k.network.Network)}
}

// recentEvent is how long a sandbox Event explains a pod's state. The kubelet writes a repeated Event only this often.
const recentEvent = 5 * time.Minute

// explainRecentEvent returns the pod's last sandbox failure, unless that is old.
func (k podCase) explainRecentEvent(event *SandboxEvent) []Finding {
	if event == nil {
		return nil
	}
	if at, err := time.Parse(time.RFC3339, event.Time); err != nil || k.s.At.Sub(at) > recentEvent {
		return nil
	}
	return []Finding{event.explain()}
}

// concludeAllocated sets the result for a pod that has an address and does not report it. A plugin that runs after
// Allod can still fail.
func (k podCase) concludeAllocated(e *Explanation, own []snapshot.Place) {
	causes := k.health.startObstacles()
	if len(causes) == 0 {
		causes = k.explainOtherNetwork(e.Event)
	}
	if len(causes) == 0 {
		causes = k.explainRecentEvent(e.Event)
	}
	if len(causes) > 0 {
		e.Findings.add("Allod has allocated "+describeIPs(own)+" to the pod, which does not report it yet", "")
		e.Summary = e.Findings.concludeWithCauses("pod "+e.name()+" has not started: ", causes)
		return
	}
	e.setResult("has "+describeIPs(own)+", but does not report it yet, which is normal while its containers start",
		Finding{Action: "If this lasts, see its Events:", Command: describePodCommand(k.pod)})
}

// isRoutedByNode reports whether the packets of the pod's eth0 take the routes of its node.
func (k podCase) isRoutedByNode() bool {
	return !k.health.IsBeside && k.network.Plugin != "macvlan" && k.network.Plugin != "ipvlan"
}

// concludeRunning sets the result for a pod that reports its address, and says what may keep it from reaching
// others.
func (k podCase) concludeRunning(e *Explanation, own []snapshot.Place) {
	isRoutedByNode, lans := k.isRoutedByNode(), pool.FindLANs(k.s.AllPools())
	var problems []Finding
	for _, at := range own {
		if at.Slot.Active.IfName != vmipam.FirstInterface || at.Pool.Name == "" {
			continue
		}
		problems = append(problems, k.explainBroadcast(at)...)
		if cause, remedy := diagnose.ExplainLANIP(k.pod, at.Addr, at.Pool, lans, k.network.request, k.program); cause != "" {
			problems = append(problems, Finding{What: cause, Action: remedy})
		}
		if isRoutedByNode && !lans.Has(at.Pool) {
			e.Findings.addAll(explainRouting(at.Pool, k.health.HasNetwork)...)
		}
	}
	isHarmful := func(f diagnose.Finding) bool { return k.health.harmsPod(f, e.name(), isRoutedByNode) }
	problems = append(problems, k.health.list(isHarmful)...)
	e.Findings.addAll(k.health.list(func(f diagnose.Finding) bool { return !isHarmful(f) && f.Part == diagnose.Agents })...)
	if k.health.Report == nil && !k.health.IsBeside {
		e.Findings.add("whether node "+k.health.Name+" reaches other nodes is unknown: "+k.health.WhyNoReport, "")
	}
	e.Findings.addAll(k.explainUnseen(own)...)
	has := "has " + describeIPs(own) + output.Prefixed(" from ", describePools(own))
	if len(problems) > 0 {
		e.Summary = e.Findings.concludeWithCauses("pod "+e.name()+" "+has+", but ", problems)
		return
	}
	e.setResult(has, Finding{})
}

// explainUnseen says what Allod cannot tell about the secondary networks of a running pod.
func (k podCase) explainUnseen(own []snapshot.Place) (all findings) {
	if !slices.ContainsFunc(own, func(at snapshot.Place) bool {
		return cmp.Or(at.Slot.Active.IfName, vmipam.FirstInterface) != vmipam.FirstInterface
	}) {
		return nil
	}
	if strings.Contains(k.pod.Annotations[multus.NetworksKey], `"default-route"`) {
		all.add(`the pod asks Multus for a "default-route", so its packets to Services and the cluster's DNS leave by a secondary network, unless eth0 has routes for them`, "")
	}
	all.addAll(Finding{What: diagnose.Unseen, isDetail: true})
	return all
}

// explainBroadcast returns a finding if other pods treat the address as the broadcast address of their subnet.
func (k podCase) explainBroadcast(at snapshot.Place) []Finding {
	subnet, name := at.Pool.Spec.CIDR, "pool "+at.Pool.Name
	if k.network.request.BlockMask {
		subnet, name = at.Block.CIDR, "its block"
	}
	isBroadcast := at.Addr.Is4() && at.Addr != subnet.Addr() && pool.Role(subnet, at.Addr) != ""
	if !isBroadcast || k.network.request.HostMask {
		return nil
	}
	return []Finding{{
		What:   fmt.Sprintf("%s is the broadcast address of %s (%s), so other pods in that range cannot reach it", at.Addr, name, subnet),
		Action: fmt.Sprintf("Exclude %s/32 with an IPReservation, remove any annotation that asks for it, and create the pod again.", at.Addr),
	}}
}

// concludeWaiting sets the result for a pod without an address. It says that the pod could get one only if the
// node was examined, has no fault, and the rehearsal with its real configuration has succeeded.
func (k podCase) concludeWaiting(e *Explanation) {
	causes := append(k.explainOtherNetwork(e.Event), k.health.startObstacles()...)
	if k.health.IsBeside && len(causes)+len(k.warning) == 0 {
		e.setResult("has no IP address yet, and no error is recorded", Finding{Action: "See what it is waiting for:", Command: describePodCommand(k.pod)})
		return
	}
	if k.network.usesOtherIPAM && !k.health.IsBeside {
		causes = append(causes, k.explainOtherIPAM())
	}
	awaited := k.awaitedPools()
	switch {
	case len(awaited) > 0 && k.collector.Presence == owner.Absent:
		causes = append(causes, explainMissingCollector("pool "+awaited[0]+" is not active, because no collector (allod-gc) is running to activate it"))
	case len(awaited) > 0 && k.collector.Note != "":
		e.Findings.add(k.collector.Note, "")
	}
	if k.add.err != nil {
		causes = append(causes, k.explainFailedAdd(e))
	}
	e.Findings.addAll(k.health.list(func(f diagnose.Finding) bool { return f.Part == diagnose.Network && f.IsProblem() && len(f.Pods) == 0 })...)
	if len(causes) == 0 || !k.isWarningOfSandbox {
		causes = append(causes, k.warning...)
	}
	if len(causes) == 0 && k.isRehearsalRefused { // Only the Event tells.
		causes = k.explainRecentEvent(e.Event)
	}
	if len(causes) > 0 {
		e.Summary = e.Findings.concludeWithCauses("pod "+e.name()+" has no IP address: ", causes)
		return
	}

	var offered []string
	for _, a := range k.add.assigned.All() {
		offered = append(offered, a.Addr.String())
	}
	example := strings.Join(offered, " and ")
	action := Finding{Action: "See what it is waiting for:", Command: describePodCommand(k.pod)}
	if e.Event != nil { // The rehearsal has shown that its cause is gone, or it could not tell.
		e.Findings.addAll(e.Event.explain())
	}
	switch scheduled := owners.ScheduledAt(k.pod); {
	case example == "":
		e.setResult("has no IP address, and the cause is unknown, because the allocation could not be simulated", action)
	case k.network.Assumed != "":
		e.setResult("has no IP address, and the cause is unknown: with the assumed network configuration it would get "+example, action)
	case !k.health.isKnownToStartPods():
		e.setResult("has no IP address, and the cause is unknown: "+example+" is free, but its node could not be fully examined", action)
	case e.Event == nil && !kubeobjects.HasSandbox(k.pod) && k.s.At.Sub(scheduled) > owners.SandboxPatience:
		action.Action = "Look for a hung CNI plugin on node " + k.health.Name + ", and read the logs of its kubelet and runtime. " + action.Action
		e.setResult(fmt.Sprintf("has no IP address after %s, although %s is free and no Event names a cause: "+
			"the CNI call may hang, or the kubelet or container runtime may be stuck", formatAge(k.s.At, scheduled), example), action)
	default:
		e.setResult("has no IP address yet, but its eth0 could get one now ("+example+", for example)", action)
	}
}

// explainOtherNetwork returns the pod's last sandbox failure, unless the rehearsal of eth0 covers it. Then the pod gets no
// interface at all. Only a known cause brings advice.
func (k podCase) explainOtherNetwork(event *SandboxEvent) []Finding {
	if event == nil {
		return nil
	}
	failure := diagnose.ParseSandboxError(event.Message)
	isOfOther := k.health.IsBeside || (failure.Network != "" && failure.Network != k.network.Network)
	switch {
	case len(k.failure) > 0 && (isOfOther || failure.Refusal.Code == ""):
		return k.failure
	case isOfOther:
		return []Finding{{What: failure.Summary()}}
	}
	return nil
}

// explainFailedAdd returns the error of the rehearsal, with a next step.
func (k podCase) explainFailedAdd(e *Explanation) Finding {
	text := strings.ReplaceAll(k.program.Word(k.add.err), "\n", "; ")
	f := Finding{What: strings.TrimPrefix(text, "pod "+e.name()+": ")}
	if _, hasAdvice := problem.FindCause(k.add.err); hasAdvice {
		return f
	}
	if k.network.Assumed != "" && k.add.requests != nil {
		f.What = "with the assumed network configuration, " + toClause(f.What)
	}
	choices := e.Pools
	if len(choices) == 0 {
		return f
	}
	if _, exists := k.s.OfPool(choices[0].Name).Pool(choices[0].Name); exists && (choices[0].Serves || len(choices) == 1) {
		f.Action, f.Command = "See the pool's settings and users:", problem.OwnCommand("explain pool %s", choices[0].Name)
	}
	return f
}

// awaitedPools returns the pools that a failed ADD could use once the collector has activated them.
func (k podCase) awaitedPools() (names []string) {
	if k.add.err == nil {
		return nil
	}
	standings := snapshot.Standings(k.s.AllPools())
	for _, p := range k.s.AllPools() {
		isEligible := slices.ContainsFunc(k.add.requests, func(r pool.Request) bool {
			r.NeedGateway = false // The missing collector is the first obstacle, even if another follows.
			return isEligibleIfActive(p, r)
		})
		if isEligible && standings[p.Name].Status == snapshot.NotActivated {
			names = append(names, p.Name)
		}
	}
	return names
}

// allocated returns the places under the pod's name that have not been released.
func (k podCase) allocated() []snapshot.Place {
	return slices.DeleteFunc(slices.Clone(k.places), func(at snapshot.Place) bool { return at.Slot.State != block.Allocated })
}

func describeIPs(places []snapshot.Place) string {
	if len(places) == 1 {
		return "the IP " + joinAddresses(places)
	}
	return "the IPs " + joinAddresses(places)
}

func describePools(places []snapshot.Place) string {
	var names []string
	for _, at := range places {
		if at.Pool.Name != "" && !slices.Contains(names, at.Pool.Name) {
			names = append(names, at.Pool.Name)
		}
	}
	if len(names) > 1 {
		return "the pools " + strings.Join(names, ", ")
	}
	return output.Prefixed("pool ", strings.Join(names, ""))
}
