// SPDX-License-Identifier: Apache-2.0

package tunnels

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/tunnel"
)

// whyOutdated says how the endpoint e differs from what a working agent would publish, or returns "".
func (v View) whyOutdated(e tunnel.Endpoint) string {
	n, exists := v.node[e.Node]
	expected := append(slices.Clone(n.Underlay), tunnel.PairOf(n.Internal...).First())
	missing := slices.DeleteFunc(expected, func(a netip.Addr) bool {
		return !a.IsValid() || slices.Contains(e.NodeAddrs(), a)
	})
	switch {
	case !v.IsRunning:
		return "nodeNetwork is Disabled, and the node has not removed its TunnelEndpoint"
	case exists && n.UID != e.NodeUID:
		return "the TunnelEndpoint belongs to an earlier Node of this name, so packets may go to the wrong machine"
	case len(missing) > 0:
		return fmt.Sprintf("the TunnelEndpoint lacks the Node's address %s, so packets may go to the wrong machine", missing[0])
	}
	return v.whyTunnelsOutdated(e)
}

// whyTunnelsOutdated says which tunnel e lacks, or still has, compared with what the pools and the setting
// wireguard ask for. It returns "" if the tunnels are right.
func (v View) whyTunnelsOutdated(e tunnel.Endpoint) string {
	lacking := v.wanted &^ e.Active
	if slices.ContainsFunc(e.Problems, tunnel.Problem.IsFault) { // the agent's report explains it
		lacking = 0
	}
	var unwanted tunnel.Set
	// Compare by encapsulation and not by address family, because both families share one link.
	for _, encap := range tunnel.Encaps() {
		if !v.wanted.Uses(encap) {
			unwanted |= e.Tunnels() & encap.Types()
		}
	}
	hasClearText := unwanted&^tunnel.WireGuard.Types() != 0
	// An old tunnel may send until all nodes have the new one, and receive as long as any node sends through it.
	sendsTooLong := unwanted&e.Active != 0 && !v.isChangeIncomplete
	receivesTooLong := unwanted&^v.active != 0 // no node sends through it
	switch {
	case hasClearText && v.Config.WireGuard == datastore.WireGuardRequired:
		return fmt.Sprintf("wireguard is Required, and the node still has a tunnel for clear text (%s)", unwanted)
	case lacking != 0 && e.Tunnels() == 0:
		return "a pool asks for a tunnel and the TunnelEndpoint has none, so other nodes do not reach the node's pods"
	case lacking != 0:
		return fmt.Sprintf("the TunnelEndpoint lacks a tunnel that the pools or the setting wireguard ask for (%s)", lacking)
	case sendsTooLong || receivesTooLong:
		return fmt.Sprintf("the node still has the tunnel of an earlier mode (%s)", unwanted)
	}
	return ""
}
