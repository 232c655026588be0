// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node

import (
	"cmp"
	"net/netip"
	"slices"

	"github.com/allod/allod/agent/internal/inuse"
	"github.com/allod/allod/agent/internal/podrequest"
	"github.com/allod/allod/agent/ipamclaim"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/node/sweep"
	"github.com/allod/allod/internal/rebuilt"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/vmipam"
)

// use is an address in use on this node.
type use struct {
	addr  netip.Addr
	owner block.Owner
	// tunnel is the type of a tunnel address, and "" for the address of a pod.
	tunnel block.Type
	// deviceHandle is the handle of an address on a DRA device, and else "".
	deviceHandle block.HandleID
	// isRebuilt is set if the address gets a rebuilt record, because it is not certain that the sandbox has it.
	isRebuilt bool
	// isFromAnnotation is set if only an annotation shows the address. The pod's author can forge it.
	isFromAnnotation bool
	// isGuess is set if a pod reports the address, and another address space has a pool with it too.
	isGuess bool
	// mayOutlivePod is set if the record may become sticky or a VM's. It is then no longer known to be a rebuilt one.
	mayOutlivePod bool
}

// useOf returns the use that an allocation records.
func useOf(h ipam.Holding) use {
	u := use{addr: h.Addr, owner: h.Active, isRebuilt: rebuilt.Is(h.Slot)}
	if h.Type == block.DRA {
		u.deviceHandle = h.Handle
	}
	return u
}

// isIncomplete reports whether h lacks the network and the sandbox, because it comes from a pod's report.
func isIncomplete(h ipam.Holding) bool { return inuse.IsFromReport(h.Slot) }

// isCurrent reports whether the pod of u still exists, and reports no other address instead.
func (u use) isCurrent(pods []kube.PodState) bool {
	return slices.ContainsFunc(pods, func(p kube.PodState) bool { return p.Is(u.owner.PodUID) && !p.Terminal && !u.isReplacedIn(p) })
}

// isReplacedIn reports whether p is the pod of u, and reports other addresses for the interface, but not that of u.
func (u use) isReplacedIn(p kube.PodState) bool {
	var shown []netip.Addr
	if cmp.Or(u.owner.IfName, vmipam.FirstInterface) == vmipam.FirstInterface {
		shown = p.IPs
	}
	for _, r := range p.Secondary { // never of the first interface
		if r.Interface == u.owner.IfName {
			shown = append(shown, r.Addr)
		}
	}
	return p.Is(u.owner.PodUID) && !u.isOfDevice() && len(shown) > 0 && !slices.Contains(shown, u.addr)
}

func listAllReported(pods []kube.PodState) (addrs []netip.Addr) {
	for _, p := range pods {
		addrs = append(addrs, p.ListReported()...)
	}
	return addrs
}

// isUsedBy reports whether o is the pod or the sandbox that uses the address.
func (u use) isUsedBy(o block.Owner) bool {
	isSamePod := o.PodUID != "" && o.PodUID == u.owner.PodUID
	isSameSandbox := o.ContainerID != "" && o.ContainerID == u.owner.ContainerID
	isOtherNamespace := o.Namespace != u.owner.Namespace && o.Namespace != "" && u.owner.Namespace != ""
	return (isSamePod || isSameSandbox) && !isOtherNamespace // With the annotation of a mirror pod, any pod can claim any UID.
}

// dropOutdatedReports returns the lost allocations without the rebuilt ones that know less than the pods' present reports.
func dropOutdatedReports(lost []ipam.Holding, pods []kube.PodState) []ipam.Holding {
	return slices.DeleteFunc(lost, func(h ipam.Holding) bool {
		return isIncomplete(h) || (rebuilt.EndsWithReport(h.Slot) && slices.ContainsFunc(pods, useOf(h).isReplacedIn))
	})
}

