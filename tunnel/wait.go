// SPDX-License-Identifier: Apache-2.0

package tunnel

// wait is a step that the node expects of another node, or of a pool. Every new node and every
// change of mode causes waits, so only a wait that lasts is a problem, see [History].
type wait struct {
	reason Reason
	name   string // of the node; NoTunnelAddress: of the pool
	kept   Set    // ModeChanging: the tunnels that stay for the node
	port   int    // otherwise: the port on which the node does not answer; 0: it has no WireGuard
}

// awaitEncryption notes a peer to which WireGuard is wanted and does not work.
func (p *planner) awaitEncryption(to peer) {
	if !p.needs.Wanted.Uses(WireGuard) || to.proven.Uses(WireGuard) {
		return
	}
	w := wait{reason: NotEncrypted, name: to.Node}
	if p.cluster.requiresEncryption() {
		w.reason = PeerCutOff
	}
	if to.common.Uses(WireGuard) {
		w.port = p.links[WireGuard].Port
	}
	p.waits = append(p.waits, w)
}

// awaitMode notes the nodes for which old tunnels stay. While one node lacks the new tunnel, all
// others send through the old one too, and are not to blame.
func (p *planner) awaitMode() {
	if p.needs.Kept == 0 || p.needs.Wanted&^p.offered != 0 {
		return
	}
	var sending, lacking []wait
	for _, e := range p.cluster.Endpoints {
		switch w := (wait{reason: ModeChanging, name: e.Node, kept: p.needs.Kept & e.Active}); {
		case w.kept == 0 || e.Node == p.node.Name:
		case p.needs.Wanted&^e.Active != 0:
			lacking = append(lacking, w)
		default:
			sending = append(sending, w)
		}
	}
	if p.waits = append(p.waits, lacking...); lacking == nil {
		p.waits = append(p.waits, sending...)
	}
}

func (w wait) problem() Problem {
	const look = "look at that node's conditions, start or upgrade its agent, or delete its Node if the machine is gone"
	effect := "travel in clear text"
	if w.reason == PeerCutOff {
		effect = "are dropped, as wireguard is Required"
	}
	switch {
	case w.reason == NoTunnelAddress:
		return Problemf(w.reason, "pool %s has not been admitted since its last change, so it gives no address for a new tunnel; check that the collector (allod-gc) runs", w.name)
	case w.reason == ModeChanging:
		return Problemf(w.reason, "the tunnel of an earlier mode (%s) stays, because node %s still uses it; %s", w.kept, w.name, look)
	case w.port == 0:
		return Problemf(w.reason, "node %s has no WireGuard, so packets for its pods %s; %s", w.name, effect, look)
	}
	return Problemf(w.reason, "node %s has answered no WireGuard handshake, so packets for its pods %s; open UDP port %d between the nodes, and check that the node and its agent run", w.name, effect, w.port)
}
