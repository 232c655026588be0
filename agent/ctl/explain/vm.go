// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"path"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/ctl/agents"
	"github.com/allod/allod/agent/ctl/diagnose"
	"github.com/allod/allod/agent/ctl/nextstart"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/owners"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/ctl/tunnels"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/gc/audit"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/guest"
	"github.com/allod/allod/internal/kubewatch"
	"github.com/allod/allod/internal/ownerlookup"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// VMExplanation is the document of "explain vm" in JSON and YAML.
type VMExplanation struct {
	Namespace  string `json:"namespace"`
	VM         string `json:"vm"`
	VMUID      string `json:"vmUID,omitempty"`
	VMIUID     string `json:"vmiUID,omitempty"`
	State      string `json:"state"`
	Node       string `json:"node,omitempty"`       // of its instance
	TargetNode string `json:"targetNode,omitempty"` // of its migration
	// Addresses are by network and interface. Earlier are the addresses of deleted VMs of this name.
	Addresses []VMAddressRow   `json:"addresses"`
	Earlier   []view.HolderRow `json:"earlier,omitempty"`
	// Whether the VM keeps its addresses. Both are empty if the VM does not exist or cannot be read.
	SurvivesRestart   survival `json:"survivesRestart,omitempty"`
	SurvivesMigration survival `json:"survivesMigration,omitempty"`
	// DNS is what KubeVirt offers the guest, by its launcher, or by the template of a stopped VM. It is nil if that is unknown.
	DNS *diagnose.DNS `json:"dns,omitempty"`
	// HasMigrated says that the guest may have its gateway and DNS servers from an earlier launcher.
	HasMigrated bool     `json:"hasMigrated,omitempty"`
	Findings    findings `json:"findings"`

	whyItWaits Finding // the one of Findings with which the text begins, or zero
}

// VMAddressRow is an address in the output of "explain vm".
type VMAddressRow struct {
	view.HolderRow `json:",inline"`
	// RoutedTo is the node to which the other nodes send the packets; "" if Allod does not route the pool.
	RoutedTo string `json:"routedTo,omitempty"`
	// Gateway is the one that the launcher got at its start, if Multus reports that. PoolGateway is the pool's present one.
	Gateway     netip.Addr `json:"gateway,omitzero"`
	PoolGateway netip.Addr `json:"poolGateway,omitzero"`
}

// vmCase is the input of "explain vm". Its methods do no I/O.
type vmCase struct {
	owners.VMName
	s snapshot.Snapshot
	owners.Judgement
	unknown       string // why the VM could not be read
	whyIncomplete string // why some of its pods or IPAMClaims could not
	refusal       error  // see owners.Lookup.Refusal

	vmUID           string // "" if no VirtualMachine has the name
	spec            vmSpec
	vmi             vmipam.Instance // zero if no instance has the name
	launcher        *corev1.Pod     // the pod that has the VM's addresses, or nil
	faults          []audit.Finding // of check, about the VM's addresses
	nodes           []pool.Node     // only otherNode if areNodesRefused
	areNodesRefused bool
	network         tunnels.TunnelFacts
	eth0            podNetwork // of the launcher's node, or of any node; see readPodNetwork

	ofRestart, ofMigration continuity

	ofLauncher Finding   // the result of "explain pod" for a launcher without addresses, or zero
	ofTargets  []Finding // why the targets of migrations do not start
}

