// SPDX-License-Identifier: Apache-2.0

// Package machinelist turns a list of machines, as a hypervisor, a DHCP server or a spreadsheet writes it, into MAC
// reservations.
//
// Such lists are full of other IPs, such as gateways, DNS servers and hypervisors. So a table is read only by the names in
// its header, and a line without a header counts only if it is unambiguous.
package machinelist

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/allod/allod/ipam/pool"
)

// Options are the user's choices. The zero value finds the columns by their usual names, and keeps all IPs.
type Options struct {
	NameColumn, MACColumn string
	IPColumns             []string
	// CIDRs limit the IPs that are read.
	CIDRs []netip.Prefix
}

// List is what a file contains.
type List struct {
	Machines []pool.MACReservation
	// Columns are the titles of the columns that the addresses come from. There are none if the file has no header.
	Columns []string
	// Outside are the rows whose IPs all lie outside Options.CIDRs, and Skipped are the others that give no reservation.
	// Doubtful are the rows that give one, but maybe not the intended one.
	Outside, Skipped, Doubtful []Remark
}

// Remark is about one row.
type Remark struct {
	Row Row
	Why string
}

// Row names a row of a table, or a line.
type Row struct {
	Line int
	Name string
}

// String names the row for people.
func (r Row) String() string {
	if r.Name == "" {
		return fmt.Sprintf("line %d", r.Line)
	}
	return fmt.Sprintf("line %d (%q)", r.Line, r.Name)
}

// entry is a row with the addresses that it has.
type entry struct {
	Row
	macs []string
	ips
	// macText and ipText are its cells, to show why they have no address.
	macText, ipText string
	// fault says why the cells cannot be trusted, and doubt what else they have.
	fault, doubt string
	// isNameGarbled is true if the name's cell has bytes that are no UTF-8.
	isNameGarbled bool
}

// Read reads a file. If it refuses the file, the list has no machines, but may have remarks that explain the error.
func Read(data []byte, o Options) (List, error) {
	text, err := decode(data)
	if err != nil {
		return List{}, err
	}
	var list List
	var entries []entry
	switch t, hasHeader := findTable(text, o); {
	case hasHeader:
		entries, list.Columns, err = t.read(o)
	case o.NameColumn != "" || o.MACColumn != "" || len(o.IPColumns) > 0:
		err = errors.New("the file has no header with the columns that the flags name; check their spelling")
	default:
		entries, err = readLines(text, o.CIDRs)
	}
	if err != nil && !utf8.ValidString(text) { // No flag matches a title that has such bytes.
		return List{}, fmt.Errorf("%w. The list has bytes that are no UTF-8, so first save it as CSV in UTF-8", err)
	}
	if err != nil {
		return List{}, err
	}
	usable := list.setAside(entries)
	list.Machines, err = merge(usable)
	return list, err
}

// setAside adds the remarks about the entries to the list, and returns the entries that give a reservation.
func (l *List) setAside(entries []entry) (usable []entry) {
	firstOfMAC := map[string]entry{}
	for _, e := range entries {
		switch why := e.findFault(); {
		case e.fault == "" && len(e.addrs) == 0 && e.outside.IsValid():
			l.Outside = append(l.Outside, Remark{e.Row, e.outside.String() + " is outside --cidr"})
		case why != "":
			l.Skipped = append(l.Skipped, Remark{e.Row, why})
		default:
			usable = append(usable, e)
			first, isRepeated := firstOfMAC[e.macs[0]]
			if !isRepeated {
				first, firstOfMAC[e.macs[0]] = e, e
			}
			if why := e.findDoubt(first); why != "" {
				l.Doubtful = append(l.Doubtful, Remark{e.Row, why})
			}
			if e.isNameGarbled {
				l.Doubtful = append(l.Doubtful, Remark{e.Row, "its name has bytes that are no UTF-8; to keep these letters, save the list as CSV in UTF-8"})
			}
		}
	}
	return usable
}