// listUses lists the addresses in use, in the order of their certainty: the lost allocations of READY sandboxes, the
// addresses in the pods' status, the lost allocations of sandboxes that may be starting, and the addresses in annotations.
//
// If no runtime can tell which sandboxes are READY, sandboxes is nil. Then a lost allocation counts until its pod has
// ended. A pod that a restored API server does not know counts as running, because it runs until the kubelet ends it;
// but see markUnknownPods. The report of a pod that is being deleted does not count, because it outlasts the DEL; but
// see listContested.
func listUses(pods []kube.PodState, sandboxes map[string]sweep.Sandbox, lost []ipam.Holding, mayBeStarting func(containerID string) bool, network string) []use {
	var out, starting, annotated []use
	add := func(u use) {
		isRepeat := func(o use) bool { // the journal may tell which of two pods has an address
			return o.addr == u.addr && (!o.isRebuilt || !u.isRebuilt || o.owner.PodUID == u.owner.PodUID)
		}
		if !slices.ContainsFunc(out, isRepeat) {
			out = append(out, u)
		}
	}
	for _, h := range slices.Backward(lost) { // of two lost records of one address the later one counts
		_, ready := sandboxes[h.Active.ContainerID]
		if sandboxes == nil {
			i := slices.IndexFunc(pods, func(p kube.PodState) bool { return p.Is(h.Active.PodUID) })
			ready = (i >= 0 && !pods[i].Terminal) || (i < 0 && !rebuilt.Is(h.Slot))
		}
		switch {
		case ipam.RulesOf(h.Type).AtDEL == ipam.NoSandbox:
		case ready:
			add(useOf(h))
		case mayBeStarting(h.Active.ContainerID):
			starting = append(starting, useOf(h))
		}
		if u := useOf(h); u.isOfDevice() && mayUseDevices(u.owner.PodUID, pods, sandboxes) {
			add(u)
		}
	}
	slices.Reverse(out)
	for _, p := range pods {
		var newest sweep.Sandbox
		ready := p.IsAlive()
		if sandboxes != nil {
			newest, ready = findNewestSandbox(sandboxes, p)
		}
		if !ready || p.HostNetwork {
			continue
		}
		if network != "" { // otherwise the addresses in the status are not Allod's
			o := ownerOf(p, block.Attachment{Network: network, ContainerID: newest.ID, IfName: vmipam.FirstInterface})
			for _, addr := range p.IPs {
				add(use{addr: addr, owner: o, isRebuilt: true})
			}
		}
		mayOutlivePod := p.Launcher != nil || podrequest.CanHaveKeeper(p)
		for _, r := range p.Secondary {
			o := ownerOf(p, block.Attachment{Network: r.Definition, ContainerID: newest.ID, IfName: r.Interface})
			annotated = append(annotated, use{addr: r.Addr, owner: o, isRebuilt: true, isFromAnnotation: true, mayOutlivePod: mayOutlivePod})
		}
	}
	for _, u := range slices.Concat(starting, annotated) {
		add(u)
	}
	return out
}

// keepMostCertain returns one use of each address: one that an ADD is known to have made, or else the first. So an
// annotation, which can be forged, counts only for an address that nothing else shows.
func keepMostCertain(uses []use) (kept []use) {
	for _, u := range uses {
		switch i := slices.IndexFunc(kept, func(o use) bool { return o.addr == u.addr }); {
		case i < 0:
			kept = append(kept, u)
		case kept[i].isRebuilt && !u.isRebuilt, kept[i].isFromAnnotation && !u.isFromAnnotation:
			kept[i] = u
		}
	}
	return kept
}

// markUnknownPods is for an agent without a runtime. The lost record of a pod that does not exist comes back only
// once, as a rebuilt one. The pod may simply have been deleted: when the collector has released its address and then
// the empty block, that looks like a loss too, and the two would go on for ever.
func markUnknownPods(uses []use, pods []kube.PodState, mayBeStarting func(containerID string) bool) {
	for i, u := range uses {
		isKnown := slices.ContainsFunc(pods, func(p kube.PodState) bool { return p.Is(u.owner.PodUID) })
		if u.owner.PodUID != "" && !isKnown && !mayBeStarting(u.owner.ContainerID) {
			uses[i].isRebuilt = true
		}
	}
}

// ownerOf returns the owner for the addresses of one interface of a pod.
func ownerOf(p kube.PodState, a block.Attachment) block.Owner {
	o := block.Owner{
		Network: a.Network, ContainerID: a.ContainerID, IfName: a.IfName,
		Namespace: p.Namespace, Pod: p.Name, PodUID: cmp.Or(p.ConfigHash(), p.UID),
	}
	if claim, _ := ipamclaim.Reference(p.Annotations, a.IfName); claim != "" {
		o.Keeper = block.NewKeeper(block.ClaimKind, claim)
	}
	return o
}