// explainVM explains the addresses of a VM.
func explainVM(ctx context.Context, st store.Store, part *store.Part, n owners.VMName, program problem.Program) (*VMExplanation, error) {
	v := vmCase{VMName: n, s: part.Snapshot(), Judgement: owners.Judgement{Lookup: owners.Unknown(""), Program: program}}
	c, ok := st.Cluster()
	if !ok {
		v.unknown = "the embedded store of a single host has no VMs. For a cluster, add --datastore kubernetes"
		return v.buildExplanation(), nil
	}
	if err := readVMCase(ctx, c, part, &v); err != nil {
		return nil, err
	}
	if v.unknown != "" {
		return v.buildExplanation(), nil
	}
	var err error
	if v.ofTargets, err = explainFailingTargets(ctx, c, v.vmi, v.s.At); err != nil {
		return nil, err
	}
	if v.vmi.UID != "" && v.launcher == nil && len(v.ofTargets) == 0 {
		if v.ofLauncher, err = explainNewestLauncher(ctx, st, part, v.vmi, program); err != nil {
			return nil, err
		}
	}
	v.spec = readVMSpec(ctx, c, v)
	v.ofRestart, v.ofMigration = readContinuity(ctx, c, v)
	e := v.buildExplanation()
	e.Findings.addAll(explainVMNetworks(ctx, c, v)...)
	if v.launcher != nil {
		e.Findings.addAll(fromDiagnosis(diagnose.ReadServicesOfVM(ctx, c, v.s, v.launcher, v.nodes), problem.Command{}, nil)...)
	}
	return e, explainVMRequests(ctx, c, part, v, e)
}

// explainNewestLauncher returns the result of "explain pod" for the newest launcher of an instance, or zero if it has none.
func explainNewestLauncher(ctx context.Context, st store.Store, part *store.Part, vmi vmipam.Instance, program problem.Program) (Finding, error) {
	c, _ := st.Cluster()
	pods, err := c.API.Metadata.Resource(kinds[kindPod].resource).Namespace(vmi.Namespace).List(ctx, metav1.ListOptions{LabelSelector: selectLaunchers(vmi)})
	if store.IsForbidden(err) {
		return cannotTell("why the VM's launcher pod has no IP address", err), nil
	}
	if err != nil || len(pods.Items) == 0 {
		return Finding{}, c.Diagnose(err)
	}
	newest := slices.MaxFunc(pods.Items, func(p, q metav1.PartialObjectMetadata) int {
		return p.CreationTimestamp.Compare(q.CreationTimestamp.Time)
	})
	e, err := explainPod(ctx, st, part, vmi.Namespace, newest.Name, program)
	if err != nil {
		return Finding{}, err
	}
	return e.Findings[0], nil
}

// explainFailingTargets returns a finding for each target of a migration whose sandbox fails. Neither the instance nor the
// records show such a pod. Only its Event has the cause, because a rehearsal cannot see the node's links and the LAN.
func explainFailingTargets(ctx context.Context, c *store.Cluster, vmi vmipam.Instance, now time.Time) (found []Finding, _ error) {
	if vmi.Node == "" {
		return nil, nil
	}
	pods, err := c.API.Core.Pods(vmi.Namespace).List(ctx, metav1.ListOptions{LabelSelector: selectLaunchers(vmi)})
	if store.IsForbidden(err) {
		return []Finding{cannotTell("whether a migration is waiting for its target pod", err)}, nil
	}
	if err != nil {
		return nil, c.Diagnose(err)
	}
	for _, pod := range pods.Items {
		if pod.Spec.NodeName == vmi.Node || !diagnose.LacksSandbox(&pod) {
			continue
		}
		name := pod.Namespace + "/" + pod.Name
		warnings, err := readWarnings(ctx, c, &pod)
		if err != nil {
			found = append(found, cannotTell("why the migration's target pod "+name+" has not started", err))
		} else if event := lastSandboxEvent(warnings, now); event != nil {
			found = append(found, Finding{
				What:   fmt.Sprintf("the migration to node %s is waiting for its target pod %s, because %s", pod.Spec.NodeName, name, event.explain().What),
				Action: "For details:", Command: problem.OwnCommand("explain pod %s", name),
			})
		}
	}
	return found, nil
}

func selectLaunchers(vmi vmipam.Instance) string { return guest.InstanceLabel + "=" + vmi.UID }

// findAddresses returns the addresses under the VM's name, and the addresses that its launchers have as
// ordinary pods, by network and interface.
func (v vmCase) findAddresses() []snapshot.Place {
	places := v.s.WhereInAllSpaces(func(s block.Slot) bool {
		o := s.Active
		isInNamespace := o.Namespace == v.Namespace || v.Namespace == ""
		isOfThisVM := o.VM == v.Name || slices.Contains(v.vmi.Pods, o.PodUID)
		return s.State == block.Allocated && isInNamespace && isOfThisVM
	})
	slices.SortStableFunc(places, func(x, y snapshot.Place) int {
		return cmp.Or(cmp.Compare(x.Slot.Active.Network, y.Slot.Active.Network), cmp.Compare(x.Slot.Active.IfName, y.Slot.Active.IfName))
	})
	return places
}

