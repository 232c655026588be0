// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/agent/node/podrequest"
	"github.com/allod/allod/internal/rules/choice"
	"github.com/allod/allod/internal/rules/permit"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// This file says which row of choice.Decide gives an interface its IP. No record has the row, so it is decided again from
// the present facts.

// factsOf returns the facts of a request, without the IPs that its owner has.
func factsOf(r podrequest.Request) choice.InterfaceFacts {
	return choice.InterfaceFacts{Num4: r.Num4, Num6: r.Num6}.WithRequest(r.Addrs, r.IsReservedForMAC)
}

// judgeKept says whether the pools and ranges of r allow an address that it has. With hadRequested, a Manual pool must
// still be named.
func (k requestCase) judgeKept(r podrequest.Request, at snapshot.Place, hadRequested bool) permit.Verdict {
	request := permit.Request{
		Requested: r.Pools6, HadRequested: hadRequested, Use: pool.UseWorkload, Namespace: r.Namespace,
		Owner: pool.Owner{Name: r.Pod.Name, Labels: r.PodLabels}, Pools: k.s.In(at.AddressSpace).Pools,
	}
	if at.Addr.Is4() {
		request.Requested = r.Pools4
	}
	if slices.Contains(r.Addrs, at.Addr) {
		return request.Judge(at.Pool, at.Addr, permit.KeptStatic)
	}
	return request.Judge(at.Pool, at.Addr, permit.Kept)
}

// isKeptForNextStart reports whether the record of an address passes to the next pod.
func (k requestCase) isKeptForNextStart(r podrequest.Request, at snapshot.Place) bool {
	if r.Meta.Launcher != nil {
		return at.Slot.Type == block.VM && (k.s.Settings().KubeVirtVMAddressPersistence || at.Slot.Active.Keeper.IsClaim())
	}
	return r.Keeping.Keeper != "" && at.Slot.IsSticky()
}

// decideNextStart returns what a new start would give to an interface whose request is not refused.
func (k requestCase) decideNextStart(i interfaceCase) choice.Decision {
	facts := factsOf(i.request)
	for _, at := range i.places {
		if k.isKeptForNextStart(i.request, at) {
			hadRequested := strings.Contains(at.Slot.Active.Named, pool.FamilyOf(at.Addr).String())
			facts.Held = append(facts.Held, choice.Held{
				Addr: at.Addr, IsOfInterface: true, IsSurelyOwn: true, Verdict: k.judgeKept(i.request, at, hadRequested),
				IsForOtherInterface: choice.Covers(i.request.ForOtherInterfaces, at.Addr),
			})
		}
	}
	decision, _ := choice.Decide(facts) // Only the node can refuse a held IP, and these facts say nothing about it.
	return decision
}

// findSource returns the row that gives the interface its address, or "" if a new start would not.
func (k requestCase) findSource(i interfaceCase, at snapshot.Place) choice.Source {
	if k.ownerAt(at).MigrationUID != "" { // The pod is the target of a migration, and waits for the guest.
		facts := factsOf(i.request)
		facts.GuestHasInterface, facts.Held = true, []choice.Held{{Addr: at.Addr, IsOfInterface: true, IsInGuest: at.Slot.Alternate.HasPod()}}
		if decision, _ := choice.Decide(facts); decision.Keeps(at.Addr) {
			return findIP(decision, at.Addr).Source
		}
	}
	if i.refusal != "" {
		return ""
	}
	ip := findIP(k.decideNextStart(i), at.Addr)
	const hadRequested = true // an automatic IP comes from a Manual pool only if that is named
	isPossibleByChance := ip.Source == choice.Automatic && !k.isKeptForNextStart(i.request, at) &&
		k.judgeKept(i.request, at, hadRequested).Outcome == permit.Granted
	if ip.Addr == at.Addr || isPossibleByChance {
		return ip.Source
	}
	return ""
}

// findIP returns the IP of a decision that is addr, or else one of the same family. It is zero if there is none.
func findIP(d choice.Decision, addr netip.Addr) (found choice.IP) {
	for _, ip := range d.IPs {
		if ip.Addr == addr {
			return ip
		}
		if ip.Family == pool.FamilyOf(addr) {
			found = ip
		}
	}
	return found
}

func isRowOf(row view.HolderRow, at snapshot.Place) bool {
	return row.Address == at.Addr.String() && row.AddressSpace == at.AddressSpace
}

// addSource sets the source and the MAC address in a row, if one of the interfaces has its address.
func (k requestCase) addSource(row *view.HolderRow, interfaces []interfaceCase) {
	for _, i := range interfaces {
		for _, at := range i.places {
			if isRowOf(*row, at) {
				row.Source = k.findSource(i, at)
				row.SourceDetails = describeSource(row.Source, i.request)
				k.addMAC(row, i.request.IfName, at)
			}
		}
	}
}

// describeSource returns the words for a row of choice.Decide.
func describeSource(source choice.Source, r podrequest.Request) string {
	switch source {
	case choice.Guest:
		return "taken over from the running guest, in a migration"
	case choice.Named:
		return "requested by " + describeNaming(r)
	case choice.Reserved:
		return "reserved for its MAC address " + r.MAC
	case choice.Kept:
		return "kept for this interface"
	case choice.Spare:
		return "left over from another interface of the same owner"
	case choice.Automatic:
		if r.IsReservedForMAC { // By names the reservation for the other family
			return "chosen automatically"
		}
		return "chosen automatically" + output.Prefixed(" from the pools in ", r.By)
	}
	return "assigned earlier; a new start would not get this IP"
}

// describeNaming returns the annotation in which r names its addresses.
func describeNaming(r podrequest.Request) string {
	for _, asked := range podrequest.ListAllStatic(r.Pod.Name, r.Meta) {
		if slices.Contains(r.Addrs, asked.Addr) && strings.Contains(r.By, asked.By) {
			return asked.By
		}
	}
	return "the annotation for Multus"
}

// OfferedIP is an IP that the rehearsal of a waiting pod has got. An automatic one is only an example.
type OfferedIP struct {
	Address netip.Addr    `json:"address"`
	Source  choice.Source `json:"source"`

	details string // the source in words
}

// listOffered returns the IPs that the rehearsal has got. s has the records from before it.
func (a addResult) listOffered(s snapshot.Snapshot) (offered []OfferedIP) {
	if a.err != nil {
		return nil
	}
	facts := factsOf(a.request)
	for _, got := range a.assigned.All() {
		slot := s.In(a.request.AddressSpace).Find(got.Addr)[0].Slot
		if slot.State != block.Allocated || !a.request.OutlivesPod() {
			continue
		}
		isTarget := a.request.Meta.Launcher != nil && a.request.Meta.Launcher.MigrationUID != ""
		facts.Held = append(facts.Held, choice.Held{
			Addr: got.Addr, IsInGuest: isTarget && slot.Active.HasPod(),
			IsOfInterface: cmp.Or(slot.Active.IfName, vmipam.FirstInterface) == vmipam.FirstInterface || slot.Active.Keeper.IsClaim(),
		})
	}
	decision, _ := choice.Decide(facts) // The rehearsal has met no refusal.
	for _, got := range a.assigned.All() {
		source := findIP(decision, got.Addr).Source
		offered = append(offered, OfferedIP{Address: got.Addr, Source: source, details: describeSource(source, a.request)})
	}
	return offered
}
