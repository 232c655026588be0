// SPDX-License-Identifier: Apache-2.0

package tunnel_test

import (
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/allod/allod/internal/fixtures/tunneltest"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

var anyMode = rapid.Custom(func(t *rapid.T) mode {
	return mode{
		IPIP:      rapid.Bool().Draw(t, "ipip"),
		Tunnel:    rapid.SampledFrom([]pool.TunnelMode{pool.Always, pool.CrossSubnet}).Draw(t, "tunnel"),
		WireGuard: rapid.SampledFrom([]datastore.WireGuardMode{datastore.WireGuardDisabled, datastore.WireGuardPreferred, datastore.WireGuardRequired}).Draw(t, "wireguard"),
	}
})

// The operator changes the mode, and may undo the change at any time. Agents lag and die. No packet
// may be lost, and in the end each kernel is like that of a cluster that began with the last mode
// (cases T54, T71).
func TestChangesOfModeLoseNothing(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		from, to := anyMode.Draw(t, "from"), anyMode.Draw(t, "to")
		if to.WireGuard == datastore.WireGuardRequired && !from.WireGuard.On() {
			from.WireGuard = datastore.WireGuardPreferred // Required drops packets until the peers have followed
		}
		w := newWorld(from)
		w.modes = append(w.modes, to)
		check := func() { w.wantNoLoss(t) }
		for range rapid.IntRange(20, 80).Draw(t, "steps") {
			a := w.agents[rapid.IntRange(0, 2).Draw(t, "node")]
			switch rapid.SampledFrom([]string{"pass", "catch up", "time", "see mode", "see write", "shake hands", "die", "undo"}).Draw(t, "step") {
			case "pass":
				w.pass(a)
			case "catch up":
				w.catchUp(a)
			case "time":
				w.now = w.now.Add(time.Second)
			case "see mode":
				a.mode = min(a.mode+1, len(w.modes)-1)
			case "see write":
				a.seen = min(a.seen+1, len(w.stored)-1)
			case "shake hands":
				w.shakeHands()
			case "die":
				w.write(a)
				a.history = tunnel.History{}
			case "undo":
				if from.WireGuard != datastore.WireGuardRequired {
					w.modes = append(w.modes[:2], from)
				}
			}
			check()
		}
		w.settle(check)
		for i, fresh := range newWorld(w.modes[len(w.modes)-1]).agents {
			if left := tunnel.Diff(w.agents[i].kernel, fresh.kernel); left != nil || w.endpoints()[i].Problems != nil {
				t.Fatalf("node %d: left to do: %v; problems: %v", i, left, w.endpoints()[i].Problems)
			}
		}
	})
}

func TestNodeThatHoldsUpAChange(t *testing.T) {
	vxlan, ipip, preferred := tunneltest.VXLAN, tunneltest.IPIP, tunneltest.Preferred
	for name, tt := range map[string]struct {
		from, to mode
		broken   tunnel.Set // of node 2; none: its agent is stopped
		way      tunnel.Encap
		reason   tunnel.Reason
	}{
		"a stopped agent":                       {vxlan, ipip, 0, tunnel.IPIP, tunnel.ModeChanging},
		"a kernel without IPIP (case T59)":      {vxlan, ipip, tunnel.IPIP.Types(), tunnel.IPIP, tunnel.ModeChanging},
		"a kernel without WireGuard (case T59)": {vxlan, preferred, tunnel.WireGuard.Types(), tunnel.WireGuard, tunnel.NotEncrypted},
		"a stopped agent that still encrypts":   {preferred, vxlan, 0, tunnel.VXLAN, tunnel.ModeChanging},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(tt.from)
			w.modes, w.agents[2].Broken = append(w.modes, tt.to), tt.broken
			var stopped []*agent
			if tt.broken == 0 {
				stopped = w.agents[2:]
			}
			w.catchUp(w.agents[0])
			wantSame(t, "problems at first", w.endpoints()[0].Problems, []tunnel.Problem{})

			w.settle(func() { w.wantNoLoss(t) }, stopped...)
			way, _ := w.agents[0].send(w.agents[1], 0)
			wantSame(t, "way between the other nodes", way, tt.way)
			if p := w.endpoints()[0].Problems; len(p) != 1 || p[0].Reason != tt.reason || !strings.Contains(p[0].Message, "node-2") {
				t.Errorf("problems: %v", p)
			}

			writes := len(w.stored)
			w.agents[0].history = tunnel.History{}
			w.settle(func() {}, stopped...)
			wantSame(t, "writes after a restart", len(w.stored), writes)
		})
	}
}

func TestTunnelStaysForPacketsUnderWay(t *testing.T) {
	w := newWorld(tunneltest.VXLAN)
	w.modes = append(w.modes, tunneltest.IPIP)
	for i := range 12 {
		w.catchUp(w.agents[i%3])
	}
	wantSame(t, "while no time passes", w.tunnels()[0], "vxlan, vxlan-v6, ipip ()")
	w.now = w.now.Add(time.Second)
	w.catchUp(w.agents[0])
	wantSame(t, "a second later", w.tunnels()[0], "vxlan-v6, ipip (vxlan)")
}

// Node 1 builds IPIP and removes it again, while node 0 has seen only the first step. Had node 0
// used the tunnel before it published the wish, node 1 could not have known.
func TestUndoneChangeMisleadsNoLaggingNode(t *testing.T) {
	w := newWorld(tunneltest.VXLAN)
	w.modes = append(w.modes, tunneltest.IPIP)
	slow, fast := w.agents[0], w.agents[1]
	w.catchUp(fast)
	slow.mode, slow.seen = fast.mode, fast.seen
	w.modes = append(w.modes, w.modes[0])
	w.settle(func() {}, slow)
	w.pass(slow)
	w.wantNoLoss(t)
}
