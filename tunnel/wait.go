// SPDX-License-Identifier: Apache-2.0

package tunnel

import (
	"fmt"
	"time"
)

// wait is a step that the node expects of another node, or of a pool. Every new node and every
// change of mode causes waits, so only a wait that lasts is a problem, see [History].
type wait struct {
	reason Reason
	name   string // of the node; NoTunnelAddress: of the pool
	kept   Set    // ModeChanging: the tunnels that stay for the node
	hasKey bool   // NotEncrypted: the node offers WireGuard, and only the handshake is missing
}

// encryption has the facts by which the waits for WireGuard are judged.
type encryption struct {
	port      int
	keepalive time.Duration
	peers     int // on the link
	sessions  []session
}

// session is a node that has shaken hands.
type session struct {
	node string
	Traffic
}

// maxUnansweredBytes returns how many bytes can be sent to a healthy peer without an answer. A peer
// answers data within ten seconds, but never answers a keepalive. So keepalives add up until the
// next handshake, which comes within the lifetime of a session.
func (e encryption) maxUnansweredBytes() int64 {
	const handshake, keepalive, sessionLife = 148, 32, 3 * time.Minute
	if e.keepalive == 0 {
		return 2 * handshake
	}
	return 2*handshake + keepalive*int64(sessionLife/e.keepalive)
}

// noteEncryptionWait notes a session if WireGuard works to a peer, and otherwise a wait. It does nothing unless
// WireGuard is wanted.
func (p *planner) noteEncryptionWait(to peer) {
	switch {
	case !p.needs.Wanted.Uses(WireGuard):
	case to.proven.Uses(WireGuard):
		p.encryption.sessions = append(p.encryption.sessions, session{to.Node, p.node.Host.WireGuard.Traffic[to.PublicKey]})
	default:
		p.waits = append(p.waits, wait{reason: NotEncrypted, name: to.Node, hasKey: to.common.Uses(WireGuard)})
	}
}

// noteModeChangeWaits notes a wait for each node that holds up a change of mode by using an old tunnel. If some of
// these nodes lack the new tunnel, only they are noted, because they force all others to use the old one too.
func (p *planner) noteModeChangeWaits() {
	lacksWantedTunnel := p.needs.Wanted&^p.offered != 0 // then this node holds up the change itself
	if p.needs.Kept == 0 || lacksWantedTunnel {
		return
	}
	var sending, lacking []wait
	for _, e := range p.cluster.Endpoints {
		w := wait{reason: ModeChanging, name: e.Node, kept: p.needs.Kept & e.Active}
		switch {
		case w.kept == 0 || e.Node == p.node.Name:
		case p.needs.Wanted&^e.Active != 0:
			lacking = append(lacking, w)
		default:
			sending = append(sending, w)
		}
	}
	if len(lacking) > 0 {
		p.waits = append(p.waits, lacking...)
	} else {
		p.waits = append(p.waits, sending...)
	}
}

// describeWait describes w, which stands for count waits with its reason.
func (d *Desired) describeWait(w wait, count int) Problem {
	const nodeAdvice = "look at that node's conditions, start or upgrade its agent, or delete its Node if the machine is gone"
	portAdvice := fmt.Sprintf("open UDP port %d between the nodes, and check that the node and its agent run", d.encryption.port)
	if count > 1 && count == d.encryption.peers {
		portAdvice = fmt.Sprintf("no other node answers either, so check the clock of the reporting node, and open its UDP port %d", d.encryption.port)
	}
	reason, effect := NotEncrypted, "are not encrypted"
	if d.needs.isEncryptionRequired() {
		reason, effect = PeerCutOff, "are dropped, as wireguard is Required"
	}
	switch {
	case w.reason == NoTunnelAddress:
		return Problemf(w.reason, "pool %s is not active since its last change, so it allocates no IP for a new tunnel; check that the collector (allod-gc) runs", w.name)
	case w.reason == ModeChanging:
		return Problemf(w.reason, "the tunnel of an earlier mode (%s) stays, because node %s still uses it; %s", w.kept, w.name, nodeAdvice)
	case w.reason == PeerSilent:
		return Problemf(w.reason, "node %s no longer answers through WireGuard, so packets for its pods are lost; %s", w.name, portAdvice)
	case !w.hasKey:
		return Problemf(reason, "node %s has no WireGuard, so packets for its pods %s; %s", w.name, effect, nodeAdvice)
	case reason == NotEncrypted:
		effect += ", and its own are lost if it still has an earlier handshake"
	}
	return Problemf(reason, "node %s has answered no WireGuard handshake, so packets for its pods %s; %s", w.name, effect, portAdvice)
}
