// SPDX-License-Identifier: Apache-2.0

package tunnel

import (
	"net/netip"
	"slices"

	"github.com/allod/allod/ipam/pool"
)

// planForwarding plans the sysctls and the rules of one family.
func (p *planner) planForwarding(f pool.Family) {
	if t := p.table(f); len(t.Masquerade) > 0 || t.Sources != nil || t.Port != 0 {
		p.Tables = append(p.Tables, t)
	}
	var links []string
	for t := range p.offered.All {
		if t.Family == f {
			links = append(links, p.links[t.Encap].Name)
		}
	}
	forwarded := p.needs.Pools.ranges(f, asksForNetwork)
	if len(forwarded) == 0 {
		return
	}
	p.Sysctls = append(p.Sysctls, p.node.Host.sysctls(f, links)...)
	if slices.Contains(p.node.Host.ForwardDrops, f) {
		p.Firewalls = append(p.Firewalls, Firewall{Family: f, Accept: forwarded})
	}
}

func (p *planner) table(f pool.Family) Table {
	t := Table{Family: f, Masquerade: p.needs.Pools.ranges(f, asksForNAT), RandomPorts: p.node.RandomPorts}
	if len(t.Masquerade) > 0 {
		p.planExemptions(&t)
	}
	for _, a := range p.Addresses {
		if pool.FamilyOf(a.Prefix.Addr()) == f {
			t.Sources = append(t.Sources, a)
		}
	}
	if vxlan := p.links[VXLAN]; pool.FamilyOf(vxlan.Local) == f {
		t.VNI, t.Port = vxlan.VNI, vxlan.Port
	}
	return t
}

// planExemptions decides which packets of the pools with NAT keep their source. A pool without a mode that
// contains a node is taken for the nodes' network. Its other machines have no route to pods, so it counts as
// outside.
func (p *planner) planExemptions(t *Table) {
	isOutside := func(of pool.Pool) bool { return !isRouted(of) && len(p.needs.machinesIn(of.Spec.CIDR)) > 0 }
	t.Exempt = append(p.needs.Pools.ranges(t.Family, func(of pool.Pool) bool { return !isOutside(of) }), multicast(t.Family))
	t.ExemptWithin = p.needs.Pools.ranges(t.Family, func(of pool.Pool) bool { return isOutside(of) && asksForNAT(of) })
	var machines []netip.Addr
	for _, routed := range p.needs.Pools.ranges(t.Family, isRouted) {
		machines = append(machines, p.needs.machinesIn(routed)...)
	}
	if own := p.node.Host.Addrs.Of(t.Family); slices.ContainsFunc(t.Masquerade, func(nat netip.Prefix) bool { return nat.Contains(own) }) {
		machines = append(machines, own)
	}
	t.Machines = merged(singles(machines))
}

func multicast(f pool.Family) netip.Prefix {
	if f == pool.V4 {
		return netip.MustParsePrefix("224.0.0.0/4")
	}
	return netip.MustParsePrefix("ff00::/8")
}
