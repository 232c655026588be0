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

// AddressType returns the allocation type of the tunnel address of a family.
func AddressType(f pool.Family) block.Type {
	if f == pool.V4 {
		return block.VXLANTunnel
	}
	return block.VXLANV6Tunnel
}

// AddressOwner returns the owner of the tunnel addresses of n. The interface tells them from
// addresses that another program has assigned with the library.
func (n Node) AddressOwner() block.Owner {
	return block.Owner{Node: n.Name, NodeUID: n.UID, IfName: VXLANLink}
}

// IsTunnelAddress reports whether an agent has assigned a for its link.
func (a Allocation) IsTunnelAddress() bool {
	return a.Type == AddressType(pool.FamilyOf(a.Addr)) && a.Active.IfName == VXLANLink
}

// AddressChoice says what a node does about its tunnel address of one family. The node releases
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

// ChooseAddress decides on the tunnel address of a family. A node leaves a pool that is being
// retired, and uses the old address until it has a new one. If no other pool may serve, it stays in a
// deleted pool only as long as its pods do, because the deletion waits for the last address.
func (ps Pools) ChooseAddress(n Node, f pool.Family) (c AddressChoice) {
	serving := ps.selectForTunnel(n, f).Pools
	var best Allocation
	lasting := false
	for _, a := range n.Held {
		if !a.IsTunnelAddress() || pool.FamilyOf(a.Addr) != f {
			continue
		}
		p, ok := ps.tunnelled(a.Block)
		if !ok || p.Deleting && len(serving) == 0 && !n.hasPodIn(p.Spec.CIDR) {
			continue
		}
		lasts := !p.Deleting && !p.Spec.Disabled && slices.Contains(p.Spec.AllowedUses, pool.UseTunnel)
		if !best.Addr.IsValid() || lasts && !lasting || lasts == lasting && cmp.Or(cmp.Compare(a.Seq, best.Seq), a.Addr.Compare(best.Addr)) > 0 {
			best, lasting = a, lasts
		}
	}
	if best.Active.NodeUID == n.UID {
		c.Use = best.Addr
	} else {
		c.Confirm = best.Addr
	}
	if !lasting {
		for _, p := range serving {
			c.TakeFrom = append(c.TakeFrom, p.Name)
		}
	}
	return c
}

func (n Node) hasPodIn(cidr netip.Prefix) bool {
	return slices.ContainsFunc(n.Held, func(a Allocation) bool { return !a.IsTunnelAddress() && cidr.Contains(a.Addr) })
}

// selectForTunnel returns the pools that may give n a tunnel address. Answers to the address must
// take the tunnel, so only tunnelled pools serve. Manual pools come last.
func (ps Pools) selectForTunnel(n Node, f pool.Family) pool.Selection {
	r := pool.Request{Family: f, Use: pool.UseTunnel, Node: pool.Node{Name: n.Name, Labels: n.Labels}}
	for _, mode := range []pool.AssignmentMode{pool.Automatic, pool.Manual} {
		for _, p := range ps {
			if p.Family() == f && asksForVXLAN(p) && p.Spec.AssignmentMode == mode {
				r.Requested = append(r.Requested, p.Name)
			}
		}
	}
	if r.Requested == nil {
		return pool.Selection{}
	}
	return pool.Select(ps, r)
}

// noAddress returns the problem of a node that needs a tunnel address and has none.
func (ps Pools) noAddress(n Node, f pool.Family) Problem {
	why := "The pools with vxlanMode gave none: the agent's log says why; most often they have no address or no block left"
	if s := ps.selectForTunnel(n, f); len(s.Pools) == 0 && len(s.Skipped) > 0 {
		why = "Pool " + s.Skipped[0].Pool + " gives none: " + s.Skipped[0].Reason
	}
	return Problemf(NoTunnelAddress, "the node has no %s tunnel address, so the host and its NodePorts may not reach pods of other nodes. %s. Add a pool with vxlanMode and the use Tunnel", f, why)
}
