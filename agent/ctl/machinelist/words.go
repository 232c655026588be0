// SPDX-License-Identifier: Apache-2.0

package machinelist

import (
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/allod/allod/ipam/pool"
)

// splitWords cuts text at every character that can stand beside an address. Invisible ones come from web pages.
// A byte that is no UTF-8 may be the no-break space of another encoding.
func splitWords(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool {
		return unicode.IsSpace(r) || strings.ContainsRune(",;|=()[]{}<>\"'`*", r) || unicode.Is(unicode.Cf, r) || r == unicode.ReplacementChar
	})
}

// singleDigit matches a byte of a MAC address without its leading zero, as macOS writes it.
var singleDigit = regexp.MustCompile(`\b[[:xdigit:]]\b`)

// ParseMAC is [pool.ParseMAC] for every spelling that a list may have.
func ParseMAC(word string) (string, error) {
	const colonsInMAC = 5
	if strings.Count(word, ":") == colonsInMAC {
		word = singleDigit.ReplaceAllString(word, "0$0")
	}
	return pool.ParseMAC(word)
}

func isMAC(word string) bool {
	_, err := ParseMAC(word)
	return err == nil
}

// isProse is true for a word with letters and without digits, which is neither an address nor a mistyped one.
func isProse(word string) bool {
	return strings.ContainsFunc(word, unicode.IsLetter) && !strings.ContainsFunc(word, unicode.IsDigit) && !hasIP([]string{word})
}

// findMACs returns the different MAC addresses among the words.
func findMACs(words []string) (macs []string) {
	for _, word := range words {
		if mac, err := ParseMAC(word); err == nil {
			macs = append(macs, mac)
		}
	}
	slices.Sort(macs)
	return slices.Compact(macs)
}

// ips are the IPs in some words.
type ips struct {
	addrs    []netip.Addr // those that a machine can have, within the CIDRs
	outside  netip.Addr   // one that is outside the CIDRs
	mistyped string       // a word with digits that is no IP
}

// add adds the IPs among the words, and returns those that it has added to addrs.
func (s *ips) add(words []string, cidrs []netip.Prefix) []netip.Addr {
	before := len(s.addrs)
	for _, word := range words {
		addr, isIP := parseIP(word)
		isWithin := len(cidrs) == 0 || slices.ContainsFunc(cidrs, func(cidr netip.Prefix) bool { return cidr.Contains(addr) })
		switch {
		case isSubnet(word), !isIP && strings.ContainsFunc(word, unicode.IsDigit):
			s.mistyped = word
		case !canBeOfMachine(addr):
		case isWithin:
			s.addrs = append(s.addrs, addr)
		default:
			s.outside = addr
		}
	}
	return s.addrs[before:]
}

// The ranges that have masks such as 255.255.255.0, and suffixes such as ::32, which dnsmasq completes with a prefix.
var masks, suffixes = netip.MustParsePrefix("255.0.0.0/8"), netip.MustParsePrefix("::/64")

// canBeOfMachine is also false for the zero value, a link-local IP and 0.0.0.0.
func canBeOfMachine(addr netip.Addr) bool {
	return addr.IsGlobalUnicast() && !masks.Contains(addr) && !suffixes.Contains(addr)
}

// isSubnet is true for 192.168.10.0/24. In a subnet of one or two IPs, a machine can have the first.
func isSubnet(word string) bool {
	prefix, err := netip.ParsePrefix(word)
	return err == nil && prefix == prefix.Masked() && prefix.Bits() < prefix.Addr().BitLen()-1
}

// prefixLength matches the end of 192.168.10.31/24 and of 192.168.10.31/255.255.255.0.
var prefixLength = regexp.MustCompile(`/(\d{1,3}|255(\.\d{1,3}){3})$`)

// parseIP parses an IP, and drops its prefix length and its zone.
func parseIP(word string) (_ netip.Addr, isIP bool) {
	if strings.Contains(word, "/") {
		word = prefixLength.ReplaceAllString(word, "")
	}
	addr, err := netip.ParseAddr(word)
	return addr.WithZone("").Unmap(), err == nil
}

func isMachine(words []string) bool { return hasIP(words) && len(findMACs(words)) > 0 }

func hasIP(words []string) bool {
	return slices.ContainsFunc(words, func(word string) bool {
		_, isIP := parseIP(word)
		return isIP
	})
}
