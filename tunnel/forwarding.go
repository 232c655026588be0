// SPDX-License-Identifier: Apache-2.0

package tunnel

import (
	"net/netip"
	"slices"

	"github.com/allod/allod/ipam/pool"
)

// planForwarding plans the sysctls and the rules of one family.
func (p *planner) planForwarding(f pool.Family) {
	table := p.buildTable(f)
	hasRules := len(table.Masquerade) > 0 || table.Sources != nil || table.FiltersSenders()
	if hasRules {
		p.Tables = append(p.Tables, table)
	}
	var links []string
	for t := range p.offered.All {
		if t.Family == f {
			links = append(links, p.links[t.Encap].Name)
		}
	}
	forwarded := p.needs.Pools.mergedRanges(f, isRoutedOrHasNAT)
	if len(forwarded) == 0 {
		return
	}
	needsLooseFilter := p.needsLooseFilter(table)
	p.Sysctls = append(p.Sysctls, p.node.Host.wantedSysctls(f, links, needsLooseFilter)...)
	// A peer may learn of the mode CrossSubnet first. It sends directly only to a node that has published its network.
	if f == pool.V4 && !needsLooseFilter && len(p.node.Host.StrictRPFilter) > 0 {
		p.Endpoint.Networks = slices.DeleteFunc(p.Endpoint.Networks, func(n netip.Prefix) bool { return n.Addr().Is4() })
	}
	if slices.Contains(p.node.Host.ForwardDrops, f) {
		p.Firewalls = append(p.Firewalls, Firewall{Family: f, Accept: forwarded})
	}
}

// needsLooseFilter reports whether a strict rp_filter on the underlay could drop the traffic of pods. It does if a packet arrives
// there with a pod's address, because the way back leads through the tunnel, or if the way to a peer takes another interface.
func (p *planner) needsLooseFilter(t Table) bool {
	h := p.node.Host
	hasSecondNetwork := h.Internal != (Pair{}) || (h.Path.NIC != "" && h.Path.NIC != h.NIC)
	wasFlannel := p.node.Inherited != (MAC{}) // Its nodes have their own rules.
	return hasSecondNetwork || wasFlannel || len(t.Except) > 0 || slices.ContainsFunc(p.needs.Pools, func(from pool.Pool) bool {
		return isRouted(from) && from.Family() == t.Family && (isCrossSubnet(&from) || !hasNATOutgoing(from))
	})
}

// buildTable returns the nftables table of a family: NAT for pods, the tunnel addresses as sources for the host's
// packets, and the filter for the packets of tunnels.
func (p *planner) buildTable(f pool.Family) Table {
	t := Table{Family: f, RandomPorts: p.node.RandomPorts}
	p.planNAT(&t)
	for _, a := range p.Addresses {
		if pool.FamilyOf(a.Prefix.Addr()) == f {
			t.Sources = append(t.Sources, a)
		}
	}
	p.planSenders(&t)
	return t
}
