// SPDX-License-Identifier: Apache-2.0

package tunnels

import (
	"fmt"
	"io"
	"slices"

	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/tunnel"
)

// whyWireGuardIsIdle returns why WireGuard is on and encrypts nothing, or an empty text.
func (v View) whyWireGuardIsIdle() problem.Text {
	idle := fmt.Sprintf("wireguard is %s, but has no effect, so nothing is encrypted: ", v.Config.WireGuard)
	switch {
	case !v.Config.WireGuard.On():
		return problem.Text{}
	case !v.IsRunning:
		return problem.Textf(`%snodeNetwork is not Enabled; run "%s", or set --wireguard Disabled`, idle, problem.OwnCommand("configure --node-network Enabled"))
	case v.wanted == 0:
		return problem.Plain(idle + "no pool gets a tunnel; set vxlanMode or ipipMode of the pod network's pools, but never of a LAN pool")
	}
	return problem.Text{}
}

// WarnOfWireGuard prints the pools and nodes for which the setting in f.Config will not work.
func (f TunnelFacts) WarnOfWireGuard(w io.Writer, program problem.Program) {
	v := f.View()
	if why := v.whyWireGuardIsIdle(); !why.IsZero() {
		fmt.Fprintln(w, "warning:", why.For(program))
		return
	}
	_, problems := f.Needs(tunnel.NodeFacts{})
	for _, p := range problems {
		if p.Reason == tunnel.PoolNotEncrypted {
			fmt.Fprintln(w, "warning:", p.Message)
		}
	}
	if f.Config.WireGuard == datastore.WireGuardRequired {
		v.warnOfCutOff(w, program)
	}
}

// warnOfCutOff prints the nodes that the mode Required would cut off: those without a WireGuard tunnel, and those
// that report a peer without encryption.
func (v View) warnOfCutOff(w io.Writer, program problem.Program) {
	l := v.List()
	var withoutWireGuard Problem
	for _, r := range l.Tunnels {
		lacksWireGuard := v.wanted&^v.endpoint[r.Node].Tunnels() != 0
		if lacksWireGuard && r.State != string(NodeMissing) {
			withoutWireGuard.Nodes = append(withoutWireGuard.Nodes, r.Node)
		}
	}
	if withoutWireGuard.Nodes != nil {
		fmt.Fprintf(w, "warning: Required cuts off each node until it has WireGuard; without WireGuard now: %s\n", plaintext.Line(withoutWireGuard.describeNodes()))
	}
	reports := slices.DeleteFunc(l.Problems, func(p Problem) bool { return p.Code != tunnel.NotEncrypted && p.Code != tunnel.PeerCutOff })
	for _, p := range reports {
		fmt.Fprintf(w, "warning: Required cuts off %s from a peer (%s): %s\n", plaintext.Line(p.describeNodes()), p.Code, plaintext.Line(p.Message.For(program)))
	}
	if withoutWireGuard.Nodes != nil && len(reports) == 0 {
		fmt.Fprintf(w, `note: to lose no packets, set Preferred, wait half a minute, `+
			"and set Required when %q lists no problem and no NotEncrypted\n", problem.OwnCommand("show tunnels").For(program))
	} else if len(reports) > 0 {
		fmt.Fprintln(w, "note: with Preferred these nodes reach each other until you have fixed the cause")
	}
}
