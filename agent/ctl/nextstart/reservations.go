// SPDX-License-Identifier: Apache-2.0

package nextstart

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/allod/allod/agent/node/podrequest"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/rules/choice"
	"github.com/allod/allod/internal/rules/permit"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// Verdict says what a new start does about the MAC reservation of an interface.
type Verdict uint8

// The verdicts.
const (
	// Agrees says that the interface keeps its reserved IP, or has no reservation in that IP family.
	Agrees Verdict = iota
	// AwaitsStart says that the next start gets the reserved IP in place of the present one.
	AwaitsStart
	// StartWaits says that another owner has the reserved IP.
	StartWaits
	// Excluded says that the ADD will be refused, because the reservation is for other namespaces.
	Excluded
	// StartFails says that the ADD will be refused for another reason.
	StartFails
	// Overridden says that the interface names its IP, which wins.
	Overridden
	// OutsideNetwork says that the reserved IP lies in no pool that the interface may use.
	OutsideNetwork
	// Unknown says that the next start depends on something that could not be read.
	Unknown
)

// Comparison is the result of [Pod.CompareWithReservation].
type Comparison struct {
	Verdict Verdict
	// Entry is the reservation of the interface in the address's family, or zero. Of several it is the one that the next start
	// asks for, or else the one that the interface has.
	Entry        pool.MACEntry
	What, Action string // a clause and its advice, unless the verdict is Agrees
}

// CompareWithReservation compares an address of an interface with what the next start will make of its MAC reservation.
func (p Pod) CompareWithReservation(i Interface, at snapshot.Place) (c Comparison) {
	r, space := i.Request, p.Records.In(at.AddressSpace)
	start := p.Predict(i)
	next := start.findIP(at.Addr)
	entries := pool.ListEntriesOfMAC(space.Reservations, podrequest.FindMAC(r.Sent.IfName, p.Meta, p.VMI))
	entries = slices.DeleteFunc(entries, func(e pool.MACEntry) bool { return e.Addr.Is4() != at.Addr.Is4() })
	own := slices.IndexFunc(entries, func(e pool.MACEntry) bool { return e.Addr == at.Addr })
	asked := slices.IndexFunc(entries, func(e pool.MACEntry) bool { return e.Addr == next.Addr && next.Source == choice.Reserved })
	switch {
	case asked >= 0:
		c.Entry = entries[asked]
	case len(entries) > 0:
		c.Entry = entries[max(own, 0)]
	}
	has := fmt.Sprintf("interface %s has %s, ", p.NameInterface(r.Sent.IfName), at.Addr)
	differs := c.Entry.Addr.IsValid() && c.Entry.Addr != at.Addr
	if differs {
		has += fmt.Sprintf("and not %s, ", c.Entry.Addr)
	}
	has += fmt.Sprintf("which IPReservation %s reserves for its MAC address %s", c.Entry.Reservation, c.Entry.MAC)

	lead := ""
	if differs {
		lead = has + ", and "
	}
	switch verdict, obstacle := p.findRefusal(i, start); {
	case i.WhyUnknown != "":
		if why := permit.FindExclusion(space.Reservations, at.Addr, r.Namespace); why != "" { // This holds on every network.
			lead = fmt.Sprintf("interface %s has %s, but %s, and ", p.NameInterface(r.Sent.IfName), at.Addr, why)
		}
		return c.conclude(Unknown, lead+p.describeUnknown(i), "")
	case obstacle != "":
		return c.conclude(verdict, lead+"the next start will fail: "+obstacle, "Correct that before the pod or the VM restarts.")
	case len(entries) == 0:
		return p.compareWithDefaultSpace(i, at)
	case !differs && r.IsStatic(pool.FamilyOf(at.Addr)):
		return c
	case r.Has(choice.Named):
		return c.conclude(Overridden, has+", because "+DescribeNaming(r)+" names the IP, and that wins",
			"To use the reserved IP, remove that request, and restart the pod or the VM.")
	case asked < 0:
		return c.conclude(OutsideNetwork, has+", but the reservation does not apply",
			"A MAC reservation counts only if its IP lies in a pool that the interface may use. That pool must belong to the network, and select the namespace and the node.")
	}

	switch holder := p.findOtherHolder(i, next.Addr); {
	case holder != "":
		return c.conclude(StartWaits, has+", but "+holder+" has that IP", adviceForWait)
	case own >= 0:
		return c.conclude(AwaitsStart, has+". The next start gets that IP, because it is the first that is reserved in this network",
			fmt.Sprintf("To keep %s, list it first.", at.Addr))
	}
	return c.conclude(AwaitsStart, has, "A new or changed MAC reservation takes effect at the next start of the pod or the VM.")
}

// compareWithDefaultSpace finds the reservation of an interface that lacks the interface's addressSpace. Tenants may use the
// same MAC address, so a reservation counts only if its IP is in a pool of this address space, and in none of the default one.
func (p Pod) compareWithDefaultSpace(i Interface, at snapshot.Place) (c Comparison) {
	r, home := i.Request, p.Records.In("")
	for _, e := range pool.ListEntriesOfMAC(home.Reservations, podrequest.FindMAC(r.Sent.IfName, p.Meta, p.VMI)) {
		contains := func(of pool.Pool) bool { return of.Spec.CIDR.Contains(e.Addr) }
		isMeantForSpace := slices.ContainsFunc(p.Records.In(at.AddressSpace).Pools, contains) && !slices.ContainsFunc(home.Pools, contains)
		if isMeantForSpace && e.Addr.Is4() == at.Addr.Is4() && e.ExcludesNamespace(r.Namespace) == "" && !r.Has(choice.Named) {
			c.Entry = e
			return c.conclude(OutsideNetwork,
				fmt.Sprintf("interface %s has %s in address space %s, but IPReservation %s, which reserves %s for its MAC address %s, has no addressSpace",
					p.NameInterface(r.Sent.IfName), at.Addr, at.AddressSpace, e.Reservation, e.Addr, e.MAC),
				fmt.Sprintf(`Reserve the IP in an IPReservation with "addressSpace: %s", and restart the pod or the VM.`, at.AddressSpace))
		}
	}
	return c
}

