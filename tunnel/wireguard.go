// SPDX-License-Identifier: Apache-2.0

package tunnel

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"time"
)

// handshakeKeepalive is the keepalive for a peer before the first handshake. A keepalive makes the kernel
// start the handshake, and repeat it until the peer answers.
const handshakeKeepalive = 25 * time.Second

// nodesByKey returns the node of each public key. Machines that were cloned with their key file share
// a key, and WireGuard cannot tell them apart. The oldest keeps the key, because it has the pods.
func nodesByKey(endpoints []*Endpoint) map[PublicKey]string {
	keys, created := map[PublicKey]string{}, map[PublicKey]time.Time{}
	for _, e := range endpoints {
		oldest, taken := created[e.PublicKey]
		isOldest := !taken || !e.Created.After(oldest)
		if isOldest && e.Tunnels().Uses(WireGuard) {
			keys[e.PublicKey], created[e.PublicKey] = e.Node, e.Created
		}
	}
	return keys
}

// planKey publishes the node's key, or withholds WireGuard if the key is another node's.
func (p *planner) planKey(keys map[PublicKey]string) {
	if !p.offered.Uses(WireGuard) {
		return
	}
	key := p.node.Key.Public()
	if other, ok := keys[key]; ok && other != p.node.Name {
		p.offered &^= WireGuard.Types()
		p.Endpoint.Report(Problemf(KeyShared, "node %s has the same WireGuard key, so this node gets no WireGuard. If that machine no longer exists, delete its Node. Otherwise run on this node, in the agent's state directory (/var/lib/allod): head -c 32 /dev/urandom | base64 > %s", other, KeyFileName))
		return
	}
	p.Endpoint.PublicKey = key
}

// planWireGuard plans a Peer for each node with WireGuard, also while no route leads there: the
// other node may send first.
func (p *planner) planWireGuard(peers []peer) {
	if !p.offered.Uses(WireGuard) {
		return
	}
	allowed := p.allowedPrefixesByNode(peers)
	p.encryption = encryption{port: p.links[WireGuard].Port, keepalive: p.node.Keepalive}
	for _, to := range peers {
		p.noteEncryptionWait(to)
		if !to.common.Uses(WireGuard) {
			continue
		}
		keepalive := p.node.Keepalive
		if !to.proven.Uses(WireGuard) {
			keepalive = cmp.Or(keepalive, handshakeKeepalive)
		}
		p.Peers = append(p.Peers, Peer{
			Key: to.PublicKey, Endpoint: netip.AddrPortFrom(to.Underlay.First(), uint16(p.links[WireGuard].Port)),
			Keepalive: keepalive, Allowed: allowed[to.Node],
		})
	}
	p.encryption.peers = len(p.Peers)
}

// allowedPrefixesByNode returns the addresses from which each node may send. They include the node's blocks in
// pools without a mode, and its own addresses: both can send to a pod that is reached by WireGuard.
func (p *planner) allowedPrefixesByNode(peers []peer) map[string][]netip.Prefix {
	all := blockTargets(p.cluster.Affinities, p.needs.Pools.hasPoolFor)
	maps.Copy(all, p.hosts)
	for _, to := range peers {
		for _, a := range to.NodeAddrs() {
			all.offer(singleIPPrefix(a), routeTarget{node: to.Node})
		}
	}
	return all.byNode()
}

// planClearTextBlackholes covers each routed pool with a blackhole, so that no packet for a pod takes the default
// route in clear text. That would happen to a packet for a node without WireGuard or for a block that is not known
// yet, and to all packets while the link is missing.
func (p *planner) planClearTextBlackholes() {
	var blackholes, splitPools []netip.Prefix
	for _, of := range p.needs.Pools {
		if !isRouted(of) {
			continue
		}
		parts := p.splitBlackhole(of.Spec.CIDR)
		blackholes = append(blackholes, parts...)
		if !slices.Contains(parts, of.Spec.CIDR) {
			splitPools = append(splitPools, of.Spec.CIDR)
		}
	}
	// Pods of other nodes may run in the gaps of a split pool. Covering exactly their routes also keeps every
	// blackhole from being more specific than such a route.
	inUse := blockTargets(p.cluster.Affinities, func(block netip.Prefix) bool { return slices.ContainsFunc(splitPools, block.Overlaps) })
	maps.Copy(inUse, p.hosts)
	for dst, o := range inUse {
		if o.node != p.node.Name {
			blackholes = append(blackholes, p.splitRoute(dst)...)
		}
	}
	planned := map[netip.Prefix]bool{} // for the node's own blocks
	for _, r := range p.Routes {
		if r.Link == "" {
			planned[r.Dst] = true
		}
	}
	for _, cidr := range mergePrefixes(blackholes) {
		if !planned[cidr] {
			p.Routes = append(p.Routes, blackholeRoute(cidr))
		}
	}
}
