// SPDX-License-Identifier: Apache-2.0

package podnetwork

import (
	"net/netip"
	"testing"

	"github.com/allod/allod/ipam/pool"
)

func TestIsLANPool(t *testing.T) {
	const macvlan, namesLAN = `"type": "macvlan"`, `, "ipv4Pools": ["lan"]`
	for name, tt := range map[string]struct {
		edit         func(*pool.Spec)
		plugin, ipam string
		want         bool
	}{
		"macvlan":                 {nil, macvlan, namesLAN, true},
		"a plain bridge":          {nil, `"type": "bridge"`, namesLAN, true},
		"a range":                 {nil, macvlan, `, "ipv4Pools": ["lan/vms"]`, true},
		"its CIDR":                {nil, macvlan, `, "ipv4Pools": ["192.168.10.0/24"]`, true},
		"a typo beside the pool":  {nil, macvlan, namesLAN + `, "route": []`, true},
		"a bridge with a gateway": {nil, `"type": "bridge", "isGateway": true`, namesLAN, false},
		"ptp":                     {nil, `"type": "ptp"`, namesLAN, false},
		"no pool named":           {nil, macvlan, "", false},
		"another pool named":      {nil, macvlan, `, "ipv4Pools": ["other"]`, false},
		"another address space":   {nil, macvlan, namesLAN + `, "addressSpace": "blue"`, false},
		"its address space":       {func(s *pool.Spec) { s.AddressSpace = "blue" }, macvlan, `, "addressSpace": "blue"`, true},
		"an automatic pool":       {func(s *pool.Spec) { s.AssignmentMode = pool.Automatic }, macvlan, namesLAN, false},
		"a tunnel":                {func(s *pool.Spec) { s.VXLANMode = pool.Always }, macvlan, namesLAN, false},
		"NAT":                     {func(s *pool.Spec) { s.NATOutgoing = true }, macvlan, namesLAN, false},
	} {
		p := pool.Pool{Name: "lan", Spec: pool.Spec{CIDR: netip.MustParsePrefix("192.168.10.0/24"), AssignmentMode: pool.Manual}}
		if tt.edit != nil {
			tt.edit(&p.Spec)
		}
		n := ParseDefinition(`{"cniVersion": "1.0.0", `+tt.plugin+`, "ipam": {"type": "allod"`+tt.ipam+`}}`, "lan")
		if got := IsLANPool(p, map[string]Network{"default/lan": n}); got != tt.want || n.IPAM != Allod {
			t.Errorf("%s: got %t for %+v", name, got, n)
		}
	}
}
