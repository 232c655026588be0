// SPDX-License-Identifier: Apache-2.0

package show

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"

	"github.com/allod/allod/agent/ctl/cli"
	"github.com/allod/allod/agent/ctl/inventory"
	"github.com/allod/allod/agent/ctl/machinelist"
	"github.com/allod/allod/agent/ctl/owners"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// parseAddresses sorts the arguments of who-has into IP and MAC addresses. No text is both, because an IPv6 address has
// eight groups or "::", and a MAC address has six groups.
func parseAddresses(args []string) (addrs []netip.Addr, macs []string, _ error) {
	for _, arg := range args {
		if addr, err := cli.ParseIP(arg); err == nil {
			addrs = append(addrs, addr)
		} else if mac, err := machinelist.ParseMAC(arg); err == nil {
			macs = append(macs, mac)
		} else {
			return nil, nil, fmt.Errorf("%q is not an address; write an IP like 10.64.0.70, or a MAC address like 00:50:56:aa:bb:01", arg)
		}
	}
	return addrs, macs, nil
}

// addMACs adds a row for each MAC address to list. s must be the whole store.
func addMACs(ctx context.Context, list *view.HolderList, st store.Store, s snapshot.Snapshot, macs []string) error {
	rows := make([]view.MACRow, len(macs))
	var machines []inventory.Machine
	for i, mac := range macs {
		row := &rows[i]
		row.MAC = mac
		for _, space := range s.Spaces() {
			for _, e := range pool.ListEntriesOfMAC(space.Reservations, mac) {
				row.Hosts = append(row.Hosts, view.NewMACReservationRow(e, space))
			}
		}
		for n := range row.Hosts {
			machines = append(machines, inventory.Machine{MACReservationRow: &row.Hosts[n]})
		}
		for _, at := range s.WhereInAllSpaces(func(slot block.Slot) bool { return slot.IsForeign() && slot.Active.MAC == mac }) {
			row.Probed = append(row.Probed, view.PlaceRow(s, at))
		}
	}
	q := inventory.AskAbout(machines)
	q.MACs.Insert(macs...)
	inv, err := inventory.Read(ctx, st, s, q)
	if err != nil {
		return err
	}
	inv.AddHolders(s, machines)
	for i, mac := range macs {
		interfaces, isComplete := inv.ListInterfaces(mac)
		rows[i].Interfaces, rows[i].IsIncomplete = interfaces, !isComplete
	}
	list.MACs, list.Unknown = rows, cmp.Or(list.Unknown, inv.Unknown)
	if _, isCluster := st.Cluster(); !isCluster {
		list.Unknown = owners.EmbeddedKnowsNoPods
	}
	if list.Addresses == nil {
		list.Addresses = []view.HolderRow{} // JSON has a list, and not null
	}
	return nil
}
