// SPDX-License-Identifier: Apache-2.0

package tunnel

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/ipam/pool"
)

// Peers returns the endpoints that nodes send packets to. refused has the problem of each other endpoint
// with a tunnel, by node. compareByPrecedence decides between two endpoints with one address.
func Peers(endpoints []Endpoint) (peers []*Endpoint, refused map[string]Problem) {
	for i, e := range endpoints {
		if e.Tunnels() != 0 || e.Networks != nil {
			peers = append(peers, &endpoints[i])
		}
	}
	slices.SortFunc(peers, compareByPrecedence)
	refused = map[string]Problem{}
	nodeByAddr, nodeByMAC := make(map[netip.Addr]string, len(peers)), make(map[MAC]string, len(peers))
	nodeByInternalIP := map[netip.Addr]string{} // of the nodes whose tunnels end at another address
	const cutOff = "other nodes send nothing to the node: "
	duplicateProblem := func(addr fmt.Stringer, node string) Problem {
		return Problemf(EndpointRefused, cutOff+"the endpoint of node %s has its address %s too; delete the Node object of the machine that no longer exists, or give each machine an address of its own, with --node-ip or ALLOD_UNDERLAY"+
			`; if it is one machine under a new name, run "kubectl allod migrate rename-node" first`, node, addr)
	}
	peers = slices.DeleteFunc(peers, func(e *Endpoint) bool {
		underlay, gateway := e.Underlay.First(), e.vxlanGateway(pool.V4)
		rival := cmp.Or(nodeByAddr[underlay], nodeByInternalIP[underlay])
		switch {
		case !underlay.IsValid():
			refused[e.Node] = Problemf(EndpointRefused, cutOff+"its endpoint has no usable underlay address; check the addresses of the Node")
		case e.isBehindNAT() && rival != "":
			refused[e.Node] = Problemf(EndpointRefused, cutOff+"the endpoint of node %s has its public address %s too; correct the annotation %s, or delete the Node object of the machine that no longer exists", rival, underlay, PublicAnnotation)
		case nodeByAddr[underlay] != "":
			refused[e.Node] = duplicateProblem(underlay, nodeByAddr[underlay])
		case gateway.IsValid() && nodeByAddr[gateway] != "":
			refused[e.Node] = duplicateProblem(gateway, nodeByAddr[gateway])
		case e.MAC != MAC{} && nodeByMAC[e.MAC] != "":
			refused[e.Node] = duplicateProblem(e.MAC, nodeByMAC[e.MAC])
		default:
			nodeByAddr[underlay], nodeByAddr[gateway], nodeByMAC[e.MAC] = e.Node, e.Node, e.Node
			if e.Internal != (Pair{}) {
				nodeByInternalIP[e.Internal.V4], nodeByInternalIP[e.Internal.V6] = e.Node, e.Node
			}
			return false
		}
		return true
	})
	return peers, refused
}

// compareByPrecedence puts the endpoint first that more likely has its address today (case T68). Of two equally
// credible nodes the one wins whose interface got the address later. But an annotation proves nothing and may be a
// copy, so of two nodes behind NAT the earlier one wins.
func compareByPrecedence(a, b *Endpoint) int {
	laterFirst := cmp.Or(cmp.Compare(b.Claim, a.Claim), b.Created.Compare(a.Created))
	if a.isBehindNAT() {
		laterFirst = -laterFirst // counts only if the levels are equal, and then b is behind NAT too
	}
	return cmp.Or(a.doubtLevel()-b.doubtLevel(), laterFirst, cmp.Compare(a.Node, b.Node))
}

// doubtLevel grows with the signs that the node does not answer at its underlay address. A node that says that it
// lacks the address displaces nobody. A node that is not Ready may only have lost its kubelet, so an annotation
// does not displace it.
func (e *Endpoint) doubtLevel() (level int) {
	if slices.ContainsFunc(e.Problems, func(p Problem) bool { return p.Reason == NoUnderlay }) {
		level += 4
	}
	if e.isBehindNAT() {
		level += 2
	}
	if e.NotReady {
		level++
	}
	return level
}

// isBehindNAT reports whether only [PublicAnnotation] says that the tunnel's address leads to the node.
func (e *Endpoint) isBehindNAT() bool {
	return e.Private.Of(pool.FamilyOf(e.Underlay.First())).IsValid()
}

// precedenceOf returns the value of [Endpoint.Claim] for n. A node that has published its underlay address keeps
// its value. Otherwise it gets a higher value than all endpoints that have this address.
func (c ClusterFacts) precedenceOf(n NodeFacts) (precedence uint32) {
	local := n.Host.destinationAddrs().First()
	if published := c.publishedEndpoint(n.Name); published.Underlay.First() == local {
		return published.Claim
	}
	for i := range c.Endpoints {
		if e := &c.Endpoints[i]; e.Underlay.First() == local {
			precedence = max(precedence, e.Claim, e.Claim+1) // the sum can overflow
		}
	}
	return precedence
}

// underlayFamilyProblems returns a problem if the tunnels of most nodes run over the other address family than
// that of e. The two groups do not reach each other. Only the smaller group reports, so that one wrong node does
// not make all nodes unready.
func (e *Endpoint) underlayFamilyProblems(peers []*Endpoint) []Problem {
	own := pool.FamilyOf(e.Underlay.First())
	nodes := map[pool.Family]int{own: 1}
	for _, peer := range peers {
		if peer.Node != e.Node && peer.Tunnels() != 0 {
			nodes[pool.FamilyOf(peer.Underlay.First())]++
		}
	}
	most := pool.V4
	if nodes[pool.V6] > nodes[pool.V4] {
		most = pool.V6
	}
	if own == most {
		return nil
	}
	return []Problem{UnderlayFamilyProblem(own, most)}
}

// UnderlayFamilyProblem describes a node whose tunnel runs over own, while those of other nodes run over others.
func UnderlayFamilyProblem(own, others pool.Family) Problem {
	return Problemf(UnderlayFamily, "the node's tunnel runs over %s, so it does not reach the nodes with tunnels over %s; give all nodes an IPv4 underlay address, or none", own, others)
}

// peer is another node, as the planning node sees it.
type peer struct {
	*Endpoint
	common Set // the tunnels that both nodes have
	proven Set // common, but without WireGuard until the nodes have shaken hands
	// announced are the proven tunnels that the planning node has published as active. No node
	// removes such a tunnel after it has seen that endpoint.
	announced Set
}

// findReachablePeers returns the nodes to whose underlay address this node can send, each with the tunnels that
// both nodes can use. keys is the result of nodesByKey.
func (p *planner) findReachablePeers(endpoints []*Endpoint, keys map[PublicKey]string) []peer {
	local, own := p.node.Host.Addrs.First(), p.Endpoint.Underlay.First()
	published := p.cluster.publishedEndpoint(p.node.Name)
	peers := make([]peer, 0, len(endpoints))
	for _, e := range endpoints {
		remote := e.Underlay.First()
		isSelf := e.Node == p.node.Name || remote == local || remote == own // case T15
		if isSelf || remote.Is4() != local.Is4() {
			continue
		}
		to := peer{Endpoint: e, common: p.offered & e.Tunnels() &^ p.Endpoint.unusableVXLANTypes(e)}
		if keys[e.PublicKey] != e.Node {
			to.common &^= WireGuard.Types()
		}
		to.proven = to.common
		if !p.node.Host.WireGuard.Handshaken[e.PublicKey] {
			to.proven &^= WireGuard.Types()
		}
		to.announced = to.proven & published.Active
		peers = append(peers, to)
	}
	return peers
}
