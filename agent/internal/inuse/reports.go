// SPDX-License-Identifier: Apache-2.0

package inuse

import (
	"cmp"
	"context"
	"net/netip"
	"slices"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/gc/kubefacts"
	"github.com/allod/allod/internal/permit"
	"github.com/allod/allod/internal/podstatus"
	"github.com/allod/allod/internal/selection"
	"github.com/allod/allod/internal/withheld"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// ListReports returns what a pod reports, unless it has no node or no sandbox.
func ListReports(p kube.PodState) (reports []withheld.Report) {
	if p.Terminal || p.HostNetwork || p.LacksSandbox || p.Node == "" {
		return nil
	}
	o := block.Owner{Namespace: p.Namespace, Pod: p.Name, PodUID: cmp.Or(p.ConfigHash(), p.UID), Node: p.Node, IfName: podstatus.FirstInterface}
	for _, addr := range p.IPs {
		reports = append(reports, withheld.Report{Addr: addr, Pod: o})
	}
	for _, r := range p.Secondary {
		o.IfName = cmp.Or(r.Interface, podstatus.FirstInterface)
		reports = append(reports, withheld.Report{Addr: r.Addr, Pod: o})
	}
	return reports
}

// Judge decides which reports withhold their addresses. The agents and the collector both ask it.
type Judge struct {
	Pools []pool.Pool
	Loss  withheld.Loss
	// ReadPod returns the zero value for a pod that does not exist.
	ReadPod      func(ctx context.Context, namespace, name string) (kube.PodState, error)
	IsAgentReady func(ctx context.Context, node string) (bool, error)
	// NamespaceLabels returns nil if the labels are unknown.
	NamespaceLabels func(ctx context.Context, name string) map[string]string
}

// Select returns those reports of pods with a sandbox that count. If a read fails, the report counts.
//
// A working agent records all that its ledger has, so its pods' reports add only what another plugin has assigned.
// Otherwise the reports stand in for the agent. An annotation can be forged or copied, so it counts only where the
// selectors admit its pod, except right after a loss.
func (j Judge) Select(ctx context.Context, reports []withheld.Report) (counted []withheld.Report) {
	isReady := map[string]bool{}
	speaks := func(node string) bool {
		if _, isKnown := isReady[node]; !isKnown {
			isReady[node], _ = j.IsAgentReady(ctx, node)
		}
		return isReady[node]
	}
	for _, r := range reports {
		p, isInPool := FindPool(j.Pools, r.Addr)
		if isInPool && (j.Loss == withheld.SeenLoss || j.counts(ctx, r, p, j.Loss == withheld.NoLoss && speaks(r.Pod.Node))) {
			counted = append(counted, r)
		}
	}
	return counted
}

func (j Judge) counts(ctx context.Context, r withheld.Report, p pool.Pool, agentSpeaks bool) bool {
	if agentSpeaks && r.HasOtherAddress {
		return false
	}
	admitsAll := IsAdmitted(p, r.Addr, kube.PodState{}, nil)
	if !agentSpeaks && admitsAll {
		return true
	}
	pod, err := j.ReadPod(ctx, r.Pod.Namespace, r.Pod.Pod)
	switch {
	case err != nil:
		return true
	case !pod.Is(r.Pod.PodUID):
		return false
	case slices.Contains(pod.IPs, r.Addr): // only the kubelet writes the status
		return true
	case agentSpeaks && !isOfRequestedNetwork(pod, r.Addr):
		return false
	case admitsAll:
		return true
	}
	labels := j.NamespaceLabels(ctx, pod.Namespace)
	return labels == nil || IsAdmitted(p, r.Addr, pod, labels)
}

// isOfRequestedNetwork reports whether addr is the first of its family on a secondary interface that the pod asks for.
func isOfRequestedNetwork(pod kube.PodState, addr netip.Addr) bool {
	return slices.ContainsFunc(pod.Networks, func(n selection.Network) bool {
		i := slices.IndexFunc(pod.Secondary, func(r kubefacts.ReportedAddress) bool {
			return cmp.Or(r.Interface, n.Interface) == n.Interface && r.Addr.Is4() == addr.Is4()
		})
		return i >= 0 && pod.Secondary[i].Addr == addr
	})
}

// IsAdmitted reports whether the selectors let a pod have addr of p as a static address. Unknown labels match no selector.
func IsAdmitted(p pool.Pool, addr netip.Addr, pod kube.PodState, namespaceLabels map[string]string) bool {
	return permit.Request{
		Use: pool.UseWorkload, Namespace: pool.Namespace{Name: pod.Namespace, Labels: namespaceLabels}, Owner: pool.Owner{Name: pod.Name, Labels: pod.Labels},
	}.IsAdmitted(p, addr)
}
