// SPDX-License-Identifier: Apache-2.0

package tunnel

import (
	"net/netip"
	"slices"

	"github.com/allod/allod/ipam/pool"
)

// planSenders fills in the fields of t that say who may send to the VXLAN and IPIP links, which have no authentication.
// It does nothing for the family in which no such link receives.
func (p *planner) planSenders(t *Table) {
	// A link receives even if it is not offered yet. The packets of a broken link may belong to another program.
	for _, l := range p.Links {
		if !l.Local.IsValid() || pool.FamilyOf(l.Local) != t.Family || p.node.Broken.Uses(l.Encap()) {
			continue
		}
		if l.Encap() == IPIP {
			t.HasIPIP = true
		} else {
			t.VNI, t.Port = l.VNI, l.Port
		}
	}
	if !t.FiltersSenders() {
		return
	}
	if pool.FamilyOf(p.node.lostSubnet.Addr()) == t.Family {
		t.Subnet = p.node.lostSubnet
	}
	for _, s := range p.node.Host.Segments {
		if pool.FamilyOf(s.Network.Addr()) == t.Family {
			t.Subnet = s.Network
		}
	}
	// Every endpoint counts, whatever its tunnels, so that a change of the mode never waits for this list. A node
	// behind the same NAT router can arrive with its private address.
	for i := range p.cluster.Endpoints {
		e := &p.cluster.Endpoints[i]
		for _, a := range []netip.Addr{e.Underlay.Of(t.Family), e.Private.Of(t.Family)} {
			if a.IsValid() && !t.Subnet.Contains(a) && e.Node != p.node.Name {
				t.Senders = append(t.Senders, a)
			}
		}
	}
	slices.SortFunc(t.Senders, netip.Addr.Compare)
	t.Senders = slices.Compact(t.Senders)
}

// findLostSubnet returns the subnet that the kernel's table allows, if no interface has the underlay address. The table then
// stays as it is, so that it accepts the same senders as soon as the interface is back (case T1).
func (r *Reconciler) findLostSubnet(h HostFacts) netip.Prefix {
	for _, t := range r.have.Tables {
		if h.NIC == "" && t.Subnet.Contains(h.Addrs.First()) {
			return t.Subnet
		}
	}
	return netip.Prefix{}
}

// FiltersSenders reports whether t drops the tunnel packets of machines outside Subnet and Senders.
func (t Table) FiltersSenders() bool { return t.Port != 0 || t.HasIPIP }

// hasSameRules reports whether two tables differ at most in their Senders.
func (t Table) hasSameRules(other Table) bool {
	t.Senders, other.Senders = nil, nil
	return isDeepEqual(t, other)
}

// SenderChanges returns the addresses that c adds to and removes from [Table.Senders]. ok is false if c does
// anything else. A [Kernel] must leave all other senders as they are, because the tables of a [Tracker] have only some.
func (c Change) SenderChanges() (added, removed []netip.Addr, ok bool) {
	old, existed := c.Old.(Table)
	t, stays := c.New.(Table)
	if !existed || !stays || !old.hasSameRules(t) {
		return nil, nil, false
	}
	return subtractAddrs(t.Senders, old.Senders), subtractAddrs(old.Senders, t.Senders), true
}

// subtractAddrs returns the addresses of all that the sorted list lacks.
func subtractAddrs(all, sorted []netip.Addr) []netip.Addr {
	return slices.DeleteFunc(slices.Clone(all), func(a netip.Addr) bool {
		_, found := slices.BinarySearchFunc(sorted, a, netip.Addr.Compare)
		return found
	})
}
