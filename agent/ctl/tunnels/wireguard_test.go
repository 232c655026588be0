// SPDX-License-Identifier: Apache-2.0

package tunnels

import (
	"strings"
	"testing"

	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

func TestWireGuardWarnings(t *testing.T) {
	const note = "to lose no packets"
	for name, tt := range map[string]struct {
		plant func(f *TunnelFacts)
		lines []string
	}{
		"all nodes are ready":      {func(*TunnelFacts) {}, nil},
		"Preferred cuts nothing":   {func(f *TunnelFacts) { f.set(datastore.WireGuardPreferred, vxlan) }, nil},
		"blocks of a deleted Node": {func(f *TunnelFacts) { f.nodes, f.Endpoints = f.nodes[1:], f.Endpoints[1:] }, nil},
		"no nodeNetwork":           {func(f *TunnelFacts) { f.Config.NodeNetwork = datastore.NetworkDisabled }, []string{"nodeNetwork is not Enabled"}},
		"no pool with a mode":      {func(f *TunnelFacts) { f.Pools[0].Spec.VXLANMode = pool.Never }, []string{"no pool gets a tunnel; set vxlanMode or ipipMode of the pod network's pools, but never of a LAN pool"}},
		"no WireGuard, and no endpoint": {
			func(f *TunnelFacts) { f.Endpoints[0].Active, f.Endpoints = vxlan, f.Endpoints[:2] },
			[]string{"without WireGuard now: nodes a, c\n", note},
		},
		"no handshake": {
			func(f *TunnelFacts) {
				for i := range 2 {
					f.Endpoints[i].Report(tunnel.Problemf(tunnel.NotEncrypted, "node c\nis silent"))
				}
			},
			[]string{"cuts off nodes a, b from a peer (NotEncrypted): node c?is silent", "until you have fixed the cause"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			f, both := soundTunnels(3), vxlan|wireguard
			f.set(datastore.WireGuardRequired, both, both, both)
			tt.plant(&f)
			var out strings.Builder
			f.WarnOfWireGuard(&out, problem.Agent)
			if strings.Count(out.String(), "\n") != len(tt.lines) {
				t.Errorf("want %d lines:\n%s", len(tt.lines), &out)
			}
			for _, want := range tt.lines {
				if !strings.Contains(out.String(), want) {
					t.Errorf("want %q in\n%s", want, &out)
				}
			}
		})
	}
}
