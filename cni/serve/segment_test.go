// SPDX-License-Identifier: Apache-2.0

package serve

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// A pod on a shared segment would reach no pod behind a tunnel, so its ADD is refused.
func TestSegmentAndTunnels(t *testing.T) {
	const refused = "refused"
	static := []netip.Addr{netip.MustParseAddr("10.1.0.9")}
	for name, tt := range map[string]struct {
		network datastore.NodeNetwork
		sole    bool
		request agentapi.AddRequest
		want    string // the CIDR of the pool that serves
	}{
		"no other pool":    {network: datastore.NetworkEnabled, request: agentapi.AddRequest{Pools4: []string{"overlay"}}, want: refused},
		"a static address": {network: datastore.NetworkEnabled, request: agentapi.AddRequest{Addrs: static}, want: refused},
		"another pool":     {network: datastore.NetworkEnabled, want: "10.0.0.0/28"},
		"mask block":       {network: datastore.NetworkEnabled, request: agentapi.AddRequest{BlockMask: true}, want: "10.1.0.0/24"},
		"one host":         {network: datastore.NetworkEnabled, sole: true, want: "10.1.0.0/24"},
		"network disabled": {network: datastore.NetworkDisabled, want: "10.1.0.0/24"},
		"network not set":  {want: "10.1.0.0/24"},
	} {
		t.Run(name, func(t *testing.T) {
			s, mem, _ := service(t)
			s.IPAM = ipam.New(mem.Store(), ipam.Options{SoleHost: tt.sole})
			spec := pool.Spec{CIDR: netip.MustParsePrefix("10.1.0.0/24"), VXLANMode: pool.Always}.WithDefaults()
			if _, err := mem.Store().Pools.Create(t.Context(), "overlay", pool.Pool{Name: "overlay", Spec: spec}); err != nil {
				t.Fatal(err)
			}
			cfg := datastore.ConfigDefaults()
			cfg.NodeNetwork = tt.network
			if _, err := mem.Store().Config.Create(t.Context(), datastore.DefaultConfig, cfg); err != nil {
				t.Fatal(err)
			}
			r := tt.request
			r.Attachment, r.Num4, r.Segment = attachment("c1"), 1, true
			got, err := s.Add(t.Context(), r)
			if tt.want == refused {
				if err == nil || agentapi.AsError(err).Code != agentapi.CodeBadConfig || !strings.Contains(err.Error(), `mask "block", or a pool with spec.vxlanMode Never`) {
					t.Errorf("%v, %v; want code 7 and the settings to change", got, err)
				}
			} else if err != nil || got.Addresses[0].Pool.String() != tt.want {
				t.Errorf("%v, %v; want an address of %s", got, err, tt.want)
			}
		})
	}
}
