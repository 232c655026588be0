// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/ctl/diagnose"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/owners"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/agent/node/podrequest"
	"github.com/allod/allod/gc/audit"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/kubeobjects"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// Explanation is the document of "explain pod" in JSON and YAML.
type Explanation struct {
	// Summary is the result in one sentence. It is also the first finding.
	Summary string        `json:"summary"`
	Event   *SandboxEvent `json:"event,omitempty"`
	Pod     view.PodRow   `json:"pod"`
	VM      string        `json:"vm,omitempty"` // of a launcher: the name of its VM
	// State is the phase of the pod, or Terminating, Gone or Unknown.
	State       string            `json:"state"`
	Reports     []string          `json:"reports"` // the addresses in its status
	CNI         *CNIRow           `json:"cni,omitempty"`
	Annotations map[string]string `json:"annotations,omitempty"` // the annotations of Allod on the pod and its namespace
	Networks    []NetworkRow      `json:"networks,omitempty"`    // the networks of its interfaces, if it has such annotations
	Addresses   []view.HolderRow  `json:"addresses"`             // all addresses under its name in the store
	WouldGet    []OfferedIP       `json:"wouldGet,omitempty"`    // of a waiting pod: what its eth0 could get now
	Pools       []PoolChoice      `json:"pools,omitempty"`
	Findings    findings          `json:"findings"`
}

func (e *Explanation) name() string {
	return block.Owner{Namespace: e.Pod.Namespace, Pod: e.Pod.Pod}.PodName()
}

// setResult sets the result. predicate continues a sentence that starts with the pod, and next has the advice.
func (e *Explanation) setResult(predicate string, next Finding) {
	next.What = predicate
	e.Summary = e.Findings.setResult("pod "+e.name()+" ", next)
}

// podCase is the input for the result of "explain pod". Its methods do no I/O.
type podCase struct {
	program problem.Program
	s       snapshot.Snapshot
	places  []snapshot.Place // of Explanation.Addresses, in the same order
	lookup  owners.Lookup
	pod     *corev1.Pod
	faults  []audit.Finding // of check

	health             nodeHealth
	network            podNetwork
	add                addResult
	collector          owners.Collector
	failure            []Finding // the last failed ADD, if its cause is known
	warning            []Finding // the pod's last Event of that type, unless it is a refusal by Allod
	isWarningOfSandbox bool      // that Event is the last failure of a sandbox
	isRehearsalRefused bool      // the account may not read all that the ADD reads
	withheld           []Finding // the withheld addresses that the pod waits for
	unread             []Finding // what could not be read
}

// explainPod explains the addresses of a pod. The namespace "" matches containers of every namespace.
func explainPod(ctx context.Context, st store.Store, part *store.Part, namespace, name string, program problem.Program) (*Explanation, error) {
	e := &Explanation{Pod: view.PodRow{Namespace: namespace, Pod: name}, State: "Unknown", Reports: []string{}, Addresses: []view.HolderRow{}}
	if c, isCluster := st.Cluster(); isCluster {
		if err := readPodRecords(ctx, c, part, namespace, name); err != nil {
			return nil, err
		}
	}
	s := part.Snapshot()
	k := podCase{program: program, s: s, places: placesOfPod(s, namespace, name)}

	self := owner.Holder{Type: block.Workload, Owner: block.Owner{Namespace: namespace, Pod: name}}
	var err error
	if k.lookup, err = owners.Read(ctx, st, s, append(owners.HoldersAt(k.places), self)); err != nil {
		return nil, err
	}
	j := owners.Judge(s, k.lookup, program).WithCollector(ctx, st, k.places)
	for _, at := range k.places {
		e.Addresses = append(e.Addresses, view.NewHolderRow(s, at, j))
	}
	if j.Collector.Note != "" {
		e.Findings.add(j.Collector.Note, "")
	}
	pods, arePodsKnown := k.lookup.Partial()
	if !arePodsKnown || !pods.HasRead(namespace, name) {
		k.concludeFromRecords(e)
		return e, nil
	}
	if k.pod = pods.Pod(namespace, name); k.pod == nil {
		k.concludeGone(e)
		return e, nil
	}
	c, _ := st.Cluster() // only a cluster knows pods
	e.addPodFields(k)
	if k.faults, err = readFaults(ctx, c, part, k, j); err != nil {
		return nil, err
	}
	if f := whyNoAddressNeeded(k.pod); f.What != "" {
		e.Findings.addFaults(k.faults, program)
		e.setResult(f.What, f)
		return e, nil
	}
	if err := readRequest(ctx, c, part, &k, e); err != nil {
		return nil, c.Diagnose(err)
	}
	if len(e.Reports) == 0 {
		if k.withheld, err = explainWithheld(ctx, c, part, k, e); err != nil {
			return nil, err
		}
	}
	k.setResult(e)
	return e, nil
}