// findOwnAddresses leaves out the addresses of deleted VMs of the same name, and follows renamed interfaces.
func (v vmCase) findOwnAddresses() []snapshot.Place {
	own := slices.DeleteFunc(v.findAddresses(), func(at snapshot.Place) bool {
		return view.NewHolderRow(v.s, at, v.Judgement).VMState == owners.VMDeleted
	})
	return nextstart.FollowRenames(v.s, v.spec.template.spec, own)
}

// buildExplanation lists the VM's addresses apart from those of deleted VMs of the same name, derives the VM's
// state, and adds the findings for that state.
func (v vmCase) buildExplanation() *VMExplanation {
	e := &VMExplanation{
		Namespace: v.Namespace, VM: v.Name, VMUID: v.vmUID, VMIUID: v.vmi.UID, Node: v.vmi.Node,
		Addresses: []VMAddressRow{}, Findings: findings{},
	}
	var own, earlier []snapshot.Place
	network := v.network.View()
	for _, at := range v.findAddresses() {
		row := view.NewHolderRow(v.s, at, v.Judgement)
		if row.VMState == owners.VMDeleted {
			earlier = append(earlier, at)
			e.Earlier = append(e.Earlier, row)
			continue
		}
		own = append(own, at)
		e.Addresses = append(e.Addresses, VMAddressRow{HolderRow: row, RoutedTo: network.RoutedTo(at)})
	}
	e.State, e.TargetNode = v.deriveState(e)
	switch e.State {
	case owners.VMUnknown:
		e.Findings.add("the state of the VM is unknown, so only its recorded IPs are shown: "+v.unknown, "")
	case owners.VMAbsent, owners.VMDeleted:
		e.Findings.addAll(Finding{What: "the VM does not exist", Action: "List the VMs:", Command: problem.KubectlCommand("get vm,vmi -n %s", v.Namespace)})
		v.explainIPAMClaims(e, earlier)
	default:
		e.Findings.addAll(v.ofTargets...)
		v.addGuestSettings(e, own)
		v.explainPresentState(e, own)
		v.explainSurvival(e, own)
		v.explainMissingMACs(e, own)
	}
	e.Findings.addFaults(v.AdviseOn(v.faults), v.Program)
	if v.whyIncomplete != "" {
		e.Findings.add("the state of some pods or IPAMClaims of the VM is unknown: "+v.whyIncomplete, "")
	}
	if v.refusal != nil {
		e.Findings.add("faults of the VM's node, and other users of its IPs, are unknown, because this account may not read all nodes and pods", adviseViewer)
	}
	if v.Collector.Note != "" {
		e.Findings.add(v.Collector.Note, "")
	}
	return e
}

// deriveState returns the state of the VM, and the target node of its migration. Early in a migration only
// the addresses show the target.
func (v vmCase) deriveState(e *VMExplanation) (state, target string) {
	migratingRow := slices.IndexFunc(e.Addresses, func(a VMAddressRow) bool { return a.VMState == owners.VMMigrating })
	exists := v.vmUID != "" || v.vmi.UID != ""
	m := v.vmi.Migration
	isMigrationRunning := m.UID != "" && !m.Completed && !m.Failed
	switch {
	case v.unknown != "":
		return owners.VMUnknown, ""
	case !exists && len(e.Earlier) > 0:
		return owners.VMDeleted, ""
	case !exists:
		return owners.VMAbsent, ""
	case v.vmi.UID == "":
		return owners.VMStopped, ""
	case v.vmi.Node == "":
		return owners.VMStarting, ""
	case isMigrationRunning && m.TargetNode != v.vmi.Node:
		return owners.VMMigrating, m.TargetNode
	case migratingRow >= 0 && e.Addresses[migratingRow].Alternate.Node != v.vmi.Node:
		return owners.VMMigrating, e.Addresses[migratingRow].Alternate.Node
	}
	return owners.VMRunning, ""
}

