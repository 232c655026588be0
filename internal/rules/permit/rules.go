// SPDX-License-Identifier: Apache-2.0

package permit

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/ipam/pool"
)

// rule keeps some addresses from some requests.
type rule struct {
	cause Cause
	// check returns why the rule objects to addr, or "".
	check func(r Request, p pool.Pool, addr netip.Addr) string
	// outcomes has what follows from an objection. A way that it lacks ignores the rule.
	outcomes map[Way]Outcome
	// skip adds the addresses to which check objects. It is nil if the rule is not for the way Automatic, or if
	// [pool.Select] or [pool.NewUnassignable] leave these addresses out already.
	skip func(r Request, selected pool.Pool, u pool.Unassignable) pool.Unassignable
}

// rules are in the order in which they decide. For the way Static, [pool.Select] has checked the pool and the range.
var rules = []rule{
	{OtherPool, checkPool, map[Way]Outcome{Automatic: Another, Kept: Another, Repeated: Another}, nil},
	{OtherRange, checkNamedRange, map[Way]Outcome{Kept: Another}, nil},
	// The pool may only lack its mark, so the owner is refused, and loses no address. [pool.Select] decides about new ones.
	{OfLAN, checkLAN, map[Way]Outcome{Kept: Refused, KeptStatic: Refused}, nil},
	{UnfitRange, checkRangeServes, map[Way]Outcome{Automatic: Another}, skipOtherRanges},
	{Gateway, checkGateway, map[Way]Outcome{Automatic: Another, Static: Refused, InUse: Refused}, nil},
	{Gateway, checkNextGateway, map[Way]Outcome{Automatic: Another, Static: Refused}, nil},
	{Gateway, checkRouters, map[Way]Outcome{Automatic: Another}, skipRouters}, // the router itself may be a pod with a static address
	{OfSegment, checkSegment, map[Way]Outcome{Automatic: Another, Static: Refused}, skipSegment},
	{Spare, checkSpare, map[Way]Outcome{Automatic: Another}, skipSpare},
	{OfNode, checkNodes, map[Way]Outcome{Automatic: Another, Static: Refused, Kept: Refused, KeptStatic: Refused}, skipHost},
	{OfOtherMAC, checkOtherMAC, map[Way]Outcome{Static: Refused}, nil},
	// A kept address is refused whatever the MAC address is. Otherwise a copied VM would keep it by changing its own.
	{OfOtherNamespace, checkOtherNamespace, map[Way]Outcome{Static: Refused, Kept: Refused, KeptStatic: Refused}, nil},
	{OutsideRanges, checkInRanges, map[Way]Outcome{Static: Refused}, nil},
	{Reserved, checkReserved, map[Way]Outcome{Automatic: Another}, nil},
}

func checkPool(r Request, p pool.Pool, addr netip.Addr) string {
	mustBeNamed := (p.Spec.AssignmentMode == pool.Manual && p.Spec.AddressSpace == "") || r.isKeptOffLAN(p)
	hasLeftPool := len(r.Requested) == 0 && r.HadRequested && mustBeNamed
	if hasLeftPool || (!p.Named(r.Requested) && !r.meansPoolWith(p, addr)) {
		return fmt.Sprintf("it is in IP pool %s, which the request does not name", p.Name)
	}
	return ""
}

// meansPoolWith reports whether the request means a pool that contains the address addr of p: p by a former name, or a pool
// that is about to take over from p. Without this, a rename or a split would move the owner to another of the requested pools.
func (r Request) meansPoolWith(p pool.Pool, addr netip.Addr) bool {
	pools := r.Pools
	if len(pools) == 0 {
		pools = []pool.Pool{p}
	}
	return slices.ContainsFunc(r.Requested, func(want string) bool {
		return slices.ContainsFunc(pool.FindMeant(pools, want), func(meant pool.Pool) bool { return meant.Spec.CIDR.Contains(addr) })
	})
}

