// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/allod/allod/agent/addresses/inuse"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/ipamclaim"
	"github.com/allod/allod/agent/monitoring"
	"github.com/allod/allod/agent/node/ledger"
	"github.com/allod/allod/agent/node/podrequest"
	"github.com/allod/allod/agent/node/sweep"
	"github.com/allod/allod/internal/rules/withheld"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/vmipam"
)

// This file has the other direction of a comparison: records of this node that the ledger lacks. They come from an
// earlier boot, a lost ledger, a migration, a pool's activation, or a backup.

// groupWithoutEntry returns, by their sandbox, the records of this node's pods that have no entry.
func (a *adopter) groupWithoutEntry(held []ipam.Allocation) map[block.Owner][]ipam.Allocation {
	groups := map[block.Owner][]ipam.Allocation{}
	for _, h := range held {
		for _, o := range h.Sandboxes() {
			isItsEntry := func(e ledger.Entry) bool { return e.Space == a.name && e.PodUID == o.PodUID && isRecorded(e, h.Slot) }
			isOfPod := o.Node == a.Node && o.PodUID != "" && ipam.RulesOf(h.Type).AtDEL != ipam.NoSandbox
			if isOfPod && (block.IsFromReport(h.Slot) || !a.Ledger.HasHolder(h.Addr, isItsEntry)) {
				groups[o] = append(groups[o], h)
			}
		}
	}
	return groups
}

// makeMissingEntries gives the records of running sandboxes their entries, and ends the records that an entry of the same
// interface disproves.
func (a *adopter) makeMissingEntries(ctx context.Context, sandboxes map[string]sweep.Sandbox) error {
	pods := a.Host.Pods()
	var g errgroup.Group
	g.SetLimit(adoptAtOnce)
	for o, held := range a.groupWithoutEntry(a.space.ListCached()) {
		pod := findPod(pods, func(p kube.PodState) bool { return p.Is(o.PodUID) && p.Namespace == o.Namespace })
		g.Go(func() error {
			disproved := slices.DeleteFunc(slices.Clone(held), func(h ipam.Allocation) bool { return !a.isDisproved(o, h, pod, sandboxes) })
			seemsToRun := sandboxes == nil && slices.ContainsFunc(held, func(h ipam.Allocation) bool { return isReported(pod, h.Addr) })
			switch {
			case len(disproved) > 0 && seemsToRun && !block.IsRebuilt(held[0].Slot) && !a.Ledger.HasEnded(o.Attachment()):
				return nil // the entry may come from an outdated report, and only look later by a wrong clock
			case len(disproved) > 0:
				return a.endRecords(ctx, o, disproved)
			case o.ContainerID == "":
				return a.completeRecords(ctx, o, held, pod, sandboxes)
			case sandboxes[o.ContainerID].Ready, seemsToRun:
				return a.makeEntry(ctx, o, held, pod, sandboxes[o.ContainerID], block.IsRebuilt(held[0].Slot))
			}
			return nil
		})
	}
	return g.Wait()
}

func isReported(pod kube.PodState, addr netip.Addr) bool {
	return slices.ContainsFunc(inuse.ListReports(pod), func(r withheld.Report) bool { return r.Addr == addr })
}

// isDisproved reports whether the interface of o has an entry with other addresses than h, and that entry is the later one.
func (a *adopter) isDisproved(o block.Owner, h ipam.Allocation, pod kube.PodState, sandboxes map[string]sweep.Sandbox) bool {
	mayBeOnAnyInterface := slices.ContainsFunc(pod.Secondary, func(r kube.ReportedAddress) bool { return r.Addr == h.Addr && r.Interface == "" })
	if pod.LacksNetwork && block.MayBeOfAnyNetwork(o) && !slices.Contains(pod.IPs, h.Addr) {
		return false
	}
	entries := a.Ledger.Select(func(e ledger.Entry) bool { return !e.IsGuess && e.PodUID == o.PodUID && e.IfName == o.IfName })
	return slices.ContainsFunc(entries, func(e ledger.Entry) bool {
		switch {
		case block.IsRebuilt(h.Slot):
			return !mayBeOnAnyInterface && e.HasFamilyOf(h.Addr) // an entry from records may lack a family
		case e.ContainerID == o.ContainerID || o.ContainerID == "":
			return false
		}
		return (isLaterEntry(e, h) || a.isOnlyEntryReported(e, h, pod) || a.Ledger.HasEnded(o.Attachment())) && !sandboxes[o.ContainerID].Ready
	})
}

// isLaterEntry reports whether e is of a later sandbox than the record h, which has no entry. A later ADD would have
// replaced the entry of an ADD. An entry from records has only its sequence numbers, which need a clock across blocks.
func isLaterEntry(e ledger.Entry, h ipam.Allocation) bool {
	if isOfADD := e.Wiring != (ledger.Wiring{}); isOfADD {
		return true
	}
	inSameBlock := slices.IndexFunc(e.Addresses, func(a ledger.Address) bool { return h.Block.Contains(a.Addr) })
	return e.Addresses[max(inSameBlock, 0)].Seq >= h.Seq
}

