// SPDX-License-Identifier: Apache-2.0

package machinelist

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

// Without a header, an IP is the machine's if it has a known label. If it has none, it must stand where the other
// machines have theirs, and not below the title of another device.

// ipLabels are the labels of a machine's IP besides ipTitles, in the form of fold.
var ipLabels = []string{
	"addr", "ip4", "ip6", "ipv4addr", "ipv6addr", "inet", "inet6", "fixedaddress6", "activeaddress", "dhcphost",
	"ansiblehost", "ansiblesshhost", "guestip", "vmip", "lanip", "privateip",
}

func isLabelOfIP(label string) bool {
	return slices.Contains(ipTitles, fold(label)) || slices.Contains(ipLabels, fold(label))
}

// assignment matches the end of the text before a value: the key and the sign.
var assignment = regexp.MustCompile(`([[:alpha:]][\w.-]*)["']?\s*[=:>][\s"'\[{]*$`)

// findLabels returns the labels of the usable IPs in a line. The first word of the line can be the machine's name, so it
// is a label only if the MAC address has one too.
func findLabels(content string) (labels []string) {
	var firstWord string
	isMACLabelled, start, end := false, 0, 0 // start is the end of the previous address
	for _, word := range splitWords(content) {
		at := end + strings.Index(content[end:], word)
		end = at + len(word)
		addr, isIP := parseIP(word)
		if !isIP && !isMAC(word) {
			continue
		}
		before := splitWords(content[start:at])
		switch match := assignment.FindStringSubmatch(content[start:at]); {
		case !isIP:
			isMACLabelled = match != nil
		case !canBeOfMachine(addr):
		case match != nil && start == 0 && fold(content[:at]) == fold(match[1]):
			firstWord = match[1]
		case match != nil:
			labels = append(labels, match[1])
		case isLabelOfIP(cellAt(before, len(before)-1)): // as in "fixed-address 192.168.10.31"
			labels = append(labels, before[len(before)-1])
		}
		start = end
	}
	if firstWord != "" && isMACLabelled {
		labels = append(labels, firstWord)
	}
	return labels
}

// layout is what lines have in common whose places can be compared.
type layout struct {
	separator string
	// width is the number of cells between tabs, which may also just align the words.
	width int
}

// place is where a line has its IPv4 address.
type place struct {
	// distance counts the cells from the MAC address.
	distance int
	hasWords bool
}

// noIP are the words that stand in place of an IP, or before an outdated one.
var noIP = []string{"", "dhcp", "dynamic", "auto", "none", "unknown", "na", "tbd", "was", "old"}

// findPlace returns the place of an IPv4 address without a label. There is none if the order of the fields is free, as
// in the hosts of dnsmasq, or if only names stand between a leading MAC address and the IP.
func findPlace(content string) (_ layout, _ place, exists bool) {
	for _, separator := range []string{",", ";", "|", "\t", " "} {
		cells := strings.Split(content, separator)
		if separator == " " {
			cells = splitWords(content)
		}
		mac := slices.IndexFunc(cells, func(cell string) bool { return slices.ContainsFunc(splitWords(cell), isMAC) })
		ip := slices.IndexFunc(cells, func(cell string) bool { first, _ := findTwoIPv4(splitWords(cell)); return first.IsValid() })
		if mac < 0 || ip < 0 || mac == ip {
			continue
		}
		l, p := layout{separator: separator}, place{ip - mac, slices.ContainsFunc(splitWords(cells[ip]), isProse)}
		switch separator {
		case "\t":
			l.width = len(cells)
		case " ": // A name can have several words.
			p.distance = min(p.distance, 2)
		}
		isFree := mac == 0 && ip > 1 && (separator == "," || separator == " ") && !p.hasWords &&
			!slices.ContainsFunc(cells[1:ip], func(cell string) bool { return slices.Contains(noIP, fold(cell)) })
		return l, p, !isFree && !strings.Contains(content, "dhcp-host") && (separator != " " || ip > mac)
	}
	return layout{}, place{}, false
}

// checkPlaces returns an error if two machines have their IPs in different places.
func checkPlaces(lines []line) error {
	type example struct {
		place place
		row   Row
	}
	examples := map[layout]example{}
	for _, l := range lines {
		if len(l.labels) > 0 || len(l.addrs) == 0 || l.ended != "" {
			continue
		}
		layout, place, exists := findPlace(l.content)
		switch first, isKnown := examples[layout]; {
		case !exists:
		case !isKnown:
			examples[layout] = example{place, l.Row}
		case first.place != place:
			return fmt.Errorf("the IP in %s stands in another place than that in %s, so one of them may not be the machine's", l.Row, first.row)
		}
	}
	return nil
}

var (
	macTitle    = regexp.MustCompile(`(?i)\b(mac|hardware|hw|physical|client-?id)`)
	stateTitle  = regexp.MustCompile(`(?i)\b(address)?(state|status)\b`)
	deviceTitle = regexp.MustCompile(`(?i)\b((vm)?host|esx\w*|hypervisor|node|vcenter|server|router|relay|bmc|ilo|idrac|ipmi)\b`)
)

// looseHeader is the header of a table whose cells are aligned with spaces, or separated by bars.
type looseHeader struct {
	hasBars bool
	// The columns are indexes of cells if it has bars, and otherwise of characters.
	state, expiry, device []int
}

// findLooseHeader returns the last header above the first machine, or the zero value.
func findLooseHeader(text string) looseHeader {
	var titles string
	top, _ := cutAtFirstMachine(text)
	for line := range strings.Lines(top) {
		if macTitle.MatchString(line) && !hasIP(splitWords(line)) {
			titles = line
		}
	}
	hasBars := strings.Contains(titles, "|")
	find := func(title *regexp.Regexp) (columns []int) {
		const most = 8
		for _, at := range title.FindAllStringIndex(titles, most) {
			column := utf8.RuneCountInString(titles[:at[0]])
			if hasBars {
				column = strings.Count(titles[:at[0]], "|")
			}
			columns = append(columns, column)
		}
		return columns
	}
	return looseHeader{hasBars, find(stateTitle), find(expiryTitle), find(deviceTitle)}
}

// listWordsBelow returns the words with which a line begins these columns. A word may be off by one character.
func (h looseHeader) listWordsBelow(columns []int, line string) (words []string) {
	for _, column := range columns {
		rest := cellAt(strings.Split(line, "|"), column)
		if !h.hasBars {
			characters := []rune(" " + line)
			from := min(max(column-1, 0), len(characters))
			_, rest, _ = strings.Cut(string(characters[from:]), " ")
			if length := utf8.RuneCountInString(strings.TrimLeft(rest, " ")); len(characters)-length > column+2 {
				continue
			}
		}
		words = append(words, cellAt(strings.Fields(rest), 0))
	}
	return words
}
