// SPDX-License-Identifier: Apache-2.0

package machinelist

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/allod/allod/ipam/pool"
)

// The usual titles of the columns, in the form of fold. Of the names, the first that a table has wins.
var (
	nameTitles = []string{"vm", "vmname", "vnetworkvmname", "virtualmachine", "parent", "hostname", "name", "server", "machine", "device", "description"}
	macTitles  = []string{
		"mac", "macaddress", "macaddresses", "macaddr", "macadresse", "adressemac", "physikalischeadresse", "primarymac", "primarymacaddress",
		"hwaddress", "hwaddr", "hardwareaddress", "physicaladdress", "linklayeraddress", "vnetworkmacaddress",
	}
	networkTitles = []string{"network", "networkname", "vnetworknetwork", "portgroup", "vlan", "vlanid"}
	// Windows' DHCP server has the MAC address only as a client ID.
	clientIDTitles = []string{"clientid", "uniqueid"}
	ipTitles       = []string{
		"ip", "ips", "ipaddress", "ipaddresses", "ipaddr", "ipadresse", "adresseip", "address", "addresses",
		"ipv4", "ipv4address", "ipv4addresses", "ipv4adresse", "ipv6", "ipv6address", "ipv6addresses", "ipv6adresse", "adresseipv4", "adresseipv6",
		"primaryip", "primaryipaddress", "fixedip", "fixedaddress", "staticip", "reservedip", "clientipaddress",
		"vnetworkipaddress", "vnetworkip4address", "vnetworkip6address",
	}
)

// A title such as "New IP" or "GuestIP" may be that of the machine's IP, unless it names something else, like "Gateway IP".
var (
	mentionsIP    = regexp.MustCompile(`(^|[^[:alpha:]])(?i:ip(s|v[46]|adr|addr|[^[:alpha:]]|$))|[[:lower:]]IP`)
	mentionsOther = regexp.MustCompile(`gateway|gw|router|relay|mask|dns|ntp|dhcpserver|serverip|nameserver|vmhost|esx|vcenter|scope|subnet|range`)
)

// fold returns the letters and digits of a title, in lower case.
func fold(title string) string {
	return strings.Map(func(r rune) rune {
		if !unicode.IsLetter(r) && !unicode.IsDigit(r) {
			return -1
		}
		return unicode.ToLower(r)
	}, title)
}

// header says which columns of a table are read. Its slices hold indexes of columns.
type header struct {
	titles, folded         []string
	name, mac, ip, network []int
	// state are the columns that can say that a row has ended or is disabled.
	state []int
	// expiry are the columns with the ends of leases.
	expiry []int
	// unsureIP are the columns that may have the machine's IP. No IP is taken from them.
	unsureIP []int
	// otherMAC are further columns that may have MAC addresses, such as those of a second interface.
	otherMAC []int
}

// parseHeader finds the columns among the cells of a row.
func parseHeader(cells []string, o Options) header {
	var h header
	var folded []string
	for _, cell := range cells {
		h.titles, folded = append(h.titles, strings.TrimSpace(cell)), append(folded, fold(cell))
	}
	h.folded = folded
	find := func(titles ...string) (columns []int) {
		for i := range folded {
			if folded[i] != "" && slices.Contains(titles, folded[i]) {
				columns = append(columns, i)
			}
		}
		return columns
	}

	h.name, h.mac = find(fold(o.NameColumn)), find(fold(o.MACColumn))
	h.network = find(networkTitles...)
	for i := range folded {
		if isAboutEnd(folded[i]) {
			h.state = append(h.state, i)
		}
		if title := strings.ReplaceAll(h.titles[i], "_", " "); title != "" && expiryTitle.FindString(title) == title {
			h.expiry = append(h.expiry, i)
		}
	}
	if o.NameColumn == "" {
		for _, title := range nameTitles {
			h.name = append(h.name, find(title)...)
		}
	}
	if o.MACColumn == "" {
		if h.mac = find(macTitles...); len(h.mac) == 0 {
			h.mac = find(clientIDTitles...)
		}
		for i := range folded {
			if strings.Contains(folded[i], "mac") && !slices.Contains(h.mac, i) {
				h.otherMAC = append(h.otherMAC, i)
			}
		}
	}
	for _, title := range o.IPColumns {
		h.ip = append(h.ip, find(fold(title))...)
	}
	if len(o.IPColumns) == 0 {
		h.ip = find(ipTitles...)
		for i, title := range h.titles {
			if !slices.Contains(h.ip, i) && mentionsIP.MatchString(title) && !mentionsOther.MatchString(folded[i]) {
				h.unsureIP = append(h.unsureIP, i)
			}
		}
	}
	return h
}

func (h header) isOfKea() bool { return slices.Contains(h.folded, keaLifetime) }

// countKinds says how many of the two kinds of addresses have a column.
func (h header) countKinds() int {
	return min(len(h.mac), 1) + min(len(h.ip)+len(h.unsureIP), 1)
}

// check returns an error if a column is missing, or if it is unclear which one has the MAC addresses.
func (h header) check(o Options) error {
	for _, title := range append([]string{o.NameColumn, o.MACColumn}, o.IPColumns...) {
		if title != "" && !slices.ContainsFunc(h.titles, func(t string) bool { return fold(t) == fold(title) }) {
			return fmt.Errorf("the header has no column %q; check its spelling", title)
		}
	}
	switch {
	case strings.HasPrefix(strings.Join(h.folded, ","), "id,date,time,description,ipaddress"):
		return errors.New("this is the log of Windows' DHCP server, which also has IPs that no machine has; pipe Get-DhcpServerv4Lease into Export-Csv, and import that file")
	case len(h.mac) == 0:
		return errors.New("no column of MAC addresses was recognized; name it with --mac-column, or export a list that has one (in RVTools, the sheet vNetwork)")
	case len(h.mac) > 1:
		return fmt.Errorf("the columns %s may each have the MAC address; name the right one with --mac-column", h.listTitles(h.mac))
	case len(h.ip)+len(h.unsureIP) == 0:
		return errors.New("no column of IPs was recognized; export a list that has the machines' own IPs, or name their column with --ip-column")
	}
	return nil
}

// checkIPColumns returns an error if it is unclear which column has the IP of one family. used are the columns in which
// such IPs were found.
func (h header) checkIPColumns(family pool.Family, used []int, o Options) error {
	switch {
	case len(used) > max(1, len(o.IPColumns)):
		return fmt.Errorf("the columns %s may each have the %s address; name the right one with --ip-column, or repeat that flag if one interface has several",
			h.listTitles(used), family)
	case len(used) == 1 && slices.Contains(h.unsureIP, used[0]):
		return fmt.Errorf("the column %s has %s addresses, but its name is unknown; name each column that has the machines' IPs with --ip-column",
			h.listTitles(used), family)
	}
	return nil
}

func (h header) listTitles(columns []int) string {
	var quoted []string
	for _, i := range columns {
		quoted = append(quoted, fmt.Sprintf("%.50q", h.titles[i]))
	}
	return strings.Join(quoted, " and ")
}
