// SPDX-License-Identifier: Apache-2.0

package vmipam

import (
	"net/netip"
	"testing"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

func TestIsPersistent(t *testing.T) {
	own, other := []netip.Addr{netip.MustParseAddr("10.0.0.1")}, []netip.Addr{netip.MustParseAddr("10.0.0.2")}
	for name, tt := range map[string]struct {
		isEnabled       bool
		owner           block.Owner
		named, reserved []netip.Addr
		want            bool
	}{
		"enabled":             {isEnabled: true, want: true},
		"disabled":            {},
		"an IPAMClaim":        {owner: block.Owner{Keeper: "IPAMClaim.k8s.cni.cncf.io/db"}, want: true},
		"a static IP":         {named: own, want: true},
		"a MAC reservation":   {reserved: own, want: true},
		"only for another IP": {named: other, reserved: other},
	} {
		reservations := []pool.Reservation{{Hosts: []pool.MACReservation{{MAC: "02:00:00:00:00:01", Addrs: tt.reserved}}}}
		if got := IsPersistent(own[0], tt.owner, tt.named, datastore.Config{KubeVirtVMAddressPersistence: tt.isEnabled}, reservations); got != tt.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