// checkNamedRange objects if the request names only other ranges, although that of addr would admit it. So the owner
// has asked for the change. An edit of the pool does not count, because it takes no address away.
func checkNamedRange(r Request, p pool.Pool, addr netip.Addr) string {
	in, isInRange := p.Spec.RangeOf(addr)
	names := p.RequestedRanges(r.Requested)
	if !isInRange || len(names) == 0 || slices.Contains(names, "") || slices.Contains(names, in.Name) {
		return ""
	}
	if len(r.selectRanges(p, nil, addr)) == 0 {
		return ""
	}
	return fmt.Sprintf("it is in the range %v, which the request does not name", in)
}

func checkLAN(r Request, p pool.Pool, addr netip.Addr) string {
	ofNetwork := Request{Requested: r.Routing.Named, Pools: r.Pools}
	if r.isKeptOffLAN(p) && !ofNetwork.meansPoolWith(p, addr) {
		return fmt.Sprintf("it is in the LAN pool %s, which the network does not name", p.Name)
	}
	return ""
}

func (r Request) isKeptOffLAN(p pool.Pool) bool { return r.Routing.Excludes(pool.FindLANs(r.Pools), p) }

func checkRangeServes(r Request, p pool.Pool, addr netip.Addr) string {
	hasIt := func(serving pool.AddressRange) bool { return serving.Contains(addr) }
	if len(p.Spec.Ranges) == 0 || slices.ContainsFunc(r.selectRanges(p, r.Requested, netip.Addr{}), hasIt) {
		return ""
	}
	return fmt.Sprintf("it is in no range of IP pool %s that serves the request", p.Name)
}

func skipOtherRanges(_ Request, selected pool.Pool, u pool.Unassignable) pool.Unassignable {
	return u.Within(selected.Spec.Ranges)
}

// selectRanges asks [pool.Select] about the ranges of p alone, whatever the state and the selectors of the pool are.
func (r Request) selectRanges(p pool.Pool, requested []string, addr netip.Addr) []pool.AddressRange {
	if selected := r.selectIn(openPool(p), requested, addr); len(selected) > 0 {
		return selected[0].Spec.Ranges
	}
	return nil
}

// selectIn asks [pool.Select] about a result of openPool, which has no address space, and nothing that a link could need.
func (r Request) selectIn(open pool.Pool, requested []string, addr netip.Addr) []pool.Pool {
	r.AddressSpace, r.Link = "", pool.Link{}
	return pool.Select([]pool.Pool{open}, pool.Request{Requester: r.Requester, Family: open.Family(), Requested: requested, Addr: addr}).Pools
}

// openPool returns an active pool with the addresses and the ranges of p, and without selectors of its own.
func openPool(p pool.Pool) pool.Pool {
	return pool.Pool{
		Name: p.Name, FormerCIDRs: p.FormerCIDRs, Status: pool.Status{Allocatable: true, Finalizer: true},
		Spec: pool.Spec{CIDR: p.Spec.CIDR, BlockSize: p.Spec.BlockSize, AllowedUses: p.Spec.AllowedUses, Ranges: p.Spec.Ranges},
	}
}

func checkGateway(_ Request, p pool.Pool, addr netip.Addr) string {
	if cidr, _ := p.BlockOf(addr); p.GatewayOf(cidr) == addr {
		return "it is the gateway of IP pool " + p.Name
	}
	return ""
}

func checkNextGateway(r Request, p pool.Pool, addr netip.Addr) string {
	if p.Edit != nil && checkGateway(r, p.WithSpec(p.Edit.Spec), addr) != "" {
		return "an edit is about to make it the gateway of IP pool " + p.Name
	}
	return ""
}

func checkRouters(r Request, _ pool.Pool, addr netip.Addr) string {
	if slices.Contains(r.Routers, addr) {
		return "it is the gateway of a route of the network"
	}
	return ""
}

func skipRouters(r Request, _ pool.Pool, u pool.Unassignable) pool.Unassignable {
	if len(r.Routers) == 0 {
		return u
	}
	return u.And(pool.Excluded{Addrs: r.Routers})
}

// subnetOf returns the prefix that the interface gets with addr.
func (r Request) subnetOf(p pool.Pool, addr netip.Addr) netip.Prefix {
	if cidr, ok := p.BlockOf(addr); ok && r.BlockMask {
		return cidr
	}
	return p.Spec.CIDR
}