// placesOfPod returns the allocated and cooling addresses under the name of a pod.
func placesOfPod(s snapshot.Snapshot, namespace, name string) []snapshot.Place {
	isThisPod := func(o block.Owner) bool { return o.Pod == name && (o.Namespace == namespace || namespace == "") }
	return s.WhereInAllSpaces(func(s block.Slot) bool { return isThisPod(s.Active) || isThisPod(s.Alternate) })
}

// addPodFields adds what the pod's object says.
func (e *Explanation) addPodFields(k podCase) {
	p := k.pod
	e.Pod.PodUID, e.Pod.Node, e.State = string(p.UID), p.Spec.NodeName, string(p.Status.Phase)
	if p.DeletionTimestamp != nil {
		e.State = "Terminating"
	}
	for u := range k.lookup.Used() {
		if u.Name != p.Name {
			continue // the other pod of a migration
		}
		for _, a := range u.Addrs {
			e.Reports = append(e.Reports, a.String())
		}
	}
	if controller := metav1.GetControllerOf(p); controller != nil && vmipam.HasLauncherLabel(p.Labels) {
		e.addLauncherFinding(controller.Name)
	}
}

// readFaults returns the faults that check would report about the pod's addresses.
func readFaults(ctx context.Context, c *store.Cluster, part *store.Part, k podCase, j owners.Judgement) ([]audit.Finding, error) {
	if err := readUsedAddresses(ctx, part, k.lookup); err != nil {
		return nil, err
	}
	// Findings about a whole node, or about all retained addresses, say nothing about this pod.
	faults := slices.DeleteFunc(audit.Owners(part.Snapshot(), k.lookup), func(f audit.Finding) bool {
		return f.Code == audit.NodeMissing || f.Code == audit.RetainedAddresses
	})
	faults, err := confirmFaults(ctx, c, part.Snapshot(), faults)
	if err != nil {
		return nil, err
	}
	if slices.ContainsFunc(faults, owners.HasCode(audit.DeadOwner)) {
		j.Collector = owners.ReadCollector(ctx, c)
	}
	return j.AdviseOn(faults), nil
}

// confirmFaults is owners.ConfirmFindings for the faults of a pod or a VM, to which unreadable Services make no difference.
func confirmFaults(ctx context.Context, c *store.Cluster, s snapshot.Snapshot, found []audit.Finding) ([]audit.Finding, error) {
	confirmed, err := owners.ConfirmFindings(ctx, c, s, found)
	return slices.DeleteFunc(confirmed, owners.HasCode(audit.UnknownServices)), err
}

// readRequest reads the pod's Events, node and annotations, and rehearses its ADD. A missing permission is no
// error: it goes into k.unread.
func readRequest(ctx context.Context, c *store.Cluster, part *store.Part, k *podCase, e *Explanation) error {
	warnings, err := readWarnings(ctx, c, k.pod)
	if err != nil {
		k.unread = append(k.unread, cannotTell("the pod's last sandbox Event", err))
	}
	e.Event, k.warning = lastSandboxEvent(warnings, k.s.At), explainLastWarning(warnings, k.s.At)
	k.isWarningOfSandbox = len(warnings) > 0 && warnings[len(warnings)-1].Reason == sandboxFailed
	if err := part.AddNode(ctx, e.Pod.Node); err != nil { // The pod may have been scheduled just now.
		return err
	}
	const withPeers = false
	facts, err := diagnose.ReadNode(ctx, c, part.Snapshot(), e.Pod.Node, withPeers)
	if err != nil {
		return err
	}
	k.health, k.collector = newNodeHealth(facts, e.Pod.Node, k.program), facts.Collector()
	if found, isKnown := facts.ExplainWait(e.Pod.Namespace, e.Pod.Pod); isKnown {
		k.failure = fromDiagnosis([]diagnose.Finding{found}, problem.OwnCommand("explain pod %s", e.name()), nil)
	}
	if k.network, err = readNetwork(ctx, part, k.health); err != nil {
		return err
	}
	e.CNI = &k.network.CNIRow
	k.unread = append(k.unread, k.health.summarizeUnknowns()...)

	live := c.Reader
	err = explainAnnotations(ctx, c, part, live, *k, e)
	hasVMAddresses := slices.ContainsFunc(e.Addresses, view.HolderRow.IsOfVM) // they come before any pool
	canRehearse := k.network.isServed && !hasVMAddresses && !k.health.isMissing()
	if err == nil && canRehearse {
		k.add, err = rehearseAdd(ctx, c, live, part.Snapshot(), e.Pod, k.network)
		isWaiting := len(e.Reports) == 0 && !slices.ContainsFunc(e.Addresses, isOfRunningPod)
		if err == nil && isWaiting { // Of other pods only the eligible pools are shown.
			k.add, err = completeRehearsal(ctx, c, live, part, *k, e.Pod)
			e.WouldGet = k.add.listOffered()
			if len(k.add.request.LeftToLANs) > 0 {
				if networks, err := podrequest.ReadNetworks(ctx, live, k.add.request.Meta); err == nil {
					e.Findings.addAll(explainSkippedLANs(k.add.request, networks)...)
				}
			}
		}
	}
	if store.IsForbidden(err) {
		k.unread, k.isRehearsalRefused = append(k.unread, cannotTell("what the pod would get", err)), true
		return nil
	}
	if err != nil {
		return fmt.Errorf("cannot simulate the allocation for the pod: %w", err)
	}
	for _, r := range k.add.requests {
		e.Pools = append(e.Pools, poolChoices(pool.Select(k.s.AllPools(), r))...)
	}
	return nil
}

