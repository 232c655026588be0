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
	macs := map[string]string{"a": "02:00:00:00:00:0a", "b": "02:00:00:00:00:0b", "m": "01:00:5e:00:00:01"}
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
		"an IP in no pool":      {"b", "fe80::1 169.254.0.1 10.3.0.1", "10.3.0.1", false},
		"a multicast address":   {"m", "10.1.0.2", "multicast", true},
	} {
		host := pool.MACReservation{MAC: macs[tt.mac]}
		for addr := range strings.FieldsSeq(tt.addrs) {
			host.Addrs = append(host.Addrs, netip.MustParseAddr(addr))
		}
		faults := FindReservationFaults([]pool.Reservation{
			{Name: pool.ClusterReservation, CIDRs: []netip.Prefix{netip.MustParsePrefix("10.1.0.9/32")}},
			{Name: "first", Hosts: []pool.MACReservation{{MAC: macs["a"], Addrs: []netip.Addr{netip.MustParseAddr("10.1.0.1")}}}},
			{Name: "second", Hosts: []pool.MACReservation{host}},
		}, pools)
		if len(faults) != min(len(tt.want), 1) || !strings.Contains(fmt.Sprint(faults), tt.want) || (len(faults) > 0 && faults[0].IsConflict != tt.isConflict) {
			t.Errorf("%s: got the faults %+v", name, faults)
		}
	}
}

func TestEachIPOutsideThePoolsIsNamed(t *testing.T) {
	host := pool.MACReservation{MAC: "02:00:00:00:00:0a", Addrs: []netip.Addr{netip.MustParseAddr("10.3.0.1"), netip.MustParseAddr("10.3.0.2")}}
	faults := FindReservationFaults([]pool.Reservation{{Name: "r", Hosts: []pool.MACReservation{host}}}, nil)
	if len(faults) != 2 || !strings.Contains(faults[1].What, "10.3.0.2") {
		t.Errorf("got %+v", faults)
	}
}
