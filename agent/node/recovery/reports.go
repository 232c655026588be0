// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"cmp"
	"context"
	"net/netip"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/allod/allod/agent/addresses/inuse"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/node/ledger"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/rules/permit"
	"github.com/allod/allod/internal/rules/withheld"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// This file has what a pod's report can do on a node: withhold an address, and never more.

// listReports is Recorder.ListReports.
func (s *Space) listReports(ctx context.Context, q blockQuery) ([]withheld.Report, error) {
	own, err := s.listOwnReports(ctx, q)
	if err != nil {
		return nil, err
	}
	others, err := s.others.listReports(ctx, q)
	return append(own, others...), err
}

// listOwnReports returns the addresses of a block that pods of this node report for an interface without an entry. They
// come from another plugin, or the ledger has lost their entry.
func (s *Space) listOwnReports(ctx context.Context, q blockQuery) (reports []withheld.Report, _ error) {
	agent, cidr := s.node.agent, q.cidr
	pods := agent.Host.SelectPods(func(p kube.PodState) bool {
		lacksEntry := func(addr netip.Addr) bool {
			return cidr.Contains(addr) && !agent.Ledger.HasHolder(addr, func(e ledger.Entry) bool { return isPodOf(e, p) })
		}
		return slices.ContainsFunc(p.IPs, lacksEntry) || slices.ContainsFunc(p.Secondary, func(r kube.ReportedAddress) bool { return lacksEntry(r.Addr) })
	})
	cached, _ := s.Cache.Known(cidr)
	for _, p := range pods {
		for _, r := range inuse.ListReports(p) {
			slot, _ := cached.Value.Slot(r.Addr)
			if !cidr.Contains(r.Addr) || r.IsRecordedIn(slot) || agent.Requests.HadDel(r.Pod) {
				continue
			}
			r.HasOtherAddress = len(agent.Ledger.Select(func(e ledger.Entry) bool { return isPodOf(e, p) && e.IfName == r.Pod.IfName && e.HasFamilyOf(r.Addr) })) > 0
			r.HasRecord = slot.State == block.Allocated || r.Addr == q.kept // the cache may lack the block
			reports = append(reports, r)
		}
	}
	return s.selectCounted(ctx, reports, pods)
}

// isPodOf reports whether e belongs to p. The name decides if the runtime has passed no UID.
func isPodOf(e ledger.Entry, p kube.PodState) bool {
	return e.Namespace == p.Namespace && (p.Is(e.PodUID) || (e.PodUID == "" && e.Pod == p.Name))
}

// selectCounted returns those reports of the pods that withhold their addresses.
func (s *Space) selectCounted(ctx context.Context, reports []withheld.Report, pods []kube.PodState) ([]withheld.Report, error) {
	if len(reports) == 0 {
		return nil, nil
	}
	agent := s.node.agent
	pools, err := s.listPools(ctx, datastore.Query{MayBeStale: true})
	reservations, errReservations := s.Recorder.listReservations(ctx, datastore.Query{MayBeStale: true})
	return inuse.Judge{
		Space: s.name, Pools: pools, Reservations: reservations, NamespaceLabels: agent.Host.NamespaceLabels, Networks: agent.Networks,
		ReadPod: func(_ context.Context, namespace, name string) (kube.PodState, error) {
			return findPod(pods, func(p kube.PodState) bool { return p.Namespace == namespace && p.Name == name }), nil
		},
		ReadNode: func(ctx context.Context, node string) owner.Presence {
			if node == agent.Node {
				return owner.Present
			}
			return agent.Cluster.ReadNode(ctx, node)
		},
	}.Select(ctx, reports), cmp.Or(err, errReservations)
}

// findPod returns the first pod that matches, or the zero value.
func findPod(pods []kube.PodState, matches func(kube.PodState) bool) kube.PodState {
	if i := slices.IndexFunc(pods, matches); i >= 0 {
		return pods[i]
	}
	return kube.PodState{}
}

