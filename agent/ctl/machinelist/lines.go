// SPDX-License-Identifier: Apache-2.0

package machinelist

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"
)

// comment matches the comments of the usual configuration files, and fields with free text.
var comment = regexp.MustCompile(`(?m)#.*|<!--(?s:.*?)-->|(^|[ \t])(/\*(?s:.*?)\*/|//.*|;;; .*)|^[ \t]*(!.*|(?i:rem) .*|;[^;\n]*$)` +
	`|\b(?i:comment|descr|description|notes?)("?: *"[^"\n]*"|="[^"\n]*"|=[\w-]*|>[^<\n]*)`)

// otherIPs matches IPs whose label says that they are not the machine's. A word such as "router" can also be the
// machine's name, so it is a label only before a sign that assigns, and before a colon only within a line.
var otherIPs = func() *regexp.Regexp {
	const (
		subject = `(default|name|dhcp|next)?(gw|gateway|router|relay|dns|ntp|wins|tftp|server|subnet|range|scope|broadcast)s?`
		label   = subject + `[-_]?(servers?|ip|addr|address|id)?\d?`
		ip      = `(\d+(\.\d+){3}|[[:xdigit:]]*:[[:xdigit:]]*:[[:xdigit:]:]*)(/\d+)?`
	)
	return regexp.MustCompile(`(?i)((\b|_)` + label + `[=>]|[^a-z]` + label + `["']?:|\b(next-server|option [a-z-]+|via|netmask|range6?|subnet6?) |<ip address=)` +
		`([ \t,"'\[]*` + ip + `)+`)
}()

// labelledIPv4 matches an IPv4 address with its label. The first word of a line is no label, because it can be a name.
var labelledIPv4 = regexp.MustCompile(`\S[ \t,;{\[]+["'<]*([[:alpha:]][\w-]*)["']?[=:>][ "'\[]*\d+(\.\d+){3}`)

// line is a line of a file without a header.
type line struct {
	entry
	// indent also counts the dashes that stand for empty cells.
	indent int
	// isNested is true if the line is indented more than the file's first one, or stands between braces.
	isNested bool
	// keyword is its first word, and label that of its IPv4 address.
	keyword, label string
}

func (l line) hasMAC() bool { return len(l.macs) > 0 }
func (l line) hasIP() bool  { return len(l.addrs) > 0 || l.outside.IsValid() }

// readLines reads a file without a header, such as the configuration of dnsmasq or the output of ip neigh.
func readLines(text string, cidrs []netip.Prefix) ([]entry, error) {
	code := comment.ReplaceAllStringFunc(text, func(c string) string { return " " + strings.Repeat("\n", strings.Count(c, "\n")) })
	if err := checkLayout(code); err != nil {
		return nil, err
	}
	var lines []line
	var faults []string
	originals, margin, braces := strings.Split(text, "\n"), -1, 0
	for i, content := range strings.Split(code, "\n") {
		l := line{entry: entry{Row: Row{Line: i + 1}}, indent: len(content) - len(strings.TrimLeft(content, " \t-"))}
		content = otherIPs.ReplaceAllStringFunc(content, dropIPs)
		words := splitWords(content)
		if margin < 0 && len(words) > 0 {
			margin = l.indent
		}
		l.isNested = l.indent > margin || braces > 0
		braces += strings.Count(content, "{") - strings.Count(content, "}")
		l.read(words, cidrs)
		if match := labelledIPv4.FindStringSubmatch(content); match != nil {
			l.label = match[1]
		}

		hasAddress := l.hasMAC() || hasIP(words) || l.mistyped != ""
		switch {
		case hasAddress:
		case isMachine(splitWords(originals[i])): // A spreadsheet writes #N/A for a missing name.
			l.fault = "its addresses are in a comment"
		case len(lines) == 0 || fold(content) == "": // a title, a header or a rule
			continue
		default:
			l.ignored = "it names no machine"
		}
		lines = append(lines, l)
		if first, second := findTwoIPv4(words); second.IsValid() && len(l.macs) == 1 && len(l.addrs) > 0 && l.ended == "" {
			faults = append(faults, fmt.Sprintf("%s has several IPv4 addresses, %s and %s, and one may be a gateway or a server", l.Row, first, second))
		}
	}
	if first, second, isSplit := findSplitEntry(lines); isSplit {
		return nil, fmt.Errorf("the entries have several lines, such as the lines %d and %d, and import reads only entries of one line", first.Line, second.Line)
	}
	if err := checkLabels(lines); err != nil {
		return nil, err
	}
	if len(faults) > 0 {
		return nil, errors.New(strings.Join(faults, "\n"))
	}
	entries := make([]entry, len(lines))
	for i, l := range lines {
		entries[i] = l.entry
	}
	return entries, nil
}

