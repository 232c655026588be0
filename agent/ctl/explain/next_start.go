// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/agent/node/podrequest"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/rules/choice"
	"github.com/allod/allod/internal/rules/permit"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// listAddrsOfMACs returns the addresses that are reserved for the MAC addresses of a VM's interfaces.
func listAddrsOfMACs(s snapshot.Snapshot, macs map[string]string) (addrs []netip.Addr) {
	for _, text := range macs {
		mac, _ := pool.ParseMAC(text) // KubeVirt refuses a malformed one
		for _, e := range pool.ListEntriesOfMAC(s.AllReservations(), mac) {
			addrs = append(addrs, e.Addr)
		}
	}
	return addrs
}

// listReservedAddrs returns the addresses that the interfaces would get from MAC reservations.
func listReservedAddrs(interfaces []interfaceCase) (addrs []netip.Addr) {
	for _, i := range interfaces {
		if i.request.Has(choice.Reserved) {
			addrs = append(addrs, i.request.ListFixed()...)
		}
	}
	return addrs
}

// explainNextStart returns a finding for each interface whose next start will fail, that does not have the IP of its MAC
// reservation, or for which an annotation is skipped.
func (k requestCase) explainNextStart(interfaces []interfaceCase) (all findings, afterRestart survival) {
	afterRestart = survives
	for _, i := range interfaces {
		all.addAll(i.skipped...)
		if i.whyUnknown != "" {
			all.addAll(k.explainUnknownStart(i)...)
			afterRestart.lowerTo(survivalUnknown)
			continue
		}
		if i.refusal != "" {
			all.add("the next start will fail: "+i.refusal, "")
			afterRestart = survivesNot
			continue
		}
		start := k.predictNextStart(i)
		if refusal := k.findRefusal(i.request, start); refusal != "" {
			all.add("the next start will fail: "+refusal, "")
			afterRestart = survivesNot
			continue
		}
		for _, at := range i.places {
			next := start.findIP(at.Addr)
			if f := k.explainMAC(i.request.Sent.IfName, at); f.What != "" {
				all.addAll(f)
			}
			if f := k.explainReservation(i.request, at, next); f.What != "" {
				all.addAll(f)
			}
			isReplaced := next.Addr != at.Addr && (next.Source == choice.Reserved || start.wouldFind(at.Addr))
			if k.findObstacle(i.request, next) != "" || isReplaced {
				afterRestart = survivesNot
			}
		}
	}
	return all, afterRestart
}

// explainUnknownStart compares the addresses of an interface with the MAC reservations, and predicts nothing.
func (k requestCase) explainUnknownStart(i interfaceCase) (all findings) {
	ifName := i.request.Sent.IfName
	for _, at := range i.places {
		if f := k.explainMAC(ifName, at); f.What != "" {
			all.addAll(f)
		}
		mac, isFixed := k.findMAC(ifName)
		entries := k.listEntriesBeside(at, mac)
		if isFixed && len(entries) > 0 && !isAmongEntries(at.Addr, entries) {
			all.add(compareWithEntry(ifName, at.Addr, entries[0]), "")
		}
	}
	all.add("what interface "+ifName+" gets at its next start is unknown, because "+i.whyUnknown, "")
	return all
}

// listEntriesBeside returns the reserved IPs of a MAC address that have the address space and the family of at.
func (k requestCase) listEntriesBeside(at snapshot.Place, mac string) []pool.MACEntry {
	entries := pool.ListEntriesOfMAC(k.s.In(at.AddressSpace).Reservations, mac)
	return slices.DeleteFunc(entries, func(e pool.MACEntry) bool { return e.Addr.Is4() != at.Addr.Is4() })
}

func isAmongEntries(addr netip.Addr, entries []pool.MACEntry) bool {
	return slices.ContainsFunc(entries, func(e pool.MACEntry) bool { return e.Addr == addr })
}

func compareWithEntry(ifName string, addr netip.Addr, e pool.MACEntry) string {
	return fmt.Sprintf("interface %s has %s, and not %s, which IPReservation %s reserves for its MAC address %s", ifName, addr, e.Addr, e.Reservation, e.MAC)
}