// findDoubt says why the reservation of e may not be the intended one, or returns "". first is the first entry with its MAC address.
func (e entry) findDoubt(first entry) string {
	isOutranked := func(addr netip.Addr) bool {
		hasFamily := func(other netip.Addr) bool { return other.Is4() == addr.Is4() }
		return !slices.Contains(first.addrs, addr) && slices.ContainsFunc(first.addrs, hasFamily)
	}
	switch {
	case e.mistyped != "":
		return fmt.Sprintf("%.50q is no IP address", e.mistyped)
	case slices.ContainsFunc(e.addrs, isOutranked): // The file of a DHCP server may also have the leases that have ended.
		return fmt.Sprintf("it has the MAC address of %s, and the interface gets the IP of that row; delete one of them if it is outdated", first.Row)
	case e.Name != first.Name:
		return fmt.Sprintf("it has the MAC address of %s, so both count as one machine", first.Row)
	}
	return e.doubt
}

// findFault says why e gives no reservation, or returns "".
func (e entry) findFault() string {
	switch {
	case e.fault != "":
		return e.fault
	case len(e.macs) == 0 && e.macText != "":
		return fmt.Sprintf("%.50q is no MAC address", e.macText)
	case len(e.macs) == 0:
		return "it has no MAC address"
	case len(e.macs) > 1:
		return "it has several MAC addresses; give each interface its own row"
	case !pool.IsMACOfInterface(e.macs[0]):
		return e.macs[0] + " is not the MAC address of an interface"
	case len(e.addrs) == 0 && e.ipText != "":
		return fmt.Sprintf("%.50q is no usable IP address", e.ipText)
	case len(e.addrs) == 0:
		return "it has no IP"
	}
	return ""
}

// machine is the entries of one MAC address.
type machine struct {
	pool.MACReservation
	first Row
}

// merge returns one machine for each MAC address, in the order of the file. It refuses what no IPReservation can hold.
func merge(entries []entry) ([]pool.MACReservation, error) {
	if len(entries) == 0 {
		return nil, errors.New("no row has both a MAC address and a usable IP")
	}
	var machines []*machine
	var faults []string
	ofMAC, ofAddr := map[string]*machine{}, map[netip.Addr]entry{}
	for _, e := range entries {
		m := ofMAC[e.macs[0]]
		if m == nil {
			m = &machine{MACReservation: pool.MACReservation{Name: e.Name, MAC: e.macs[0]}, first: e.Row}
			machines, ofMAC[m.MAC] = append(machines, m), m
		}
		for _, addr := range e.addrs {
			switch earlier, isListed := ofAddr[addr]; {
			case !isListed:
				m.Addrs, ofAddr[addr] = append(m.Addrs, addr), e
			case earlier.macs[0] != m.MAC:
				faults = append(faults, fmt.Sprintf("%s has two MAC addresses: %s in %s, and %s in %s", addr, earlier.macs[0], earlier.Row, m.MAC, e.Row))
			}
		}
	}
	if faults = append(faults, checkLimits(machines)...); len(faults) > 0 {
		return nil, fmt.Errorf("%s\nCorrect or delete these rows, or select one network with --cidr", strings.Join(faults, "\n"))
	}
	hosts := make([]pool.MACReservation, len(machines))
	for i, m := range machines {
		hosts[i] = m.MACReservation
	}
	return hosts, nil
}

func checkLimits(machines []*machine) (faults []string) {
	for _, m := range machines {
		if len(m.Addrs) > pool.MaxAddrsPerMAC {
			faults = append(faults, fmt.Sprintf("%s in %s has %d IPs, and a MAC reservation holds at most %d", m.MAC, m.first, len(m.Addrs), pool.MaxAddrsPerMAC))
		}
	}
	if len(machines) > pool.MaxMACReservations {
		faults = slices.Insert(faults, 0, fmt.Sprintf("the file has %d MAC addresses, and an IPReservation holds at most %d: the rows from %s on do not fit",
			len(machines), pool.MaxMACReservations, machines[pool.MaxMACReservations].first))
	}
	return faults
}