// describeTrafficTarget says which node gets the packets.
func (a VMAddressRow) describeTrafficTarget() string {
	switch {
	case a.Node == "" && a.Alternate == nil: // no pod has the address
		return ""
	case a.RoutedTo != "" || a.Node == "":
		return a.RoutedTo
	}
	return a.Node + " (not routed by Allod)"
}

func (e *VMExplanation) writeTo(p page) {
	where := output.Prefixed(" on node ", e.Node)
	if e.State == owners.VMMigrating {
		where = " from node " + e.Node + output.Prefixed(" to node ", e.TargetNode)
	}
	p.writeWrapped("", "VM "+path.Join(e.Namespace, e.VM)+", "+e.State+where+output.Prefixed(", UID ", cmp.Or(e.VMUID, e.VMIUID)), 0)
	others := e.Findings
	if i := slices.Index(others, e.whyItWaits); i >= 0 {
		p.writeResult(others[i:])
		fmt.Fprintln(p.w)
		others = slices.Delete(slices.Clone(others), i, i+1)
	}
	if e.SurvivesRestart != "" {
		fmt.Fprintf(p.w, "IPs survive a restart: %s\nIPs survive a migration: %s\n", e.SurvivesRestart, e.SurvivesMigration)
	}
	if len(e.Addresses)+len(e.Earlier) > 0 {
		fmt.Fprintln(p.w)
	}
	for _, a := range e.Addresses {
		other, trafficTarget := a.AlternateOrZero(), a.describeTrafficTarget()
		if e.State == owners.VMUnknown { // The routes were not read.
			trafficTarget = ""
		}
		p.writeField("Allocation",
			fmt.Sprintf("%s from pool %s, interface %s on network %s", a.Address, a.Pool, cmp.Or(a.InterfaceName, a.IfName), a.Network),
			a.SourceDetails, a.MACDetails, e.describeGateway(a),
			output.Prefixed("active pod ", a.Pod+output.Prefixed(" on ", a.Node)),
			output.Prefixed("alternate pod ", other.Pod+output.Prefixed(" on ", other.Node)),
			output.Prefixed("traffic goes to ", trafficTarget), a.Why)
	}
	p.writeField("DNS servers", e.describeDNS())
	p.writeAllocations("Deleted VM", e.Earlier)
	p.writeFindings(others)
}

// readVMCase reads the input of "explain vm" into v, which has only the name. If the API server
// refuses a read, v.unknown says so, and there is no error.
func readVMCase(ctx context.Context, c *store.Cluster, part *store.Part, v *vmCase) (err error) {
	if err := readVMRecords(ctx, c, part, v); err != nil {
		return err
	}
	if v.vmUID, v.vmi, err = readVM(ctx, c, v.VMName); err != nil {
		if _, answered := errors.AsType[*apierrors.StatusError](err); !answered {
			return c.Diagnose(err)
		}
		v.unknown = output.OneLine(err)
		return nil
	}

	places := v.findAddresses()
	o, err := owners.ReadWithUsers(ctx, c, v.s, places)
	if err != nil {
		return err
	}
	if err := o.VMFault(); err != nil {
		v.unknown = output.OneLine(err)
		return nil
	}
	v.whyIncomplete, v.refusal = o.WhyIncomplete(), o.Refusal
	v.Judgement = owners.Judge(v.s, o, v.Program).WithCollector(ctx, c, places)
	i := slices.IndexFunc(places, func(at snapshot.Place) bool {
		is := v.PresenceOfPod(at.Slot.Active)
		return is != owner.Absent && is != owner.Unknown
	})
	if pods, areKnown := o.Partial(); areKnown && i >= 0 {
		v.launcher = pods.Pod(places[i].Slot.Active.Namespace, places[i].Slot.Active.Pod)
	}

	isOfOtherAddress := func(f audit.Finding) bool {
		return !slices.ContainsFunc(places, func(at snapshot.Place) bool { return at.Addr == f.Addr && at.AddressSpace == f.AddressSpace })
	}
	if err := readRecordsForAdvice(ctx, part, slices.DeleteFunc(audit.Objects(v.s, nil), isOfOtherAddress)); err != nil {
		return err
	}
	v.s = part.Snapshot()
	v.faults, err = confirmFaults(ctx, c, v.s, slices.DeleteFunc(audit.Owners(v.s, o), isOfOtherAddress))
	if err != nil {
		return err
	}
	v.faults = append(v.faults, slices.DeleteFunc(audit.Objects(v.s, nil), isOfOtherAddress)...)
	if len(v.faults) > 0 {
		v.Collector = owners.ReadCollector(ctx, c)
	}

	err = readNodesAndTunnels(ctx, c, v, places)
	if store.IsForbidden(err) {
		v.unknown = output.OneLine(err)
		return nil
	}
	readPodNetwork(ctx, c, v, places)
	return err
}