// findRefusal says why a start is refused an IP that is kept for it, or one that is reserved for other namespaces, or returns "".
func (k requestCase) findRefusal(r podrequest.Request, start nextStart) string {
	if start.refusal != nil {
		return fmt.Sprintf("%s is kept for interface %s, but %s", start.refusal.Addr, r.Sent.IfName, start.refusal.Verdict.Reason.For(problem.KubectlPlugin))
	}
	for _, ip := range start.decision.IPs {
		if why := permit.FindExclusion(k.s.In(r.AddressSpace).Reservations, ip.Addr, r.Namespace); why != "" {
			return fmt.Sprintf("interface %s asks for %s, but %s", r.Sent.IfName, ip.Addr, why)
		}
	}
	return ""
}

// explainReservation compares an address with the MAC reservation of its interface, whose next start gets the IP next. It
// returns the zero value if they agree.
func (k requestCase) explainReservation(r podrequest.Request, at snapshot.Place, next choice.IP) Finding {
	if obstacle := k.findObstacle(r, next); obstacle != "" {
		return Finding{What: "the next start will fail: " + obstacle}
	}
	entries := k.listEntriesBeside(at, r.MAC)
	compare := func(e pool.MACEntry) string { return compareWithEntry(r.Sent.IfName, at.Addr, e) }
	isListed := isAmongEntries(at.Addr, entries)

	if next.Source == choice.Reserved && next.Addr != at.Addr {
		what := compare(entries[slices.IndexFunc(entries, func(e pool.MACEntry) bool { return e.Addr == next.Addr })])
		holder := k.s.In(at.AddressSpace).Find(next.Addr)[0].Slot
		isOfSameVM := holder.Active.VMUID != "" && holder.Active.VMUID == at.Slot.Active.VMUID // it may change its interface
		switch {
		case holder.State == block.Allocated && !holder.IsForeign() && !isOfSameVM:
			return Finding{
				What:   what + ", but " + holder.Owner().String() + " has that IP",
				Action: "Give that owner or the MAC reservation another IP. Until then, a start has to wait (docs/static-ips.md).",
			}
		case isListed:
			return Finding{
				What:   what + ". The next start gets that IP, because it is the first that is reserved in this network",
				Action: fmt.Sprintf("To keep %s, list it first.", at.Addr),
			}
		}
		return Finding{What: what, Action: "A new or changed MAC reservation takes effect at the next start of the pod or the VM."}
	}
	switch {
	case len(entries) == 0 || isListed:
		return Finding{}
	case r.Has(choice.Named):
		return Finding{
			What:   compare(entries[0]) + ", because " + describeNaming(r) + " names the IP, and that wins",
			Action: "To use the reserved IP, remove that request, and restart the pod or the VM.",
		}
	}
	return Finding{
		What: compare(entries[0]),
		Action: "A MAC reservation counts only if its IP lies in a pool that the interface may use, such as " + at.Pool.Name +
			". That pool must belong to the network, and select the namespace and the node.",
	}
}

// findObstacle says why a reserved IP cannot be allocated. It returns "" for any other IP, and for one that is kept already.
func (k requestCase) findObstacle(r podrequest.Request, ip choice.IP) string {
	if ip.Source != choice.Reserved || ip.IsHeld {
		return ""
	}
	reservations, pools := k.s.In(r.AddressSpace).Reservations, k.listPools()
	lead := fmt.Sprintf("%s is reserved for the MAC address of interface %s, but ", ip.Addr, r.Sent.IfName)
	request := r.ToSelect(ip.Family)
	request.Node, request.Addr, request.Requested = k.node, ip.Addr, poolsContaining(k.s.In(r.AddressSpace).Pools, []netip.Addr{ip.Addr})
	if len(request.Requested) == 0 {
		return lead + "the edit that adds it to its pool is not active"
	}
	selected := pool.Select(pools, request)
	if len(selected.Pools) == 0 {
		return lead + "pool " + selected.Skipped[0].Pool + " is not eligible: " + selected.Skipped[0].Reason
	}
	if err := permit.CheckFitsLAN(pool.ListEntriesOfAddr(reservations, ip.Addr)[0], selected.Pools[0], reservations); err != nil {
		return err.Error()
	}
	return ""
}
