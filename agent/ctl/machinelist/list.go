// SPDX-License-Identifier: Apache-2.0

// Package machinelist turns a list of machines, as a hypervisor, a DHCP server or a spreadsheet writes it, into MAC
// reservations.
//
// Such lists are full of other IPs, such as gateways, DNS servers and hypervisors. So a table is read only by the names in
// its header, and a line without a header counts only if it is unambiguous. A file whose entries have several lines
// is refused as a whole, and the error says what to import instead.
package machinelist

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/allod/allod/ipam/pool"
)

// Options are the user's choices. The zero value finds the columns by their usual names, and keeps all IPs.
type Options struct {
	NameColumn, MACColumn string
	IPColumns             []string
	// CIDRs limit the IPs that are read.
	CIDRs []netip.Prefix
	// Now says which leases have expired.
	Now time.Time
}

// List is what a file contains.
type List struct {
	Machines []pool.MACReservation
	// Columns are the titles of the columns that the addresses come from. There are none if the file has no header.
	Columns []string
	// Outside are the rows that lie outside Options.CIDRs. Ignored are those that stand for no machine, such as a lease
	// that has ended. Skipped are the others that give no reservation. Doubtful are the rows that give one, but maybe not
	// the intended one.
	Outside, Ignored, Skipped, Doubtful []Remark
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
	// fault says why the cells cannot be trusted, and doubts what else they have.
	fault  string
	doubts []string
	// ended is the word that marks the row as ended or disabled, and ignored says why else it stands for no machine.
	ended, ignored string
	// isEndUnsure is true if the machine may run in spite of that word.
	isEndUnsure bool
	// network is the name of its port group or VLAN.
	network string
	shape   shape
	// lease is nil unless the row is from Kea's lease file.
	lease *lease
	// isNameGarbled is true if the name's cell has bytes that are no UTF-8.
	isNameGarbled bool
}

func (e *entry) addDoubt(why string) {
	if why != "" {
		e.doubts = append(e.doubts, why)
	}
}

// markCommentedOut gives the fault to a machine in a comment, unless the IPs among its words lie outside the CIDRs.
func (e *entry) markCommentedOut(fault string, words []string, cidrs []netip.Prefix) {
	var found ips
	if len(found.add(words, cidrs)) == 0 && found.outside.IsValid() {
		e.ignored = "it is a comment, and " + found.outside.String() + " is outside --cidr"
		return
	}
	e.fault = fault
}

// Read reads a file. If it refuses the file, the list has no machines, but may have remarks that explain the error.
func Read(data []byte, o Options) (List, error) {
	text, err := decode(data)
	if err != nil {
		return List{}, err
	}
	t, hasHeader := findTable(text, o)
	var list List
	var entries []entry
	switch {
	case hasHeader:
		entries, list.Columns, err = t.read(o)
	case o.NameColumn != "" || o.MACColumn != "" || len(o.IPColumns) > 0:
		err = errors.New("the file has no header with the titles that the flags name, separated by commas, semicolons or tabs")
	default:
		entries, err = readLines(text, o)
	}
	if err != nil && !hasHeader {
		err = adviseOnLayout(err, text)
	}
	if err != nil && !utf8.ValidString(text) { // No flag matches a title that has such bytes.
		return List{}, fmt.Errorf("%w. The list has bytes that are no UTF-8, so first save it as CSV in UTF-8", err)
	}
	if err != nil {
		return List{}, err
	}
	usable := list.setAside(entries, o)
	if len(usable) == 0 {
		err := errors.New("no row has both a MAC address and a usable IP")
		if !hasHeader && len(list.Outside) == 0 {
			err = adviseOnLayout(err, text)
		}
		return list, err
	}
	list.Machines, err = merge(usable, o)
	return list, err
}

// setAside adds the remarks about the entries to the list, and returns the entries that give a reservation.
func (l *List) setAside(entries []entry, o Options) (usable []entry) {
	firstOfMAC, isNetworkOutside := map[string]entry{}, findNetworksOutside(entries)
	for _, e := range entries {
		lacksIP := e.fault == "" && len(e.addrs) == 0
		switch why := e.findFault(); {
		case lacksIP && e.outside.IsValid():
			l.Outside = append(l.Outside, Remark{e.Row, e.outside.String() + " is outside --cidr"})
		case e.ended != "" && e.isEndUnsure && len(e.macs) > 0:
			l.Skipped = append(l.Skipped, Remark{e.Row, describeMark(e.ended) + "; remove that mark if the machine still has this IP"})
		case e.ignored != "" || e.ended != "":
			l.Ignored = append(l.Ignored, Remark{e.Row, cmp.Or(e.ignored, describeMark(e.ended))})
		case lacksIP && e.mistyped == "" && isNetworkOutside[e.network]:
			l.Outside = append(l.Outside, Remark{e.Row, fmt.Sprintf("it has no IP, and all IPs of its network %.50q are outside --cidr", e.network)})
		case lacksIP && e.network != "" && len(o.CIDRs) > 0:
			l.Skipped = append(l.Skipped, Remark{e.Row, fmt.Sprintf("%s; its network is %.50q", why, e.network)})
		case why != "":
			l.Skipped = append(l.Skipped, Remark{e.Row, why})
		default:
			usable = append(usable, e)
			first, isRepeated := firstOfMAC[e.macs[0]]
			if !isRepeated {
				first, firstOfMAC[e.macs[0]] = e, e
			}
			for _, why := range e.listDoubts(first) {
				l.Doubtful = append(l.Doubtful, Remark{e.Row, why})
			}
		}
	}
	return usable
}

