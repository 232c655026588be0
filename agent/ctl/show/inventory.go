// SPDX-License-Identifier: Apache-2.0

package show

import (
	"fmt"
	"iter"
	"maps"
	"slices"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/allod/allod/agent/ctl/inventory"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/pool"
)

// This file adds what only the pods and VMs tell to the lists of addresses and reservations.

// readInventory is inventory.Read with a note on what is unknown.
func readInventory(cmd *cobra.Command, st store.Store, s snapshot.Snapshot, q inventory.Question) (inventory.Inventory, error) {
	inv, err := inventory.Read(cmd.Context(), st, s, q)
	if err == nil && inv.Unknown != "" {
		fmt.Fprintf(cmd.ErrOrStderr(), "note: the interfaces of some pods or VMs are not known: %s\n", plaintext.Line(inv.Unknown))
	}
	return inv, err
}

func askAboutRows(rows iter.Seq[view.AddressRow]) inventory.Question {
	q := inventory.Question{Addresses: sets.New[inventory.Address]()}
	for r := range rows {
		if r.State == snapshot.StateAllocated && (r.Pod != "" || r.VM != "") {
			q.Addresses.Insert(inventory.AddressOf(r))
		}
	}
	return q
}

func listReservedForMACs(s snapshot.Snapshot) sets.Set[inventory.Address] {
	reserved := sets.New[inventory.Address]()
	for _, space := range s.Spaces() {
		for _, e := range pool.ListMACEntries(space.Reservations...) {
			reserved.Insert(inventory.Address{Space: space.AddressSpace, Addr: e.Addr})
		}
	}
	return reserved
}

// addHolders sets the holder of each host of the reservations.
func addHolders(cmd *cobra.Command, st store.Store, s snapshot.Snapshot, reservations []ReservationRow) error {
	var machines []inventory.Machine
	for _, r := range reservations {
		for i := range r.Hosts {
			machines = append(machines, inventory.Machine{MACReservationRow: &r.Hosts[i]})
		}
	}
	if len(machines) == 0 {
		return nil
	}
	inv, err := readInventory(cmd, st, s, inventory.AskAbout(machines))
	inv.AddHolders(s, machines)
	return err
}

// withHolders adds the last columns of "show reservations". hosts has the MAC reservations by their row in g.
func withHolders(g output.Grid, f format, hosts map[int]view.MACReservationRow) output.Grid {
	type row = view.MACReservationRow
	c := columns[row]{
		f.spaceTitle(): func(row) string { return "" },
		"HOLDER":       func(r row) string { return r.Holder },
		"NAMESPACE":    func(r row) string { return r.Namespace },
		"STATE":        func(r row) string { return r.State },
		"REMARK":       func(r row) string { return r.Remark },
	}
	header := "HOLDER STATE"
	if f == formatCSV {
		header = "HOLDER NAMESPACE STATE"
		if !slices.ContainsFunc(g.Columns, func(c output.Column) bool { return c.Title == f.spaceTitle() }) {
			header = f.spaceTitle() + " " + header // Scripts find a column by its position.
		}
	}
	if f == formatCSV || slices.ContainsFunc(slices.Collect(maps.Values(hosts)), func(r row) bool { return r.Remark != "" }) {
		header += " REMARK"
	}
	added := output.NewGrid(header, nil).Columns
	g.Columns = append(g.Columns, added...)
	for i := range g.Rows {
		g.Rows[i] = append(g.Rows[i], c.fill(added, hosts[i])...)
	}
	return g
}