// JudgeFirstStart says what keeps an interface without an address from getting one. The result has no Entry.
func (p Pod) JudgeFirstStart(i Interface) (c Comparison) {
	r, name := i.Request, p.NameInterface(i.Request.Sent.IfName)
	if i.WhyUnknown != "" {
		entries := pool.ListEntriesOfMAC(p.Records.AllReservations(), podrequest.FindMAC(r.Sent.IfName, p.Meta, p.VMI))
		switch {
		case len(entries) == 0:
			return c
		case slices.ContainsFunc(entries, func(e pool.MACEntry) bool { return e.ExcludesNamespace(r.Namespace) == "" }):
			return c.conclude(Unknown, p.describeUnknown(i), "")
		}
		return c.conclude(Unknown, fmt.Sprintf("interface %s has the %s, whose %s, and %s", name, entries[0], entries[0].ExcludesNamespace(r.Namespace), p.describeUnknown(i)), "")
	}
	start := p.Predict(i)
	if verdict, obstacle := p.findRefusal(i, start); obstacle != "" {
		return c.conclude(verdict, "the next start will fail: "+obstacle, "Correct that before the VM starts.")
	}
	for _, ip := range start.decision.IPs {
		if ip.Source != choice.Reserved {
			continue
		}
		if holder := p.findOtherHolder(i, ip.Addr); holder != "" {
			return c.conclude(StartWaits, fmt.Sprintf("the next start has to wait: %s is reserved for the MAC address of interface %s, but %s has that IP", ip.Addr, name, holder), adviceForWait)
		}
	}
	return c
}

const adviceForWait = "Give that owner or the MAC reservation another IP. Until then, a start has to wait, unless that owner is a deleted VM (docs/static-ips.md)."

// findOtherHolder names the owner for which an interface has to wait before it gets a reserved IP, or returns "".
func (p Pod) findOtherHolder(i Interface, addr netip.Addr) string {
	holder := p.Records.In(i.Request.AddressSpace).Find(addr)[0].Slot
	l, o := p.Meta.Launcher, holder.Active
	isOfSameVM := l != nil && holder.OfVM() && o.Namespace == p.Namespace && o.VM == l.VMI // it may change its interface
	if holder.State != block.Allocated || holder.IsForeign() || isOfSameVM || slices.Contains(i.inherited, addr) {
		return ""
	}
	return holder.Owner().String()
}

func (p Pod) describeUnknown(i Interface) string {
	return "what interface " + p.NameInterface(i.Request.Sent.IfName) + " gets at its next start is unknown, because " + i.WhyUnknown
}

func (c Comparison) conclude(v Verdict, what, action string) Comparison {
	c.Verdict, c.What, c.Action = v, what, action
	return c
}

// findRefusal says why the ADD of an interface will fail, or returns "".
func (p Pod) findRefusal(i Interface, start Prediction) (Verdict, string) {
	r, name := i.Request, p.NameInterface(i.Request.Sent.IfName)
	if i.Refusal != "" {
		return StartFails, i.Refusal
	}
	if refusal := start.refusal; refusal != nil {
		why := fmt.Sprintf("%s is kept for interface %s, but %s", refusal.Addr, name, refusal.Verdict.Reason.For(problem.KubectlPlugin))
		if refusal.Verdict.Cause == permit.OfOtherNamespace {
			return Excluded, why
		}
		return StartFails, why
	}
	obstacle := ""
	for _, ip := range start.decision.IPs {
		if why := permit.FindExclusion(p.Records.In(r.AddressSpace).Reservations, ip.Addr, r.Namespace); why != "" {
			return Excluded, fmt.Sprintf("interface %s asks for %s, but %s", name, ip.Addr, why)
		}
		obstacle = cmp.Or(obstacle, p.findObstacle(r, ip))
	}
	return StartFails, obstacle
}

// findObstacle says why a reserved IP cannot be allocated. It returns "" for any other IP, and for one that is kept already.
func (p Pod) findObstacle(r podrequest.Request, ip choice.IP) string {
	if ip.Source != choice.Reserved || ip.IsHeld {
		return ""
	}
	reservations, pools := p.Records.In(r.AddressSpace).Reservations, p.listPools()
	lead := fmt.Sprintf("%s is reserved for the MAC address of interface %s, but ", ip.Addr, p.NameInterface(r.Sent.IfName))
	request := r.ToSelect(ip.Family)
	request.Node, request.Addr, request.Requested = p.Node, ip.Addr, NamePoolsContaining(p.Records.In(r.AddressSpace).Pools, []netip.Addr{ip.Addr})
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

// NamePoolsContaining names the pools that contain any of the addresses.
func NamePoolsContaining(pools []pool.Pool, addrs []netip.Addr) []string {
	var names []string
	for _, p := range pools {
		if slices.ContainsFunc(addrs, p.Spec.CIDR.Contains) {
			names = append(names, p.Name)
		}
	}
	return names
}

// DescribeNaming returns the annotation in which r names its addresses.
func DescribeNaming(r podrequest.Request) string {
	for _, asked := range podrequest.ListAllStatic(r.Sent.Pod.Name, r.Meta) {
		if r.IsFixed(asked.Addr) && strings.Contains(r.By, asked.By) {
			return asked.By
		}
	}
	return "the annotation for Multus"
}
