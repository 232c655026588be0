// SPDX-License-Identifier: Apache-2.0

package collector

import (
	"context"
	"log/slog"
	"net/netip"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/allod/allod/gc/kubefacts"
	"github.com/allod/allod/ipam/pool"
)

// Nodes without an address count as known. The ranges of the Services are in the list, too.
func TestOccupants(t *testing.T) {
	services := []pool.Occupied{{CIDR: netip.MustParsePrefix("10.96.0.0/12"), By: "the Services"}}
	for _, tt := range []struct {
		name     string
		nodes    []kubefacts.Node
		services []pool.Occupied
		want     []pool.Occupied
	}{
		{"before the nodes are known", nil, services, nil},
		{"nodes without addresses", []kubefacts.Node{{Name: "virtual"}}, services, services},
		{"the same, and no Services are told", []kubefacts.Node{{Name: "virtual"}}, nil, []pool.Occupied{}},
		{
			"both",
			[]kubefacts.Node{{Name: "a", Addrs: []netip.Addr{netip.MustParseAddr("10.0.0.5")}, Internal: []netip.Addr{netip.MustParseAddr("10.0.0.5")}}},
			services,
			append(services[:1:1], pool.Occupied{CIDR: netip.MustParsePrefix("10.0.0.5/32"), By: "node a"}),
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			o := &occupants{
				nodes:    func() []kubefacts.Node { return tt.nodes },
				services: func(context.Context) ([]pool.Occupied, error) { return tt.services, nil },
				log:      slog.New(slog.DiscardHandler),
			}
			if d := cmp.Diff(tt.want, o.all(t.Context(), time.Now()), cmpopts.EquateComparable(netip.Prefix{})); d != "" {
				t.Errorf("-want +got:\n%s", d)
			}
		})
	}
}
