// SPDX-License-Identifier: Apache-2.0

package show

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/allod/allod/agent/ctl/owners"
	"github.com/allod/allod/agent/ctl/store/clustertest"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/internal/fixtures/snapshottest"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/pool"
)

// Of the four reserved addresses, 10.64.0.65 is allocated, and 10.64.0.68 cools down (INV-13).
func TestCountsOfAReservation(t *testing.T) {
	s := snapshottest.Sound(t)
	s.Reservations = []pool.Reservation{{Name: "routers", CIDRs: []netip.Prefix{
		netip.MustParsePrefix("10.64.0.64/31"), netip.MustParsePrefix("10.64.0.68/31"), netip.MustParsePrefix("192.0.2.0/24"),
	}}}
	want := []ReservedRow{{Pool: "default-v4", CIDR: "10.64.0.0/16", Reserved: "4", InUse: "1"}}
	if got := reservationRows(s, s.Pools)[0].Pools; !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

// 10.64.0.65 is allocated, and 10.64.9.1 is free.
func TestHostsAreNamed(t *testing.T) {
	s := snapshottest.Sound(t)
	addrs := []netip.Addr{netip.MustParseAddr("10.64.0.65"), netip.MustParseAddr("10.64.9.1")}
	s.Reservations = []pool.Reservation{{Name: "vms", NamespaceSelector: "team=a", Hosts: []pool.MACReservation{{Name: "db", MAC: "00:50:56:aa:bb:01", Addrs: addrs}}}}
	cmd := &cobra.Command{}
	cmd.SetContext(t.Context())
	l, err := (&showOptions{format: formatTable}).listReservations(cmd, clustertest.NewServer(t).Cluster, s)
	want := [][]string{
		{"vms", "default-v4", "10.64.0.0/16", "2", "1", "", "", "", "", ""},
		{"vms", "default-v4", "", "", "", "db", "00:50:56:aa:bb:01", "10.64.0.65", "shop/web-0", "deleted"},
		{"vms", "default-v4", "", "", "", "db", "00:50:56:aa:bb:01", "10.64.9.1", "", "absent"},
	}
	if err != nil || !slices.EqualFunc(l.grid.Rows, want, slices.Equal) {
		t.Errorf("got %q, %v", l.grid.Rows, err)
	}
	if len(l.notes) != 1 || !strings.Contains(l.notes[0], "team=a") {
		t.Errorf("the notes %q lack the selector", l.notes)
	}
	for _, addr := range addrs {
		row := view.NewHolderRow(s, s.Find(addr)[0], owners.Judge(s, owners.Unknown(""), problem.Agent))
		if len(row.Hosts) != 1 || !strings.Contains(row.Why, `"db"`) {
			t.Errorf("who-has %s: %+v", addr, row)
		}
	}
}