// isOnSegment reports whether the owner shares a layer-2 segment with other machines. A Service does if its subnet has a
// gateway. Without one, its addresses may be routed one by one.
func (r Request) isOnSegment(p pool.Pool) bool {
	return r.Segment || (r.Use == pool.UseLoadBalancer && p.HasGateway())
}

func checkSegment(r Request, p pool.Pool, addr netip.Addr) string {
	if !r.isOnSegment(p) {
		return ""
	}
	subnet := r.subnetOf(p, addr)
	if role := pool.Role(subnet, addr); role != "" {
		return fmt.Sprintf("it is %s of %s", role, subnet)
	}
	if role := p.FormerRole(addr); role != "" && !r.BlockMask {
		return fmt.Sprintf("it is %s, the subnet of the pods that started before the pool was widened", role)
	}
	return ""
}

func skipSegment(r Request, selected pool.Pool, u pool.Unassignable) pool.Unassignable {
	if !r.isOnSegment(selected) {
		return u
	}
	return u.And(pool.Excluded{First: true, Last: true, OfBlock: r.BlockMask})
}

func checkSpare(r Request, p pool.Pool, addr netip.Addr) string {
	subnet := r.subnetOf(p, addr)
	isSpared := r.SpareLast
	if addr == subnet.Addr() {
		isSpared = r.SpareFirst
	}
	if role := pool.Role(subnet, addr); role != "" && addr.Is4() && isSpared {
		return fmt.Sprintf("other pods take it for %s of %s", role, subnet)
	}
	return ""
}

func skipSpare(r Request, selected pool.Pool, u pool.Unassignable) pool.Unassignable {
	if selected.Family() != pool.V4 || (!r.SpareFirst && !r.SpareLast) {
		return u
	}
	return u.And(pool.Excluded{First: r.SpareFirst, Last: r.SpareLast, OfBlock: r.BlockMask})
}

func checkNodes(r Request, _ pool.Pool, addr netip.Addr) string {
	switch {
	case slices.Contains(r.HostAddrs, addr):
		return "it is an address of node " + r.Node.Name
	case pool.BelongsToCluster(r.Reservations, addr):
		return "it belongs to a node, the API server or the Service CIDR"
	}
	return ""
}

func skipHost(r Request, _ pool.Pool, u pool.Unassignable) pool.Unassignable {
	return u.And(pool.Excluded{Addrs: r.HostAddrs})
}

func checkOtherMAC(r Request, _ pool.Pool, addr netip.Addr) string {
	if other, exists := pool.FindOtherMAC(r.Reservations, addr, r.MAC); exists {
		return fmt.Sprintf("it is reserved for %s", other)
	}
	return ""
}

func checkOtherNamespace(r Request, _ pool.Pool, addr netip.Addr) string {
	return FindExclusion(r.Reservations, addr, r.Namespace)
}

// FindExclusion returns why a MAC reservation keeps addr from a namespace, or "". If several list addr, each must select the
// namespace, so that a second list cannot open the addresses of the first.
func FindExclusion(reservations []pool.Reservation, addr netip.Addr, n pool.Namespace) string {
	for _, e := range pool.ListEntriesOfAddr(reservations, addr) {
		if why := e.ExcludesNamespace(n); why != "" {
			return fmt.Sprintf("IPReservation %s keeps it from this namespace: %s", e.Reservation, why)
		}
	}
	return ""
}

// checkInRanges exempts the address of a MAC reservation, because an administrator has listed it. checkOtherMAC keeps it from others.
func checkInRanges(r Request, p pool.Pool, addr netip.Addr) string {
	if p.Spec.IsOutsideRanges(addr) && len(pool.ListEntriesOfAddr(r.Reservations, addr)) == 0 {
		return fmt.Sprintf("it is in none of the ranges of IP pool %s, so another machine may have it", p.Name)
	}
	return ""
}

func checkReserved(r Request, p pool.Pool, addr netip.Addr) string {
	if pool.NewUnassignable(p, r.Reservations).Contains(addr) {
		return "it is excluded"
	}
	return ""
}