// addLauncherFinding says that the pod is a launcher of a VM, and whether it is the active or the alternate owner
// of the VM's addresses.
func (e *Explanation) addLauncherFinding(vm string) {
	e.VM = vm
	role := ""
	for _, a := range e.Addresses {
		switch alternate := a.AlternateOrZero(); {
		case !a.IsOfVM(): // an ordinary address of the pod
		case a.PodUID == e.Pod.PodUID:
			role = ". Its IPs belong to the VM, and stay when the pod is deleted"
		case alternate.PodUID == e.Pod.PodUID:
			role = ". It shares the VM's IPs during a migration, and is not their active owner"
		}
	}
	name := e.Pod.Namespace + "/" + vm
	e.Findings.addAll(Finding{What: "the pod is a launcher of VM " + name + role, Command: problem.OwnCommand("explain vm %s", name)})
}

// whyNoAddressNeeded says why a pod gets no address, for Explanation.conclude. It returns the zero value if the
// pod gets one.
func whyNoAddressNeeded(p *corev1.Pod) Finding {
	switch {
	case p.Spec.HostNetwork:
		return Finding{What: "uses the IP addresses of its node (hostNetwork), and needs none from a pool"}
	case kubeobjects.HasEnded(p):
		return Finding{What: "has terminated, and no longer needs an IP address"}
	case p.DeletionTimestamp != nil && p.Status.PodIP == "":
		return Finding{What: "is being deleted, and no longer needs an IP address"}
	case p.Spec.NodeName == "":
		return Finding{What: "has no IP address, because it is not scheduled to a node yet", Action: "See why:", Command: describePodCommand(p)}
	}
	return Finding{}
}

func describePodCommand(p *corev1.Pod) problem.Command {
	return problem.KubectlCommand("describe pod -n %s %s", p.Namespace, p.Name)
}

// isOfRunningPod reports whether an address under the pod's name belongs to the pod as it runs now, and not
// to an earlier pod or sandbox.
func isOfRunningPod(a view.HolderRow) bool {
	if a.IsOfVM() {
		return true
	}
	if a.ResourceClaim != "" {
		return false // a device has its address before the pod has a sandbox, and the pod never reports it
	}
	if a.Sticky != "" && a.Node == "" {
		return false // the pod has had a DEL, and needs another ADD
	}
	reason := owner.Reason(a.Reason)
	return reason == owner.OwnerExists || reason == owner.OwnerEnding || reason == owner.StaticPod
}

func (e *Explanation) writeTo(p page) {
	p.writeResult(e.Findings)
	fmt.Fprintln(p.w)
	p.writeField("Pod", e.name()+output.Prefixed(" on node ", e.Pod.Node)+", "+e.State)
	p.writeAllocations("Allocation", e.Addresses)
	for _, ip := range e.WouldGet {
		p.writeField("Would get", ip.Address.String()+" on eth0", ip.details)
	}
	e.writeDetails(p.details())
	p.writeFindings(e.Findings[1:])
}

func (e *Explanation) writeDetails(p page) {
	if e.Event != nil {
		p.writeField("Last Event", e.Event.String())
	}
	p.writeField("UID", e.Pod.PodUID)
	p.writeField("Pod IPs", strings.Join(e.Reports, ", "))
	p.writeField("CNI config", e.CNI.describe()...)
	p.writeAnnotations(e.Annotations)
	var interfaces []string
	for _, n := range e.Networks {
		asks := cmp.Or(strings.Join(n.Asks, "; "), "no annotation applies")
		if n.isAssumed {
			asks += " (assuming that the network's configuration names the pool of its IP)"
		}
		interfaces = append(interfaces, fmt.Sprintf("%s on network %s: %s", n.Interface, n.Network, asks))
	}
	p.writeField("Interfaces", interfaces...)
	p.writePoolChoices("Pools of eth0", e.Pools)
	if len(e.Pools) > 0 && slices.ContainsFunc(e.Addresses, func(a view.HolderRow) bool { return a.ResourceClaim != "" }) {
		p.writeField("Note", "these pools are for eth0; the profile of a device names its own pools")
	}
}
