// SPDX-License-Identifier: Apache-2.0

// Package probe finds out whether pod traffic reaches other nodes, and why not. [ChooseTargets] picks the
// paths, [Measure] sends the packets, [Classify] names the result, and a [Prober] repeats that in rounds.
//
// The other node's kernel answers all probes, so its agent may be down or of an older version. The operator's
// command ping uses this package too, so the code that needs Linux is in package sockets.
package probe

import (
	"cmp"
	"net/netip"
	"slices"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

const (
	// MaxPeers is the number of nodes that an agent probes.
	MaxPeers = 8
	// maxBlocks limits the blocks of one peer and family whose routes are checked.
	maxBlocks = 8
)

// Target describes the path to one peer for the pods of one IP family.
type Target struct {
	Peer string      `json:"peer"`
	Type tunnel.Type `json:"type"` // the tunnel that the peer offers; the route decides which one is used
	// Source and Address are the tunnel IPs of this node and of the peer. Either can be missing.
	Source  netip.Addr `json:"source"`
	Address netip.Addr `json:"address"`
	// Local and Remote are the underlay addresses of this node and of the peer.
	Local  tunnel.Pair `json:"local"`
	Remote tunnel.Pair `json:"remote"`
	// Blocks are blocks of the peer to which this node must have routes.
	Blocks        []netip.Prefix `json:"blocks"`
	Pools         []netip.Prefix `json:"pools,omitempty"` // the CIDRs of the routed pools of the family, for advice
	MAC           tunnel.MAC     `json:"mac"`             // of the peer's VXLAN link
	MTU           int            `json:"mtu"`             // the size of a full packet, unless the route has an MTU
	MinMTU        int            `json:"minMTU"`
	VXLANPort     int            `json:"vxlanPort"`
	WireGuardPort int            `json:"wireguardPort"`
}

// Topology has the objects from which targets are chosen. The zero Topology has no targets.
type Topology struct {
	// Version changes when an endpoint, an affinity or the number of routes has changed.
	Version    Version
	Self       tunnel.Endpoint
	Config     datastore.Config
	Pools      tunnel.Pools
	Endpoints  []tunnel.Endpoint
	Affinities []tunnel.Affinity
}

// Version lets a Prober see in constant time that its targets are still current.
type Version struct {
	Changes uint64
	Routes  [tunnel.Direct + 1]int
}

// ChooseTargets returns the paths that a node probes: those to its successors on the ring of sorted node names.
// So each node is probed by as many nodes as it probes, and a new node changes the targets of only MaxPeers others.
func ChooseTargets(t Topology) (targets []Target) {
	peers, _ := tunnel.Peers(t.Endpoints)
	peers = slices.DeleteFunc(peers, func(e *tunnel.Endpoint) bool { return e.Node == t.Self.Node })
	slices.SortFunc(peers, func(a, b *tunnel.Endpoint) int { return cmp.Compare(a.Node, b.Node) })
	next, _ := slices.BinarySearchFunc(peers, t.Self.Node, func(e *tunnel.Endpoint, name string) int { return cmp.Compare(e.Node, name) })
	for i := range min(len(peers), MaxPeers) {
		targets = append(targets, t.TargetsFor(*peers[(next+i)%len(peers)])...)
	}
	return targets
}

// TargetsFor returns a Target for each family in which Allod routes packets to peer.
func (t Topology) TargetsFor(peer tunnel.Endpoint) (targets []Target) {
	// The affinity of a block that another node has taken over stays for a while, and only that of its rival shows it.
	blocks := t.Pools.BlocksByNode(t.Affinities)[peer.Node]
	for _, family := range tunnel.Families() {
		target := t.newTarget(peer, family)
		// The endpoint of a node that joins or leaves can name an IP for which no route is due.
		if target.Address.IsValid() && t.Pools.NodeOf(target.Address, t.Affinities, []tunnel.Endpoint{peer}) != peer.Node {
			target.Address = netip.Addr{}
		}
		for _, block := range blocks {
			if pool.FamilyOf(block.Addr()) == family && len(target.Blocks) < maxBlocks {
				target.Blocks = append(target.Blocks, block)
			}
		}
		if target.Address.IsValid() || len(target.Blocks) > 0 {
			targets = append(targets, target)
		}
	}
	return targets
}

func (t Topology) newTarget(peer tunnel.Endpoint, family pool.Family) Target {
	target := Target{
		Peer: peer.Node, Local: t.Self.Chosen().Addrs, Remote: peer.Underlay, MAC: peer.MAC, MinMTU: tunnel.MinMTU,
		VXLANPort:     cmp.Or(t.Config.VXLANPort, datastore.DefaultVXLANPort),
		WireGuardPort: cmp.Or(t.Config.WireGuardPort, datastore.DefaultWireGuardPort),
	}
	target.Type, target.Address = findTunnelAddress(peer, family)
	_, target.Source = findTunnelAddress(t.Self, family)
	target.Pools = t.ListRoutedCIDRs(family)
	if slices.ContainsFunc(t.Self.TunnelAddresses(), netip.Addr.Is6) {
		target.MinMTU = tunnel.MinMTU6
	}
	target.MTU = max(min(t.Self.MTU, cmp.Or(peer.MTU, t.Self.MTU)), target.MinMTU)
	return target
}

// findTunnelAddress prefers an active tunnel, because the IP of a tunnel on standby is about to be released.
func findTunnelAddress(e tunnel.Endpoint, family pool.Family) (tunnel.Type, netip.Addr) {
	found := tunnel.Type{Encap: tunnel.VXLAN, Family: family}
	for _, tunnels := range []tunnel.Set{e.Active, e.Standby} {
		for t := range tunnels.All {
			if t.Family != family {
				continue
			}
			found = t
			if address := e.Addresses[t.Encap].Of(family); address.IsValid() {
				return t, address
			}
		}
	}
	return found, netip.Addr{}
}

// ListRoutedCIDRs returns the CIDRs of the pools of a family that have a tunnel.
func (t Topology) ListRoutedCIDRs(family pool.Family) (cidrs []netip.Prefix) {
	for _, p := range t.Pools {
		if p.Family() == family && p.Spec.HasTunnel() {
			cidrs = append(cidrs, p.Spec.CIDR)
		}
	}
	return cidrs
}
