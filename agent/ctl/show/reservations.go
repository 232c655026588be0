// SPDX-License-Identifier: Apache-2.0

package show

import (
	"fmt"
	"math/big"
	"net/netip"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/allod/allod/agent/addresses/reserve"
	"github.com/allod/allod/agent/ctl/cli"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/internal/rules/withheld"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// ReservationRow is a reservation in the output of show.
type ReservationRow struct {
	Name          string   `json:"name"`
	ReservedCIDRs []string `json:"reservedCIDRs"`
	// Pools are the pools that contain reserved addresses.
	Pools []ReservedRow `json:"pools"`

	AddressSpace string `json:"addressSpace,omitempty"`
	// Hosts has a row for each address of each host.
	Hosts             []view.MACReservationRow `json:"hosts,omitempty"`
	NamespaceSelector string                   `json:"namespaceSelector,omitempty"`

	isSuperseded bool // it is a range copy that withholds nothing
}

// ReservedRow counts the addresses of a pool that a reservation covers. Counts are decimal strings,
// as in [view.Usage].
type ReservedRow struct {
	Pool     string `json:"pool"`
	CIDR     string `json:"cidr"`
	Reserved string `json:"reserved"`
	// InUse counts the reserved addresses that are allocated. They were allocated before the
	// reservation, or as static addresses.
	InUse string `json:"inUse"`
}

// reservationRows returns a row for each reservation. For each pool that the reservation touches, the row counts
// the covered addresses, and those of them that are allocated.
func reservationRows(s snapshot.Snapshot, allPools []pool.Pool) []ReservationRow {
	rows, rowOf := []ReservationRow{}, map[string]int{}
	for _, r := range s.Reservations {
		row := ReservationRow{Name: r.Name, ReservedCIDRs: []string{}, Pools: []ReservedRow{}, AddressSpace: s.AddressSpace, NamespaceSelector: r.NamespaceSelector}
		for _, c := range r.CIDRs {
			row.ReservedCIDRs = append(row.ReservedCIDRs, c.String())
		}
		for _, host := range pool.ListMACEntries(r) {
			row.Hosts = append(row.Hosts, view.NewMACReservationRow(host, s))
		}
		row.isSuperseded = r.IsRangeCopy() && slices.ContainsFunc(allPools, r.IsSupersededBy)
		rowOf[r.Name] = len(rows)
		rows = append(rows, row)
	}
	blocksOfPool := map[int][]block.Block{}
	for _, b := range s.Blocks {
		i := pool.OfBlock(s.Pools, b.Pool, b.CIDR)
		blocksOfPool[i] = append(blocksOfPool[i], b.Block)
	}
	reserved := pool.IndexReservations(s.Reservations)
	for i, p := range s.Pools {
		// Only the reservation is to be counted, so leave out whatever else withholds addresses.
		plain := pool.Pool{Name: p.Name, Spec: pool.Spec{CIDR: p.Spec.CIDR, BlockSize: p.Spec.BlockSize, AddressSpace: s.AddressSpace}}
		for _, r := range reserved.Narrow(p.Spec.CIDR) {
			covered := pool.NewUnassignable(plain, []pool.Reservation{r})
			numCovered := covered.Count(p.Spec.CIDR)
			if numCovered.Sign() == 0 {
				continue
			}
			tally, prefixes := pool.NewTally(p.Spec.CIDR, covered), r.Prefixes()
			for _, b := range blocksOfPool[i] {
				if slices.ContainsFunc(prefixes, b.CIDR.Overlaps) {
					countInUse(&tally, b)
				}
			}
			// The tally counts a reserved address that is allocated as allocated, and not as reserved.
			inUse := new(big.Int).Sub(numCovered, tally.Usage().Reserved)
			row := &rows[rowOf[r.Name]]
			row.Pools = append(row.Pools, ReservedRow{Pool: p.Name, CIDR: p.Spec.CIDR.String(), Reserved: numCovered.String(), InUse: inUse.String()})
		}
	}
	return rows
}

func countInUse(t *pool.Tally, b block.Block) {
	for a, slot := range b.All() {
		if slot.State == block.Allocated {
			t.Allocated(a)
		}
	}
}

// ReservationList is the document of "show reservations" in JSON and YAML.
type ReservationList struct {
	Reservations []ReservationRow `json:"reservations"`
}

func (o *showOptions) listReservations(cmd *cobra.Command, st store.Store, s snapshot.Snapshot) (listing, error) {
	list := ReservationList{Reservations: []ReservationRow{}}
	var known []string
	var cells, prefixes [][]string
	var spacesOfCells, spacesOfPrefixes []string
	var notes []string
	titles := []string{"RESERVATION", "POOL", "CIDR", "RESERVED", "IN_USE"}
	if o.format != formatTable {
		titles = append(titles, "RESERVED_CIDRS")
	}
	for _, r := range snapshot.Gather(s, func(space snapshot.Snapshot) []ReservationRow { return reservationRows(space, s.AllPools()) }) {
		known = append(known, r.Name)
		r.Pools = slices.DeleteFunc(r.Pools, func(p ReservedRow) bool { return !o.isOfPool(p.Pool) })
		r.Hosts = slices.DeleteFunc(r.Hosts, func(h view.MACReservationRow) bool { return !o.isOfPool(h.Pool) })
		isOutsidePool := o.pool != "" && len(r.Pools) == 0
		if !o.isNamed(r.Name) || isOutsidePool {
			continue
		}
		list.Reservations = append(list.Reservations, r)
	}
	if err := view.CheckKnown("reservation", known, o.names...); err != nil {
		return listing{}, err
	}
	if o.format != formatNetBox {
		if err := addHolders(cmd, st, s, list.Reservations); err != nil {
			return listing{}, err
		}
	}
	hostOfCells := map[int]view.MACReservationRow{}
	for _, r := range list.Reservations {
		name, exported := r.Name, r.ReservedCIDRs
		if r.isSuperseded {
			exported = nil // It also covers ranges whose addresses are assigned.
		}
		if r.isSuperseded && o.format.isForPeople() {
			name += " (Allod's own)"
			notes = append(notes, "note: "+r.Name+" has no effect, and Allod will delete it.")
		}
		isOfWithheld := pool.Reservation{Name: r.Name}.IsPartOf(withheld.ReservationName(r.AddressSpace))
		if isOfWithheld {
			exported = nil
		}
		if isOfWithheld && o.format.isForPeople() {
			name += " (Allod's own)"
			notes = append(notes, "note: the collector maintains "+r.Name+", with the IPs that pods report without a record. Do not change it.")
		}
		if (pool.Reservation{Name: r.Name}).IsPartOf(reserve.ServicesName) && o.format.isForPeople() {
			name += " (Allod's own)"
			notes = append(notes, fmt.Sprintf(`note: the collector maintains %s, with the external IPs of Services. "%s who-has IP" names the Service.`, r.Name, cli.Program(cmd)))
		}
		if r.NamespaceSelector != "" && o.format.isForPeople() {
			notes = append(notes, fmt.Sprintf("note: the MAC reservations of %s are only for namespaces that match %q.", r.Name, r.NamespaceSelector))
		}
		for _, cidr := range exported {
			prefixes = append(prefixes, []string{cidr, "reserved", "Allod reservation " + r.Name})
			spacesOfPrefixes = append(spacesOfPrefixes, r.AddressSpace)
		}
		if len(r.Pools) == 0 {
			r.Pools = []ReservedRow{{Reserved: "0", InUse: "0"}}
		}
		for _, p := range r.Pools {
			row := []string{name, p.Pool, p.CIDR, formatCount(o.format, p.Reserved), p.InUse}
			if o.format != formatTable {
				row = append(row, strings.Join(r.ReservedCIDRs, ","))
			}
			cells = append(cells, row)
			spacesOfCells = append(spacesOfCells, r.AddressSpace)
		}
		for _, h := range r.Hosts {
			row := make([]string, len(titles)) // A MAC reservation's row has no counts, because those of its reservation include it.
			row[0], row[1], hostOfCells[len(cells)] = name, h.Pool, h
			cells, spacesOfCells = append(cells, append(row, h.Name, h.MAC, h.Address.String())), append(spacesOfCells, r.AddressSpace)
			description := "Allod reservation " + r.Name + ", MAC address " + h.MAC + output.Prefixed(" ", h.Name)
			prefixes = append(prefixes, []string{netip.PrefixFrom(h.Address, h.Address.BitLen()).String(), "reserved", description})
			spacesOfPrefixes = append(spacesOfPrefixes, r.AddressSpace)
		}
	}
	l := listing{document: list, notes: notes}
	if !o.isFlagForm {
		l.ifEmpty = "No reservations found" + o.describeFilters() + "."
	}
	if len(hostOfCells) > 0 {
		titles = append(titles, "MACHINE", "MAC", "ADDRESS")
		for i, row := range cells {
			cells[i] = append(row, make([]string, len(titles)-len(row))...)
		}
	}
	l.grid = output.NewGrid(strings.Join(titles, " "), cells)
	if o.format == formatNetBox {
		l.grid, spacesOfCells = netBoxGrid(prefixes), spacesOfPrefixes
	}
	l.grid = withSpaces(l.grid, o.format, spacesOfCells, func(space string) string { return space })
	if len(hostOfCells) > 0 && o.format != formatNetBox {
		l.grid = withHolders(l.grid, o.format, hostOfCells)
	}
	return l, nil
}