// findNewestSandbox returns the pod's sandbox that was created last.
func findNewestSandbox(sandboxes map[string]sweep.Sandbox, p kube.PodState) (last sweep.Sandbox, ok bool) {
	for _, s := range sandboxes {
		if p.Is(s.PodUID) && (!ok || s.Created.After(last.Created)) {
			last, ok = s, true
		}
	}
	return last, ok
}

// dropRecorded returns the uses that the store has yet to record. It drops a use if held has the address for that
// user, and also if the use comes from an outdated pod status, because that address may have another owner by now.
func dropRecorded(uses []use, held []ipam.Holding) []use {
	var unrecorded []use
	for _, u := range uses {
		isRecorded := slices.ContainsFunc(held, func(h ipam.Holding) bool {
			return h.Addr == u.addr && (u.tunnel != "" || u.isRecordedIn(h))
		})
		if !isRecorded && !u.isOutdatedBy(held, uses) {
			unrecorded = append(unrecorded, u)
		}
	}
	return unrecorded
}

// addUnreported adds the further addresses of each interface whose record names an earlier sandbox. A pod with several
// static addresses reports only the first of each family, and each of its sandboxes has all of them.
func addUnreported(uses []use, held []ipam.Holding) []use {
	for _, u := range uses {
		i := slices.IndexFunc(held, func(h ipam.Holding) bool { return h.Addr == u.addr && u.isUsedBy(h.Active) })
		if i < 0 || u.owner.ContainerID == "" || !rebuilt.ProvesSpace(held[i].Slot, held[i].Active) {
			continue
		}
		for _, h := range held {
			if h.Active == held[i].Active && h.Addr != u.addr && h.Addr.Is4() == u.addr.Is4() {
				further := useOf(h)
				further.owner.ContainerID = u.owner.ContainerID
				uses = append(uses, further)
			}
		}
	}
	return uses
}

// isOutdatedBy reports whether an ADD has recorded an address for the interface of u, and the uses of that interface
// show only other addresses of that family. A pod's report lags behind its sandbox, and is then outdated as a whole.
// A lost allocation is outdated only by its own family.
func (u use) isOutdatedBy(held []ipam.Holding, uses []use) bool {
	a := u.owner.Attachment()
	for _, h := range held {
		isOfInterface := a.ContainerID != "" && h.Active.ContainerID == a.ContainerID && h.Active.IfName == a.IfName
		if !isOfInterface || rebuilt.Is(h.Slot) || (!u.isRebuilt && h.Addr.Is4() != u.addr.Is4()) {
			continue
		}
		var shown []netip.Addr
		for _, other := range uses {
			if other.owner.Attachment() == a && other.addr.Is4() == h.Addr.Is4() {
				shown = append(shown, other.addr)
			}
		}
		if len(shown) > 0 && !slices.Contains(shown, h.Addr) {
			return true
		}
	}
	return false
}

// isRecordedIn reports whether h already records u: h names the pod or sandbox of u as an owner, and u knows nothing
// that h lacks. A record of another sandbox of the pod does not count, because that sandbox's DEL would release it.
func (u use) isRecordedIn(h ipam.Holding) bool {
	isOwner := func(o block.Owner) bool {
		isOtherSandbox := o.ContainerID != "" && u.owner.ContainerID != "" && o.ContainerID != u.owner.ContainerID
		return u.isUsedBy(o) && !isOtherSandbox
	}
	return (isOwner(h.Active) || isOwner(h.Alternate)) && !h.Retained() && !rebuilt.CanComplete(h.Slot, u.recordedOwner())
}

// recordedOwner returns the owner of u as it goes into a record. It gets no container ID if its address space is a
// guess, or if its network is one and the record may come to look as if an ADD had written it.
func (u use) recordedOwner() block.Owner {
	if u.isGuess || (u.isFromAnnotation && u.mayOutlivePod) {
		u.owner.ContainerID = ""
	}
	return u.owner
}