// settleTime is the time after which even a slow kubelet has reported each sandbox from before the agent's start.
const settleTime = 5 * time.Minute

// isOnlyEntryReported reports whether the pod runs with the addresses of e, and not with that of h. If h is of a later
// sandbox, its entry was lost before the agent's start. So the report decides without a clock, once it cannot be that old.
func (a *adopter) isOnlyEntryReported(e ledger.Entry, h ipam.Allocation, pod kube.PodState) bool {
	return time.Since(a.started) > settleTime && pod.HasSandbox && slices.ContainsFunc(pod.ListReported(), e.Has) && !isReported(pod, h.Addr)
}

// endRecords ends the records of o, unless another sandbox has their addresses.
func (a *adopter) endRecords(ctx context.Context, o block.Owner, held []ipam.Allocation) error {
	var releases []ipam.Release
	for _, h := range held {
		if a.Requests.IsInFlight(o.Attachment()) || a.Ledger.HasHolder(h.Addr, func(e ledger.Entry) bool { return e.Space == a.name }) {
			continue
		}
		if !h.Outlives() {
			releases = append(releases, h.Release())
			continue
		}
		err := a.setOwner(ctx, h.Addr, h.Slot, h.Without(func(other block.Owner) bool { return other == o }))
		if err != nil {
			return err
		}
	}
	_, err := a.ipam.ReleaseIPs(ctx, releases)
	return err
}

// completeRecords is for records that name only a pod. It adds the network and the sandbox, as far as the node knows them.
func (a *adopter) completeRecords(ctx context.Context, o block.Owner, held []ipam.Allocation, pod kube.PodState, sandboxes map[string]sweep.Sandbox) error {
	held = slices.DeleteFunc(held, func(h ipam.Allocation) bool { return !slices.Contains(pod.ListReported(), h.Addr) })
	sandbox, _ := sweep.FindNewest(sandboxes, pod.Is)
	if len(held) == 0 || (sandboxes != nil && !sandbox.Ready) {
		return nil
	}
	o.IfName, o.ContainerID = cmp.Or(o.IfName, vmipam.FirstInterface), sandbox.ID
	annotated := slices.IndexFunc(pod.Secondary, func(r kube.ReportedAddress) bool { return r.Addr == held[0].Addr && r.Interface == o.IfName })
	if annotated >= 0 {
		o.Network = cmp.Or(o.Network, pod.Secondary[annotated].Definition)
	} else if o.Network == "" && slices.Contains(pod.IPs, held[0].Addr) {
		o.Network = a.Host.PodNetwork()
	}
	if o.Network == "" {
		return nil
	}
	if sandbox.Ready {
		if err := a.makeEntry(ctx, o, held, pod, sandbox, true); err != nil {
			return err
		}
	}
	// With a sandbox, a record that outlives its pod would pass for one that knows its network and its address space.
	if a.name != "" || (annotated >= 0 && (pod.Launcher != nil || podrequest.CanHaveKeeper(pod))) {
		o.ContainerID = ""
	}
	for _, h := range held {
		if !block.IsRebuilt(h.Slot) || h.Active == o {
			continue
		}
		if err := a.setOwner(ctx, h.Addr, h.Slot, block.OwnerUpdate{Active: &o}); err != nil {
			return err
		}
		a.Report(monitoring.Adopted)
	}
	return nil
}

// makeEntry writes the entry for the records of the sandbox o, unless that has had its DEL.
func (a *adopter) makeEntry(ctx context.Context, o block.Owner, held []ipam.Allocation, pod kube.PodState, listed sweep.Sandbox, isGuess bool) error {
	keeper := o.Keeper
	if claim, _ := ipamclaim.Reference(pod.Annotations, o.IfName); claim != "" {
		keeper = block.NewKeeper(block.ClaimKind, claim)
	}
	e := newEntry(a.name, o, keeper, pod.Launcher)
	e.IsGuess, e.WasListed, e.Role = isGuess, listed.Ready, findRole(e.IfName, pod.Meta)
	for _, h := range held {
		e.Addresses = append(e.Addresses, ledger.Address{Addr: h.Addr, BlockUID: h.BlockUID, Seq: h.Seq})
	}
	guestIPs, err := a.guestIPFinder().find(ctx, e, pod.Meta)
	if err != nil {
		return err
	}
	leave, err := a.takeTurn(ctx, e.Key)
	if leave == nil {
		return err
	}
	defer leave()
	if a.Requests.HadDel(o) {
		return nil
	}
	return a.Ledger.PutMissing(e.WithGuestIPs(guestIPs))
}