// listPods implements clusterView.
func (s *Space) listPods(ctx context.Context) (pods []kube.PodState, isSmall bool, err error) {
	pods, isSmall, err = s.node.agent.Cluster.PodsOfSmallCluster(ctx, maxComparedPods)
	return slices.DeleteFunc(pods, func(p kube.PodState) bool { return p.Node == s.node.agent.Node }), isSmall, err
}

// readPod implements clusterView.
func (s *Space) readPod(ctx context.Context, o block.Owner) (kube.PodState, error) {
	return s.node.agent.Cluster.ReadPod(ctx, o.Namespace, o.Pod)
}

// findWithheld implements clusterView.
func (s *Space) findWithheld(ctx context.Context, pods []kube.PodState, slots map[netip.Addr]block.Slot) (reports []withheld.Report, _ error) {
	agent := s.node.agent
	pools, err := agent.Spaces.ListAllPools(ctx)
	if err != nil {
		return nil, err
	}
	hasRecord := map[withheld.Interface]bool{}
	for addr, slot := range slots {
		for _, o := range slot.Sandboxes() {
			hasRecord[withheld.InterfaceOf(o, addr)] = true
		}
	}
	for _, p := range pods {
		for _, r := range inuse.ListReportsToJudge(p) {
			isItsPool := func(p pool.Pool) bool {
				return p.Spec.AddressSpace == s.name && p.Status.Finalizer && p.Spec.CIDR.Contains(r.Addr)
			}
			if !r.IsRecordedIn(slots[r.Addr]) && slices.ContainsFunc(pools, isItsPool) {
				r.HasOtherAddress, r.HasRecord = hasRecord[withheld.InterfaceOf(r.Pod, r.Addr)], slots[r.Addr].State == block.Allocated
				reports = append(reports, r)
			}
		}
	}
	if reports, err = inuse.CompareElsewhere(ctx, agent.Store, inuse.ListOtherSpaces(pools, s.name), reports); err != nil {
		return nil, err
	}
	if reports, err = s.selectCounted(ctx, reports, pods); err != nil {
		return nil, err
	}
	devices, err := agent.Sources.ListOthers(ctx, s.name, pods)
	for _, u := range devices {
		if !u.IsNamedIn(slots[u.Addr]) {
			reports = append(reports, withheld.Report{Addr: u.Addr, Pod: u.Owner})
		}
	}
	return reports, err
}

// MayOutlive reports whether the ordinary record h of a pod may become sticky or a VM's. That must not happen if
// another sandbox has the address. And a report must not get its pod's successors an address that they could not ask for,
// or that belongs to another network. The caller asks again, so after a failed read the answer is false.
func (s *Space) MayOutlive(ctx context.Context, pod kube.PodState, h ipam.Allocation) bool {
	if s.Recorder.Ledger.HasHolder(h.Addr, func(e ledger.Entry) bool { return e.Space == s.name && !isRecorded(e, h.Slot) && !isLauncherOf(e, pod) }) {
		return false
	}
	if !block.IsRebuilt(h.Slot) {
		return true
	}
	pools, _ := s.listPools(ctx, datastore.Query{MayBeStale: true})
	p, ok := inuse.FindPool(pools, h.Addr)
	reservations, _ := s.Recorder.listReservations(ctx, datastore.Query{MayBeStale: true})
	if !ok || permit.IsLeftToOthers(p, h.Addr, reservations) {
		return false
	}
	namespace := pool.Namespace{Name: pod.Namespace, Labels: s.node.agent.Host.NamespaceLabels(ctx, pod.Namespace)}
	if !inuse.IsAdmitted(p, h.Addr, pod, namespace.Labels) || permit.FindExclusion(reservations, h.Addr, namespace) != "" {
		return false
	}
	if !slices.Contains(pod.ListReported(), h.Addr) { // only the report tells the network
		return false
	}
	isApart, err := s.node.agent.Networks.IsApart(ctx, s.name, pod, h.Addr)
	return !isApart && (err == nil || apierrors.IsForbidden(err)) // without the permission, no later read would tell more
}

// isLauncherOf reports whether e and the pod belong to one instance of a VM.
func isLauncherOf(e ledger.Entry, pod kube.PodState) bool {
	return pod.Launcher != nil && pod.Launcher.VMIUID == e.VMIUID
}
