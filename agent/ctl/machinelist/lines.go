// SPDX-License-Identifier: Apache-2.0

package machinelist

import (
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"
)

// otherIP matches an IP whose label says that it is not the machine's, as in the configurations of Proxmox, pfSense and dhcpd.
var otherIP = regexp.MustCompile(`(?i)(\b(gw|gateway|dns|nameserver)[46]?[=>]|\b(next-server|option [a-z-]+) +)[[:xdigit:].:]+`)

// readLines reads a file without a header, such as the configuration of dnsmasq or the output of ip neigh.
func readLines(text string, cidrs []netip.Prefix) ([]entry, error) {
	var entries []entry
	var faults []string
	number := 0
	for line := range strings.Lines(text) {
		number++
		line, comment, _ := strings.Cut(line, "#")
		words := splitWords(otherIP.ReplaceAllString(line, " "))
		if len(words) == 0 {
			if hidden := splitWords(comment); hasIP(hidden) && len(findMACs(hidden)) > 0 { // A spreadsheet writes #N/A for a missing name.
				entries = append(entries, entry{Row: Row{Line: number}, fault: "it begins with #, and so is a comment"})
			}
			continue
		}
		e := entry{Row: Row{Line: number}, macs: findMACs(words)}
		e.add(words, cidrs)
		if !isLikeIPv4(e.mistyped) { // Names, times and MAC addresses have digits too.
			e.mistyped = ""
		}
		e.ipText = e.mistyped
		entries = append(entries, e)
		if first, second := findTwoIPv4(e.addrs); second.IsValid() && len(e.macs) == 1 {
			faults = append(faults, fmt.Sprintf("%s has several IPv4 addresses, %s and %s, and one may be a mask or a gateway", e.Row, first, second))
		}
	}
	if len(faults) > 0 {
		return nil, fmt.Errorf("%s\nAdd a header with the columns MAC and IP. If the file has a header, name them with --mac-column and --ip-column",
			strings.Join(faults, "\n"))
	}
	return entries, nil
}

func isLikeIPv4(word string) bool {
	return strings.Count(word, ".") >= 2 && strings.Trim(word, "0123456789./-") == ""
}

// findTwoIPv4 returns the first IPv4 address and a different one. Each is zero if there is none.
func findTwoIPv4(addrs []netip.Addr) (first, second netip.Addr) {
	if i := slices.IndexFunc(addrs, netip.Addr.Is4); i >= 0 {
		first = addrs[i]
	}
	if i := slices.IndexFunc(addrs, func(addr netip.Addr) bool { return addr.Is4() && addr != first }); i >= 0 {
		second = addrs[i]
	}
	return first, second
}