// readPodNetwork sets v.eth0, if the VM is stopped or has an IP on eth0, or if a launcher may get one that is not recorded for the VM.
func readPodNetwork(ctx context.Context, c *store.Cluster, v *vmCase, places []snapshot.Place) {
	isNeeded := v.vmi.UID == "" || slices.ContainsFunc(places, isOfEth0) || !v.s.Settings().KubeVirtVMAddressPersistence
	if !isNeeded || len(v.nodes) == 0 {
		return
	}
	node := v.nodes[0].Name // A stopped VM may start anywhere.
	if v.launcher != nil {
		node = v.launcher.Spec.NodeName
	} else if v.areNodesRefused {
		if reports, _ := agents.Reports(ctx, c); len(reports) > 0 {
			node = slices.Min(slices.Collect(maps.Keys(reports)))
		}
	}
	report, _ := agents.Report(ctx, c, node) // Without a report, networkOf assumes the default configuration.
	v.eth0 = networkOf(v.s, node, report, "the node has no report")
}

func isOfEth0(at snapshot.Place) bool { return nextstart.LinkOf(at) == vmipam.FirstInterface }

// otherNode stands for all nodes if the account may not list them. No selector matches it and it has no block, so an IP
// that can move there can move anywhere.
var otherNode = pool.Node{Name: "(another)"}

// readNodesAndTunnels sets v.nodes and v.network.
func readNodesAndTunnels(ctx context.Context, c *store.Cluster, v *vmCase, places []snapshot.Place) (err error) {
	v.nodes, err = listLabelledNodes(ctx, c)
	if v.areNodesRefused = store.IsForbidden(err); v.areNodesRefused {
		v.nodes = []pool.Node{otherNode}
	} else if err != nil {
		return c.Diagnose(err)
	}
	v.network, err = tunnels.ReadRoutes(ctx, c, v.s, places)
	return err
}

// readVM reads the UID of a VirtualMachine, and its instance. Each is zero if it does not exist.
func readVM(ctx context.Context, c *store.Cluster, n owners.VMName) (vmUID string, vmi vmipam.Instance, err error) {
	if vmUID, err = ownerlookup.VMUID(ctx, c.Config, n.Namespace, n.Name); err != nil {
		return "", vmi, err
	}
	if vmi, err = c.Reader.Instance(ctx, n.Namespace, n.Name); errors.Is(err, kube.ErrNoInstance) {
		err = nil
	}
	return vmUID, vmi, err
}

// listLabelledNodes returns all nodes with their labels, by name.
func listLabelledNodes(ctx context.Context, c *store.Cluster) ([]pool.Node, error) {
	list, err := listMetadata(ctx, c, kinds[kindNode].resource, "")
	if err != nil {
		return nil, fmt.Errorf("cannot list the nodes: %w", kubewatch.Advised(err, "the verb list on nodes"))
	}
	nodes := make([]pool.Node, len(list))
	for i, n := range list {
		nodes[i] = labelledNode(n)
	}
	return nodes, nil
}

// labelledNode returns a node whose labels are never nil, which would mean that they are unknown.
func labelledNode(m metav1.ObjectMeta) pool.Node {
	n := pool.Node{Name: m.Name, Labels: map[string]string{}}
	maps.Copy(n.Labels, m.Labels)
	return n
}
