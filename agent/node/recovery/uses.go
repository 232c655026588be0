// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"cmp"
	"net/netip"
	"slices"

	"github.com/allod/allod/agent/internal/inuse"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/node/sweep"
	"github.com/allod/allod/internal/rebuilt"
	"github.com/allod/allod/internal/usage"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/vmipam"
)

// isReplacedIn reports whether p is the pod of u, and reports other addresses for the interface, but not that of u.
func isReplacedIn(u usage.Use, p kube.PodState) bool {
	var shown []netip.Addr
	if cmp.Or(u.Owner.IfName, vmipam.FirstInterface) == vmipam.FirstInterface {
		shown = p.IPs
	}
	for _, r := range p.Secondary { // never of the first interface
		if r.Interface == u.Owner.IfName {
			shown = append(shown, r.Addr)
		}
	}
	return p.Is(u.Owner.PodUID) && u.IsOfSandbox() && len(shown) > 0 && !slices.Contains(shown, u.Addr)
}

// dropOutdatedReports returns the lost allocations without the rebuilt ones that know less than the pods' present reports.
func dropOutdatedReports(lost []ipam.Holding, pods []kube.PodState) []ipam.Holding {
	return slices.DeleteFunc(lost, func(h ipam.Holding) bool {
		return rebuilt.IsFromReport(h.Slot) || (rebuilt.EndsWithReport(h.Slot) && slices.ContainsFunc(pods, func(p kube.PodState) bool { return isReplacedIn(usage.OfHolding(h), p) }))
	})
}

// dropEarlierSandboxes returns the lost allocations without those whose interface has a later record of another
// sandbox. They have come from a backup. If one were written again, it would look like the later one, and the collector
// would release the address of the running sandbox.
func dropEarlierSandboxes(lost, held []ipam.Holding, ready map[string]sweep.Sandbox, adds *recentAdds) []ipam.Holding {
	all := slices.Concat(lost, held)
	return slices.DeleteFunc(lost, func(h ipam.Holding) bool {
		o := h.Active
		isLater := func(other ipam.Holding) bool {
			isOtherSandbox := other.Active.ContainerID != "" && other.Active.ContainerID != o.ContainerID
			return isOtherSandbox && other.Seq > h.Seq && other.Active.PodUID == o.PodUID && other.Active.IfName == o.IfName
		}
		_, isReady := ready[o.ContainerID]
		return o.ContainerID != "" && o.PodUID != "" && !isReady && !adds.isNewest(o) && slices.ContainsFunc(all, isLater)
	})
}

// listUses lists the addresses in use, in the order of their certainty: the lost allocations of READY sandboxes, the
// addresses in the pods' status, the lost allocations of sandboxes that may be starting, and the addresses in annotations.
//
// If no runtime can tell which sandboxes are READY, sandboxes is nil. Then a lost allocation counts until its pod has
// ended. If the pod reports another address, and the agent has not served its last ADD for this sandbox, either may be
// the older one, so the reports of other pods come first. A pod that a restored API server does not know counts as
// running, because it runs until the kubelet ends it; but see markUnknownPods. The report of a pod that is being deleted
// does not count, because it outlasts the DEL; but see listContested.
func listUses(pods []kube.PodState, sandboxes map[string]sweep.Sandbox, lost []ipam.Holding, adds *recentAdds, network string) []usage.Use {
	var out, unconfirmed, annotated []usage.Use
	add := func(u usage.Use) {
		isRepeat := func(o usage.Use) bool { // the journal may tell which of two interfaces has an address in this space
			return o.Addr == u.Addr && (o.Evidence == usage.Proven || u.Evidence == usage.Proven || u.IsInterface(o.Owner))
		}
		if !slices.ContainsFunc(out, isRepeat) {
			out = append(out, u)
		}
	}
	for _, h := range slices.Backward(lost) { // of two lost records of one address the later one counts
		_, ready := sandboxes[h.Active.ContainerID]
		mayHaveEnded := false
		if sandboxes == nil {
			i := slices.IndexFunc(pods, func(p kube.PodState) bool { return p.Is(h.Active.PodUID) })
			ready = (i >= 0 && !pods[i].Terminal) || (i < 0 && !rebuilt.Is(h.Slot))
			mayHaveEnded = ready && i >= 0 && isReplacedIn(usage.OfHolding(h), pods[i]) && !adds.isNewest(h.Active) && !adds.mayBeStarting(h.Active.ContainerID)
		}
		switch {
		case ipam.RulesOf(h.Type).AtDEL == ipam.NoSandbox:
		case mayHaveEnded:
			u := usage.OfHolding(h)
			u.MayHaveEnded = true
			unconfirmed = append(unconfirmed, u)
		case ready:
			add(usage.OfHolding(h))
		case adds.mayBeStarting(h.Active.ContainerID):
			unconfirmed = append(unconfirmed, usage.OfHolding(h))
		}
		if u := usage.OfHolding(h); u.Type == block.DRA && mayUseDevices(u.Owner.PodUID, pods, sandboxes) {
			add(u)
		}
	}
	slices.Reverse(out)
	for _, p := range pods {
		var newest sweep.Sandbox
		ready := p.IsAlive()
		if sandboxes != nil {
			newest, ready = sweep.FindNewest(sandboxes, p.Is)
		}
		if !ready {
			continue
		}
		p.Terminal = false // its sandbox is READY, whatever its phase says
		for _, u := range inuse.OfPod(p, network, newest.ID) {
			switch {
			case u.Evidence == usage.Annotated:
				annotated = append(annotated, u)
			case network != "": // otherwise the addresses in the status are not Allod's
				add(u)
			}
		}
	}
	for _, u := range slices.Concat(unconfirmed, annotated) {
		add(u)
	}
	return out
}

// markUnknownPods is for an agent without a runtime. The lost record of a pod that does not exist comes back only
// once, as a rebuilt one. The pod may simply have been deleted: when the collector has released its address and then
// the empty block, that looks like a loss too, and the two would go on for ever.
func markUnknownPods(uses []usage.Use, pods []kube.PodState, mayBeStarting func(containerID string) bool) {
	for i, u := range uses {
		isKnown := slices.ContainsFunc(pods, func(p kube.PodState) bool { return p.Is(u.Owner.PodUID) })
		if u.Owner.PodUID != "" && !isKnown && !mayBeStarting(u.Owner.ContainerID) {
			uses[i].Evidence = min(u.Evidence, usage.Reported)
		}
	}
}

// mayUseDevices reports whether the pod with this UID may still have its devices. The kubelet prepares them before it
// creates a sandbox, and gives them up after the last one has stopped. sandboxes is nil if no runtime can tell.
func mayUseDevices(uid string, pods []kube.PodState, sandboxes map[string]sweep.Sandbox) bool {
	i := slices.IndexFunc(pods, func(p kube.PodState) bool { return p.Is(uid) })
	if i >= 0 && pods[i].IsAlive() {
		return true
	}
	if sandboxes == nil {
		return i < 0 // a restored API server may not know a running pod
	}
	_, hasSandbox := sweep.FindNewest(sandboxes, kube.Meta{UID: uid}.Is)
	return hasSandbox
}
