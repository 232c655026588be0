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
	hasRules := len(table.Masquerade) > 0 || table.Sources != nil || table.Port != 0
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
	p.Sysctls = append(p.Sysctls, p.node.Host.wantedSysctls(f, links, p.getsPodPacketsDirectly(table))...)
	if slices.Contains(p.node.Host.ForwardDrops, f) {
		p.Firewalls = append(p.Firewalls, Firewall{Family: f, Accept: forwarded})
	}
}

// getsPodPacketsDirectly reports whether a packet from a pod of another node can arrive outside the tunnel with the pod's
// address. A strict rp_filter would drop it whenever the way back leads through the tunnel.
func (p *planner) getsPodPacketsDirectly(t Table) bool {
	if p.node.Inherited != (MAC{}) { // Flannel's nodes have their own rules.
		return true
	}
	rules := t.NATRules()
	return slices.ContainsFunc(p.needs.Pools, func(from pool.Pool) bool {
		keepsSource := func(own netip.Addr) bool {
			return pool.FamilyOf(own) == t.Family && !rules.Translate(from.Spec.CIDR.Addr(), own)
		}
		return isRouted(from) && from.Family() == t.Family && (isCrossSubnet(&from) || slices.ContainsFunc(p.node.Host.allAddrs(), keepsSource))
	})
}

// buildTable returns the nftables table of a family: NAT for pods, the tunnel addresses as sources for the host's
// packets, and the VXLAN packets that are not tracked.
func (p *planner) buildTable(f pool.Family) Table {
	t := Table{Family: f, RandomPorts: p.node.RandomPorts}
	p.planNAT(&t)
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
