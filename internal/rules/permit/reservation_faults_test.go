// SPDX-License-Identifier: Apache-2.0

package permit

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/allod/allod/ipam/pool"
)

func TestWhichHostsCannotGetTheirIPs(t *testing.T) {
	var pools []pool.Pool
	for _, cidr := range []string{"10.1.0.0/24", "10.2.0.0/24", "fd00::/64"} {
		pools = append(pools, pool.Pool{Name: cidr, Spec: pool.Spec{CIDR: netip.MustParsePrefix(cidr)}.WithDefaults()})
	}
	pools[0].Spec.Gateway.Addr = netip.MustParseAddr("10.1.0.254")
	for name, tt := range map[string]struct {
		mac, addrs string // of a host beside "a" with 10.1.0.1
		want       string // in the only fault; "" if there is none
		isConflict bool
	}{
		"another host":          {mac: "b", addrs: "10.1.0.2"},
		"a repeated row":        {mac: "a", addrs: "10.1.0.1"},
		"the other family":      {mac: "a", addrs: "fd00::1"},
		"two IPs in two pools":  {mac: "a", addrs: "10.2.0.1"},
		"one IP twice":          {"b", "10.1.0.1", "two MAC addresses", true},
		"two IPs in one pool":   {mac: "a", addrs: "10.1.0.2"},
		"the gateway":           {"b", "10.1.0.254", "gateway", true},
		"the broadcast address": {"b", "10.1.0.255", "broadcast", true},
		"the IP of a node":      {"b", "10.1.0.9", "a node", true},
		"IPs in no pool":        {"b", "10.3.0.1 10.3.0.2", "1 more", false},
	} {
		host := pool.Host{MAC: tt.mac}
		for addr := range strings.FieldsSeq(tt.addrs) {
			host.Addrs = append(host.Addrs, netip.MustParseAddr(addr))
		}
		faults := FindReservationFaults([]pool.Reservation{
			{Name: pool.ClusterReservation, CIDRs: []netip.Prefix{netip.MustParsePrefix("10.1.0.9/32")}},
			{Name: "first", Hosts: []pool.Host{{MAC: "a", Addrs: []netip.Addr{netip.MustParseAddr("10.1.0.1")}}}},
			{Name: "second", Hosts: []pool.Host{host}},
		}, pools)
		if len(faults) != min(len(tt.want), 1) || !strings.Contains(fmt.Sprint(faults), tt.want) || (len(faults) > 0 && faults[0].IsConflict != tt.isConflict) {
			t.Errorf("%s: got the faults %+v", name, faults)
		}
	}
}
