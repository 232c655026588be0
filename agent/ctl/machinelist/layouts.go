// SPDX-License-Identifier: Apache-2.0

package machinelist

import (
	"fmt"
	"regexp"
	"strings"
)

// netshClient matches a row of "netsh dhcp server scope show clients": the IP, a dash and the mask.
var netshClient = regexp.MustCompile(`(?m)^[\d.]+ +- *255\.[\d.]+ +-`)

// misleadingLayouts are the layouts with lines that look like whole and current entries, and are not.
var misleadingLayouts = []struct {
	sign  *regexp.Regexp
	cause string
}{
	{regexp.MustCompile(`[ =]\\\n|\\\n[ \t]`), "is wrapped with a backslash, and import reads only entries of one line"},
	{regexp.MustCompile(`(?m)^ *\d+ +X[ A-Z]*$`), "disables an entry of several lines, and import reads only entries of one line"},
	{regexp.MustCompile(`\bDHCP(DISCOVER|OFFER|REQUEST|NAK|DECLINE|RELEASE)\b`), "is from a DHCP server's log, which also has IPs that no machine has"},
	{netshClient, "is from netsh's list of clients, whose cells run into each other"},
	{regexp.MustCompile(`(?m)^config host\b`), "begins an entry of several lines, and import reads only entries of one line"},
	{keaRow, "is from Kea's lease file, whose header is needed to tell which leases have ended"},
}

// checkLayout returns an error if a file without a header has a misleading layout.
func checkLayout(text string) error {
	for _, l := range misleadingLayouts {
		if at := l.sign.FindStringIndex(text); at != nil {
			return fmt.Errorf("line %d %s", 1+strings.Count(text[:at[0]], "\n"), l.cause)
		}
	}
	return nil
}

// sources say how to get a readable list from the program that has written a file. The first match wins.
var sources = []struct {
	sign         *regexp.Regexp
	name, advice string
}{
	{keaRow, "rows of Kea's lease file", "Import the whole file, with its first line"},
	{regexp.MustCompile(`(?m)^/ip |^Flags: | mac-address=`), "a list of MikroTik's RouterOS", `Import the output of "/ip dhcp-server lease export terse"`},
	{regexp.MustCompile(`(?m)^lease \S+ \{`), "dhcpd.leases", "Import the output of dhcp-lease-list"},
	{regexp.MustCompile(`hardware\s+ethernet`), "dhcpd.conf", "Write each host on one line, with one fixed-address"},
	{regexp.MustCompile(`(?m)^config host|^dhcp\.@host`), "OpenWrt's configuration", "Import the file /var/etc/dnsmasq.conf.* that OpenWrt makes of it"},
	{
		regexp.MustCompile(`Dhcp Server .* Scope |\bScopeId\b|` + netshClient.String()), "the output of netsh or PowerShell",
		"Pipe Get-DhcpServerv4Reservation or Get-DhcpServerv4Lease into Export-Csv, and import that file",
	},
	{regexp.MustCompile(`(?m)^ip dhcp pool |Client-ID/`), "a list of Cisco's DHCP server", `Import the output of "show ip arp"`},
	{regexp.MustCompile(`^\s*(\{|\[\s*[{"])`), "JSON", adviceCSV},
	{regexp.MustCompile(`^\s*<`), "XML", adviceCSV},
	{regexp.MustCompile(`(?m)^ *\|.*\|`), "a table in Markdown", adviceCSV},
	{regexp.MustCompile(`(?m)^ *[\w-]+:\n +[\w-]|^ *- [\w-]+: `), "YAML", adviceCSV},
}

const adviceCSV = "Save the list as CSV, with commas between the cells, a header with the titles MAC and IP, and one row for each interface"

// adviseOnLayout adds to the refusal of a file without a header what the file seems to be, and what to import instead.
func adviseOnLayout(err error, text string) error {
	for _, s := range sources {
		if s.sign.MatchString(text) {
			return fmt.Errorf("%w\nThe file looks like %s. %s", err, s.name, s.advice)
		}
	}
	return fmt.Errorf("%w\n%s", err, adviceCSV)
}
