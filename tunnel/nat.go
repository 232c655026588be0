// SPDX-License-Identifier: Apache-2.0

package tunnel

import (
	"net/netip"
	"slices"

	"github.com/allod/allod/ipam/pool"
)

// planNAT fills in the fields of t that say which packets get the node's address. Packets between pools keep their
// source. The exceptions are a LAN pool, and a pool that has no tunnel mode and contains a node. The other machines in
// their subnets have no route to pods, so these pools count as outside.
func (p *planner) planNAT(t *Table) {
	scope := p.needs // a copy that also gets the inactive pools
	if more := p.cluster.inactivePodPools(p.live); len(more) > 0 {
		scope.Pools = slices.Concat(scope.Pools, more)
		scope.Machines = p.cluster.machinesIn(scope.Pools, p.node)
	}
	t.Masquerade = scope.Pools.mergedRanges(t.Family, hasNATOutgoing)
	if len(t.Masquerade) == 0 {
		return
	}
	lans := pool.FindLANs(p.cluster.Pools)
	isOutside := func(of pool.Pool) bool {
		return lans.Has(of) || (!isRouted(of) && len(scope.machinesIn(of.Spec.CIDR)) > 0)
	}
	inside := scope.Pools.mergedRanges(t.Family, func(of pool.Pool) bool { return !isOutside(of) })
	t.Exempt = append(scope.Pools.withoutServiceRanges(inside), multicastRange(t.Family))
	t.ExemptWithin = scope.Pools.mergedRanges(t.Family, func(of pool.Pool) bool { return isOutside(of) && hasNATOutgoing(of) })

	except, _ := p.cluster.Config.NATExcept.Prefixes() // the agent makes no plan from a faulty list
	t.Except = mergePrefixes(slices.DeleteFunc(except, func(cidr netip.Prefix) bool { return pool.FamilyOf(cidr.Addr()) != t.Family }))

	var machines []netip.Addr
	for _, routed := range scope.Pools.mergedRanges(t.Family, isRouted) {
		machines = append(machines, scope.machinesIn(routed)...)
	}
	for _, own := range p.node.Host.allAddrs() {
		if slices.ContainsFunc(t.Masquerade, func(nat netip.Prefix) bool { return nat.Contains(own) }) {
			machines = append(machines, own)
		}
	}
	t.Machines = mergePrefixes(singleIPPrefixes(machines))
}

// inactivePodPools returns the pools of pods that have never given an address, such as a pool that was created
// disabled. They count for NAT, so that two pools with one spec have one effect. A pool that has lost its
// range to another pool is left out, because a stray object must not change the NAT of others.
func (c ClusterFacts) inactivePodPools(live []pool.Pool) (inactive Pools) {
	if len(live) == len(c.Pools) {
		return nil
	}
	for _, p := range c.Pools {
		isOrOverlapsLive := slices.ContainsFunc(live, func(l pool.Pool) bool { return l.Spec.CIDR.Overlaps(p.Spec.CIDR) })
		if !isOrOverlapsLive && p.Status.Reason != pool.ReasonCIDROverlap && !isOnlyForServices(p) {
			inactive = append(inactive, p)
		}
	}
	return inactive
}

func multicastRange(f pool.Family) netip.Prefix {
	if f == pool.V4 {
		return netip.MustParsePrefix("224.0.0.0/4")
	}
	return netip.MustParsePrefix("ff00::/8")
}

// NATRule says whether the matching packets get the node's address. A zero prefix matches every address.
type NATRule struct {
	Source, Destination netip.Prefix
	Translates          bool
}

// NATRules is a list of rules, of which the first that matches decides.
type NATRules []NATRule

// NATRules returns the rules for the packets of pods. The masquerade, the filter behind it and the cleanup of
// connection tracking all follow this list, so they cannot disagree.
//
// In order: packets from Machines keep their source; packets from Masquerade to Machines are translated, unless
// Except has the machine; packets for exempt destinations keep their source; all other packets from Masquerade are
// translated.
func (t Table) NATRules() (rules NATRules) {
	for _, machine := range t.Machines {
		rules = append(rules, NATRule{Source: machine})
	}
	for _, machine := range t.Machines {
		for _, destination := range subtractPrefixes(machine, t.Except) {
			for _, source := range t.Masquerade {
				rules = append(rules, NATRule{Source: source, Destination: destination, Translates: true})
			}
		}
	}
	for _, p := range t.ExemptWithin {
		rules = append(rules, NATRule{Source: p, Destination: p})
	}
	for _, p := range slices.Concat(t.Exempt, t.Except) {
		rules = append(rules, NATRule{Destination: p})
	}
	for _, p := range t.Masquerade {
		rules = append(rules, NATRule{Source: p, Translates: true})
	}
	return rules
}

// Translate reports whether a packet gets the node's address.
func (rules NATRules) Translate(source, destination netip.Addr) bool {
	matches := func(p netip.Prefix, a netip.Addr) bool { return !p.IsValid() || p.Contains(a) }
	for _, r := range rules {
		if matches(r.Source, source) && matches(r.Destination, destination) {
			return r.Translates
		}
	}
	return false
}