// findNetworksOutside is true for each network that has IPs outside Options.CIDRs, and none within them.
func findNetworksOutside(entries []entry) map[string]bool {
	isOutside := map[string]bool{}
	for _, e := range entries {
		_, isKnown := isOutside[e.network]
		if e.network != "" && (len(e.addrs) > 0 || (e.outside.IsValid() && !isKnown)) {
			isOutside[e.network] = len(e.addrs) == 0
		}
	}
	return isOutside
}

// listDoubts says why the reservation of e may not be the intended one. first is the first entry with its MAC address.
func (e entry) listDoubts(first entry) (doubts []string) {
	if e.mistyped != "" {
		doubts = append(doubts, fmt.Sprintf("%.50q is no IP address", e.mistyped))
	}
	isOutranked := func(addr netip.Addr) bool {
		return !slices.Contains(first.addrs, addr) && findOfFamily(first.addrs, addr).IsValid()
	}
	isFurther := func(addr netip.Addr) bool { return findOfFamily(e.addrs, addr) != addr }
	switch further := slices.IndexFunc(e.addrs, isFurther); {
	case slices.ContainsFunc(e.addrs, isOutranked): // The file of a DHCP server may also have the leases that have ended.
		doubts = append(doubts, fmt.Sprintf("it has the MAC address of %s, and the interface gets the IP of that row; delete one of them if it is outdated", first.Row))
	case e.Name != first.Name:
		doubts = append(doubts, fmt.Sprintf("it has the MAC address of %s, so both count as one machine", first.Row))
	case further >= 0:
		doubts = append(doubts, fmt.Sprintf("it has several IPs, and the interface gets the first that fits its network, %s before %s; put the machine's own IP first",
			findOfFamily(e.addrs, e.addrs[further]), e.addrs[further]))
	}
	doubts = append(doubts, e.doubts...)
	if e.isNameGarbled {
		doubts = append(doubts, "its name has bytes that are no UTF-8; to keep these letters, save the list as CSV in UTF-8")
	}
	return doubts
}

// findOfFamily returns the first of addrs that has the family of like, or the zero value.
func findOfFamily(addrs []netip.Addr, like netip.Addr) netip.Addr {
	for _, addr := range addrs {
		if addr.Is4() == like.Is4() {
			return addr
		}
	}
	return netip.Addr{}
}

// findFault says why e gives no reservation, or returns "".
func (e entry) findFault() string {
	switch {
	case e.fault != "":
		return e.fault
	case e.lease != nil && e.lease.isExpired: // The machine may have renewed it since the file was copied.
		return fmt.Sprintf("its lease expired at %s; if the machine still runs, copy the file from the server again",
			time.Unix(e.lease.expiry, 0).UTC().Format(time.RFC3339))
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
func merge(entries []entry, o Options) ([]pool.MACReservation, error) {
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
		advice := "Correct or delete these rows"
		if len(o.CIDRs) == 0 && spansNetworks(entries) {
			advice += ", or select one network with --cidr"
		}
		return nil, fmt.Errorf("%s\n%s", strings.Join(faults, "\n"), advice)
	}
	hosts := make([]pool.MACReservation, len(machines))
	for i, m := range machines {
		// Scripts for DHCP servers take the first IP. Within a family, the order decides which IP the interface gets.
		slices.SortStableFunc(m.Addrs, func(a, b netip.Addr) int { return cmp.Compare(a.BitLen(), b.BitLen()) })
		hosts[i] = m.MACReservation
	}
	return hosts, nil
}

// spansNetworks reports whether the IPs of one family lie in more than one subnet of the usual size.
func spansNetworks(entries []entry) bool {
	usualBits, last := map[pool.Family]int{pool.V4: 24, pool.V6: 64}, map[pool.Family]netip.Prefix{}
	for _, e := range entries {
		for _, addr := range e.addrs {
			family := pool.FamilyOf(addr)
			if subnet, isKnown := last[family]; isKnown && !subnet.Contains(addr) {
				return true
			}
			last[family] = netip.PrefixFrom(addr, usualBits[family])
		}
	}
	return false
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
