// SPDX-License-Identifier: Apache-2.0

package inuse

import (
	"cmp"
	"context"
	"net/netip"
	"slices"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/kubeobjects"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/internal/rules/permit"
	"github.com/allod/allod/internal/rules/withheld"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// ListReports returns what a pod reports, unless it has no node or no sandbox.
func ListReports(p kube.PodState) []withheld.Report {
	if p.LacksSandbox {
		return nil
	}
	return ListReportsToJudge(p)
}

// ListReportsToJudge is ListReports for a pod of any node, whose reports then go to a Judge. It includes those of a pod
// without a sandbox, because only the Judge knows whether that pod's kubelet can be believed.
func ListReportsToJudge(p kube.PodState) (reports []withheld.Report) {
	if p.Terminal || p.HostNetwork || p.Node == "" {
		return nil
	}
	o := block.Owner{Namespace: p.Namespace, Pod: p.Name, PodUID: cmp.Or(p.ConfigHash(), p.UID), Node: p.Node, IfName: kubeobjects.FirstInterface}
	var vmiUID string
	if p.Launcher != nil {
		vmiUID = p.Launcher.VMIUID
	}
	for _, addr := range p.IPs {
		reports = append(reports, withheld.Report{Addr: addr, Pod: o, VMIUID: vmiUID})
	}
	for _, r := range p.Secondary {
		o.IfName = cmp.Or(r.Interface, kubeobjects.FirstInterface)
		reports = append(reports, withheld.Report{Addr: r.Addr, Pod: o, VMIUID: vmiUID})
	}
	return reports
}

// Judge decides which reports withhold their addresses in one address space. The agents, the collector and the commands
// all ask it.
type Judge struct {
	Space string
	// Pools and Reservations are those of that space.
	Pools        []pool.Pool
	Reservations []pool.Reservation
	// ReadPod returns the zero value for a pod that does not exist.
	ReadPod  func(ctx context.Context, namespace, name string) (kube.PodState, error)
	ReadNode func(ctx context.Context, name string) owner.Presence
	// NamespaceLabels returns nil if the labels are unknown.
	NamespaceLabels func(ctx context.Context, name string) map[string]string
	Networks        *Networks
}

// verdict is what a Judge says about a report.
type verdict struct {
	withholds bool
	// isOnOtherNetwork is for an address that only looks like one of the pool's, because Allod serves none of networks.
	isOnOtherNetwork bool
	networks         []multus.Network
}

// Select returns the reports that withhold their addresses. It reads each node once.
func (j Judge) Select(ctx context.Context, reports []withheld.Report) []withheld.Report {
	readNode, nodes := j.ReadNode, map[string]owner.Presence{}
	j.ReadNode = func(ctx context.Context, name string) owner.Presence {
		if _, isKnown := nodes[name]; !isKnown {
			nodes[name] = readNode(ctx, name)
		}
		return nodes[name]
	}
	return slices.DeleteFunc(slices.Clone(reports), func(r withheld.Report) bool { return !j.decide(ctx, r).withholds })
}

// decide is the only rule for reports. If a read fails, the report counts.
//
// Only the kubelet writes a pod's status. An annotation can be forged or copied, so it counts only for an address that the
// pod could have asked for.
func (j Judge) decide(ctx context.Context, r withheld.Report) verdict {
	p, isInPool := FindPool(j.Pools, r.Addr)
	if !isInPool || r.HasOtherAddress {
		return verdict{}
	}
	if !r.HasRecord && permit.IsLeftToOthers(p, r.Addr, j.Reservations) {
		return verdict{}
	}
	pod, err := j.ReadPod(ctx, r.Pod.Namespace, r.Pod.Pod)
	if err != nil {
		return verdict{withholds: true}
	}
	networks, isInStatus := listNetworksOf(pod, r)
	if !pod.Is(r.Pod.PodUID) || (!isInStatus && (len(networks) == 0 || !j.admits(ctx, p, r.Addr, pod))) {
		return verdict{}
	}
	// The default space is not declared isolated, so another plugin may give a free address of it to a pod on the same link.
	countsOnAnyNetwork := j.Space == "" && !r.HasRecord
	if !countsOnAnyNetwork && !j.Networks.MayServe(ctx, j.Space, networks) {
		return verdict{isOnOtherNetwork: true, networks: networks}
	}
	node := j.ReadNode(ctx, r.Pod.Node)
	// A kubelet that does not report may have started a sandbox since it reported none.
	if node == owner.Absent || node == owner.OutOfService || (node == owner.Present && pod.LacksSandbox) {
		return verdict{}
	}
	return verdict{withholds: true}
}

func (j Judge) admits(ctx context.Context, p pool.Pool, addr netip.Addr, pod kube.PodState) bool {
	if admitsAll := IsAdmitted(p, addr, kube.PodState{}, nil); admitsAll {
		return true
	}
	labels := j.NamespaceLabels(ctx, pod.Namespace)
	return labels == nil || IsAdmitted(p, addr, pod, labels)
}

// listNetworksOf returns the networks that the pod asks Multus for, and on which it may have the reported address: that of
// the first interface for an address in the status, and otherwise those on which the address is the first of its family.
func listNetworksOf(pod kube.PodState, r withheld.Report) (networks []multus.Network, isInStatus bool) {
	if r.Pod.IfName == kubeobjects.FirstInterface && slices.Contains(pod.IPs, r.Addr) {
		return pod.FirstNetwork, true
	}
	for _, n := range pod.Networks {
		i := slices.IndexFunc(pod.Secondary, func(a kube.ReportedAddress) bool {
			return cmp.Or(a.Interface, n.Interface) == n.Interface && a.Addr.Is4() == r.Addr.Is4()
		})
		if i >= 0 && pod.Secondary[i].Addr == r.Addr {
			networks = append(networks, n)
		}
	}
	return networks, false
}

// IsAdmitted reports whether the selectors let a pod have addr of p as a static address. Unknown labels match no selector.
func IsAdmitted(p pool.Pool, addr netip.Addr, pod kube.PodState, namespaceLabels map[string]string) bool {
	requester := pool.Requester{
		Use: pool.UseWorkload, Namespace: pool.Namespace{Name: pod.Namespace, Labels: namespaceLabels}, OwnerName: pod.Name, OwnerLabels: pod.Labels,
	}
	return permit.Request{Requester: requester}.IsAdmitted(p, addr)
}