func (l *line) read(words []string, cidrs []netip.Prefix) {
	l.keyword, l.macs, l.ended = cellAt(words, 0), findMACs(words), findEndInWords(words)
	l.add(words, cidrs)
	if !isLikeIPv4(l.mistyped) { // Names, times and MAC addresses have digits too.
		l.mistyped = ""
	}
	l.ipText = l.mistyped
}

func dropIPs(text string) string {
	words := slices.DeleteFunc(splitWords(text), func(word string) bool { return hasIP([]string{word}) })
	return " " + strings.Join(words, " ") + " "
}

// checkLabels returns an error if the IP of a machine has an unknown label, and that of another machine has not the same.
func checkLabels(lines []line) error {
	machines := slices.DeleteFunc(slices.Clone(lines), func(l line) bool { return !l.hasMAC() || !slices.ContainsFunc(l.addrs, netip.Addr.Is4) })
	unknown := slices.IndexFunc(machines, func(l line) bool { return l.label != "" && !slices.Contains(ipTitles, fold(l.label)) })
	if unknown < 0 {
		return nil
	}
	odd := machines[unknown]
	if other := slices.IndexFunc(machines, func(l line) bool { return l.label != odd.label }); other >= 0 {
		return fmt.Errorf("the IP in %s has the label %.50q, unlike that in %s, so one of them may not be the machine's", odd.Row, odd.label, machines[other].Row)
	}
	return nil
}

// findSplitEntry returns two lines that belong to one entry. Reading the other lines of such a file would give only a
// part of its machines.
//
// One sign is an indented line that adds an IP or a state to the line above. The other is a line with only a MAC address
// next to one with only an IP. A flat list can have such a pair by chance. So there the pairs must be the majority, and a
// line that begins like a whole entry is one.
func findSplitEntry(lines []line) (first, second Row, isSplit bool) {
	beginsEntry := map[string]bool{}
	for _, l := range lines {
		beginsEntry[l.keyword] = beginsEntry[l.keyword] || (l.hasMAC() && l.hasIP())
	}
	var half line
	pairs, whole := 0, 0
	for i, l := range lines {
		if i > 0 && lines[i-1].hasMAC() && l.indent > lines[i-1].indent+1 && !l.hasMAC() && (l.hasIP() || l.ended != "") {
			return lines[i-1].Row, l.Row, true
		}
		switch {
		case l.hasMAC() && l.hasIP():
			whole, half = whole+1, line{}
		case l.hasMAC() && half.hasIP(), l.hasIP() && half.hasMAC():
			if l.isNested || half.isNested {
				return half.Row, l.Row, true
			}
			if !beginsEntry[half.keyword] && !beginsEntry[l.keyword] {
				pairs++
				first, second = cmp.Or(first, half.Row), cmp.Or(second, l.Row)
			}
			half = line{}
		case l.hasMAC() || l.hasIP():
			half = l
		}
	}
	return first, second, pairs > whole
}

func isLikeIPv4(word string) bool {
	return strings.Count(word, ".") >= 2 && strings.Trim(word, "0123456789./-") == ""
}

// findTwoIPv4 returns the first IPv4 address and a different one. Each is zero if there is none. Those outside --cidr
// count too, because the one inside may be the DNS server of a machine outside.
func findTwoIPv4(words []string) (first, second netip.Addr) {
	for _, addr := range new(ips).add(words, nil) {
		switch {
		case !addr.Is4() || addr == first:
		case first.IsValid():
			return first, addr
		default:
			first = addr
		}
	}
	return first, second
}
