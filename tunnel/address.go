// SPDX-License-Identifier: Apache-2.0

package tunnel

import (
	"cmp"
	"net/netip"
	"slices"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// Allocation is an address that the store has recorded for a node.
type Allocation struct {
	Addr     netip.Addr
	Block    netip.Prefix
	BlockUID string
	block.Slot
}

// AddressOwner returns the owner of a tunnel address of n. The interface tells it from addresses
// that another program has assigned with the library.
func (n NodeFacts) AddressOwner(t Type) block.Owner {
	return block.Owner{Node: n.Name, NodeUID: n.UID, IfName: t.Encap.linkName()}
}

// TunnelType returns the type of a tunnel address.
func (a Allocation) TunnelType() Type { return Type{EncapOf(a.Active.IfName), pool.FamilyOf(a.Addr)} }

// IsTunnelAddress reports whether an agent has assigned a for one of its links.
func (a Allocation) IsTunnelAddress() bool {
	kind, ok := addressTypes[a.TunnelType()]
	return ok && a.Type == kind
}

// AddressChoice says what a node does about its tunnel address of one type. The node releases
// every tunnel address that is neither Use nor Confirm.
type AddressChoice struct {
	// Use is the address for the link; zero: none.
	Use netip.Addr
	// Confirm is an address of an earlier Node object of this name. The collector may be releasing
	// it. So the node must record its present UID with the address before it uses it (case T30).
	Confirm netip.Addr
	// TakeFrom names the pools for a new address, best first. Empty: the node needs none, or no
	// pool may serve it.
	TakeFrom []string
}

// ChooseAddress decides which tunnel address n uses for the type t, and whether it needs a new one.
//
// A node leaves a pool that is being retired, and uses the old address until it has a new one. If no
// other pool is eligible, it stays in a deleted pool only as long as its pods do, because the deletion
// waits for the last address.
//
// A tunnel in [Needs.Kept] keeps its address, but gets no new one. The address of a removed tunnel
// stays for as long as a wanted tunnel has to share it.
//
// If another machine has the same address, the node gives it up. The node releases it before it asks
// for a new one, because the store would otherwise return the same address.
func (needs Needs) ChooseAddress(n NodeFacts, t Type) (c AddressChoice) {
	needed := needs.Types().Has(t)
	if !needed && !needs.isMissingAddress(n, t.Family) { // case T56
		return c
	}
	eligible := needs.Pools.selectForTunnel(n, t.Family).Pools
	var best Allocation
	isBestLasting, mustReleaseFirst := false, false
	for _, a := range n.Held {
		if !a.IsTunnelAddress() || a.TunnelType() != t {
			continue
		}
		isOfOtherMachine := len(needs.machinesIn(singleIPPrefix(a.Addr))) > 0 && a.Addr != n.Host.Addrs.Of(t.Family)
		if isOfOtherMachine {
			mustReleaseFirst = true
			continue
		}
		p := needs.Pools.poolOf(a.Block)
		if p == nil {
			continue
		}
		if !isRouted(*p) && !needs.Kept.Has(t) {
			continue
		}
		isLastResort := p.Deleting && len(eligible) == 0
		if isLastResort && !n.hasPodIn(p.Spec.CIDR) {
			continue
		}

		// Prefer an address in a pool that the node need not leave, and then the newest address. An edit of
		// the ranges does not make the node leave, because the pool would return the same address.
		isRetiring := p.Deleting || p.Spec.Disabled
		isLasting := !isRetiring && p.Spec.Allows(pool.UseTunnel)
		isBetter := isLasting
		if isLasting == isBestLasting {
			isBetter = cmp.Or(cmp.Compare(a.Seq, best.Seq), a.Addr.Compare(best.Addr)) > 0
		}
		if isBetter || !best.Addr.IsValid() {
			best, isBestLasting = a, isLasting
		}
	}
	if best.Active.NodeUID == n.UID {
		c.Use = best.Addr
	} else if needed {
		c.Confirm = best.Addr
	}
	needsNewAddress := needs.Wanted.Has(t) && !isBestLasting
	if needsNewAddress && !mustReleaseFirst {
		for _, p := range eligible {
			c.TakeFrom = append(c.TakeFrom, p.Name)
		}
	}
	return c
}

// isMissingAddress reports whether a wanted tunnel of the family has no address of its own.
func (needs Needs) isMissingAddress(n NodeFacts, f pool.Family) bool {
	return needs.Wanted.filter(func(t Type) bool { return t.Family == f && !needs.ChooseAddress(n, t).Use.IsValid() }) != 0
}

func (n NodeFacts) hasPodIn(cidr netip.Prefix) bool {
	return slices.ContainsFunc(n.Held, func(a Allocation) bool { return !a.IsTunnelAddress() && cidr.Contains(a.Addr) })
}

// selectForTunnel returns the pools from which n may get a tunnel address. Replies to that address must
// reach the node, so only routed pools are eligible. Manual pools come last.
func (ps Pools) selectForTunnel(n NodeFacts, f pool.Family) pool.Selection {
	r := pool.Request{Requester: pool.Requester{Use: pool.UseTunnel, Node: pool.Node{Name: n.Name, Labels: n.Labels}}, Family: f}
	for _, mode := range []pool.AssignmentMode{pool.Automatic, pool.Manual} {
		for _, p := range ps {
			if p.Family() == f && isRouted(p) && p.Spec.AssignmentMode == mode {
				r.Requested = append(r.Requested, p.Name)
			}
		}
	}
	if r.Requested == nil {
		return pool.Selection{}
	}
	return pool.Select(ps, r)
}

// withholdTunnelsAwaitingPool takes a new tunnel out of p.offered if the tunnel has no address yet and a changed
// pool waits to be activated. The pool allocates no address until then, so packets keep their old path. If
// encryption is required there is no other path, and the tunnel is offered anyway.
func (p *planner) withholdTunnelsAwaitingPool() {
	if p.needs.isEncryptionRequired() {
		return
	}
	newTunnels := p.offered &^ p.cluster.publishedEndpoint(p.node.Name).Tunnels()
	for t := range newTunnels.All {
		i := slices.IndexFunc(p.needs.Pools, func(of pool.Pool) bool {
			return of.Family() == t.Family && isRouted(of) && of.Status.ObservedGeneration != of.Generation
		})
		if i >= 0 && !p.needs.ChooseAddress(p.node, t).Use.IsValid() {
			p.offered &^= SetOf(t)
			p.waits = append(p.waits, wait{reason: NoTunnelAddress, name: p.needs.Pools[i].Name})
		}
	}
}

// planAddresses puts an address on the links for each tunnel. A tunnel without its own address
// shares that of another tunnel: rp_filter lets a link without an address receive only from nodes to
// which it also sends, and a change of mode moves one direction first.
func (p *planner) planAddresses() {
	own, shared := map[Type]netip.Addr{}, map[pool.Family]netip.Addr{}
	for t := range allTypes.All {
		own[t] = p.needs.ChooseAddress(p.node, t).Use
		shared[t.Family] = cmp.Or(shared[t.Family], own[t])
	}
	for t := range p.offered.All {
		a := cmp.Or(own[t], shared[t.Family])
		if a.IsValid() {
			p.Addresses = append(p.Addresses, Address{Link: p.links[t.Encap].Name, Prefix: singleIPPrefix(a)})
			p.Endpoint.Addresses[t.Encap] = PairOf(append(p.Endpoint.Addresses[t.Encap].All(), a)...)
		}
		if !own[t].IsValid() && p.needs.Wanted.Has(t) {
			p.Endpoint.Report(p.noAddressProblem(t, a.IsValid()))
		}
	}
}

// noAddressProblem returns the problem of a node that needs a tunnel address and has none.
func (p *planner) noAddressProblem(t Type, sharesOtherAddress bool) Problem {
	effect := "the host and its NodePorts may not reach pods of other nodes"
	if sharesOtherAddress {
		effect = "it uses the address of another tunnel"
	}
	why := "No pool with vxlanMode or ipipMode allocated one, usually because they have no free IP or block; the agent's log has the cause"
	if s := p.needs.Pools.selectForTunnel(p.node, t.Family); len(s.Pools) == 0 && len(s.Skipped) > 0 {
		why = "Pool " + s.Skipped[0].Pool + " is not eligible: " + s.Skipped[0].Reason
	}
	return Problemf(NoTunnelAddress, "the node has no %s tunnel address for %s, so %s. %s. Add a pool that has vxlanMode or ipipMode, and Tunnel in allowedUses", t.Family, t.Encap, effect, why)
}
