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
	return regexp.MustCompile(`(?i)((\b|_)` + label + `[ \t]*[=>]|[^a-z]` + label + `["']?:|\b(next-server|option [\w.-]+|via|netmask|range6?|subnet6?) |<ip address=)` +
		`([ \t,"'\[]*` + ip + `)+`)
}()

// libvirtNetwork matches a network of libvirt. Its machines are the elements <host>, and its other addresses are the bridge's.
var libvirtNetwork = regexp.MustCompile(`(?m)^\s*<network[ >]`)

// dnsmasqLease matches a line of dnsmasq.leases, which begins with the time of expiry.
var dnsmasqLease = regexp.MustCompile(`^\d{10} [[:xdigit:]:]{17} [\d.]+ \S+ \S+$`)

// line is a line of a file without a header.
type line struct {
	entry
	// content lacks the comments, and the IPs that are known to be others'.
	content string
	indent  int
	// isNested is true if the line is indented more than the file's first one, or stands between braces.
	isNested bool
	// keyword is its first word, labels are those of its IPs, and lead are the words before its first IP.
	keyword      string
	labels, lead []string
	titles       titles
}

// titles is the line that may be the header of the lines below it. Its zero value stands for none.
type titles struct {
	Row
	text     string
	areKnown bool
}

func (l line) hasMAC() bool { return len(l.macs) > 0 }
func (l line) hasIP() bool  { return len(l.addrs) > 0 || l.outside.IsValid() }

// readLines reads a file without a header, such as the configuration of dnsmasq or the output of ip neigh.
func readLines(text string, o Options) ([]entry, error) {
	code := comment.ReplaceAllStringFunc(text, func(c string) string { return " " + strings.Repeat("\n", strings.Count(c, "\n")) })
	if err := checkLayout(code); err != nil {
		return nil, err
	}
	var lines []line
	var faults []string
	originals, margin, braces := strings.Split(text, "\n"), -1, 0
	above, isOfLibvirt := titles{}, libvirtNetwork.MatchString(code)
	for i, content := range strings.Split(code, "\n") {
		if isOfLibvirt && !strings.Contains(originals[i], "<host ") {
			continue
		}
		l := line{entry: entry{Row: Row{Line: i + 1}}, titles: above, indent: len(content) - len(strings.TrimLeft(content, " \t"))}
		content = otherIPs.ReplaceAllStringFunc(content, dropIPs)
		words := splitWords(content)
		if margin < 0 && len(words) > 0 {
			margin = l.indent
		}
		l.isNested = l.indent > margin || braces > 0
		braces += strings.Count(content, "{") - strings.Count(content, "}")
		l.read(content, o)

		hasAddress := l.hasMAC() || hasIP(words) || l.mistyped != ""
		uncommented := splitWords(strings.ReplaceAll(originals[i], "#", " "))
		// A header may be a comment, or follow a preamble or another table. Then only the title of the MAC addresses shows it.
		isFirstText := len(lines) == 0 && above.Line == 0 && fold(content) != ""
		if !hasAddress && !isMachine(uncommented) && (isFirstText || macTitle.MatchString(originals[i])) {
			above = titles{l.Row, originals[i], isKnownHeader(originals[i])}
		}
		switch {
		case hasAddress:
		case isMachine(uncommented): // A spreadsheet writes #N/A for a missing name.
			l.markCommentedOut("its addresses are in a comment", uncommented, o.CIDRs)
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
	if len(faults) > 0 {
		return nil, errors.New(strings.Join(faults, "\n"))
	}
	if err := checkBareIPs(lines); err != nil {
		return nil, err
	}
	entries := make([]entry, len(lines))
	for i, l := range lines {
		entries[i] = l.entry
	}
	return entries, nil
}

func (l *line) read(content string, o Options) {
	words := splitWords(content)
	l.content, l.keyword, l.macs = content, cellAt(words, 0), findMACs(words)
	l.labels, l.lead = findLabels(content)
	l.add(words, o.CIDRs)
	isSpelledAsMAC := func(word string) bool { return strings.ContainsAny(word, ":-.") && isMAC(word) }
	switch unknown := slices.IndexFunc(l.labels, func(label string) bool { return !isLabelOfIP(label) }); {
	case !l.hasMAC() || len(l.addrs) == 0:
	case unknown >= 0:
		l.fault = "its IP " + describeUnknownLabel(l.labels[unknown])
	case !slices.ContainsFunc(words, isSpelledAsMAC) && !l.titles.areKnown && !macTitle.MatchString(content):
		l.fault = "its 12 hexadecimal digits may be an ID; if they are a MAC address, write it with colons"
	}
	var mention string
	l.ended, mention = findEndInLine(content)
	l.isEndUnsure = true // Only a header says for certain what a word is about.
	if mention != "" {
		l.addDoubt(fmt.Sprintf("it has the word %q; delete the line if that is about the machine", mention))
	}
	if dnsmasqLease.MatchString(content) || (l.titles.areKnown && expiryTitle.MatchString(l.titles.text)) {
		for _, word := range words { // These lists have no other date.
			l.addDoubt(doubtExpiry(word, o.Now))
		}
	}
	if !isLikeIPv4(l.mistyped) { // Names, times and MAC addresses have digits too.
		l.mistyped = ""
	}
	l.ipText = l.mistyped
}

func dropIPs(text string) string {
	words := slices.DeleteFunc(splitWords(text), func(word string) bool { return hasIP([]string{word}) })
	return " " + strings.Join(words, " ") + " "
}

// continues reports whether l is indented, and adds an IP or a state to the line above.
func (l line) continues(above line) bool {
	return above.hasMAC() && l.indent > above.indent+1 && (!l.hasMAC() || slices.Equal(l.macs, above.macs)) && (l.hasIP() || l.ended != "")
}

// findSplitEntry returns two lines that belong to one entry. Reading the other lines of such a file would give only a
// part of its machines.
//
// One sign is a line that continues the line above. The other is a line with only a MAC address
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
		if i > 0 && l.continues(lines[i-1]) {
			return lines[i-1].Row, l.Row, true
		}
		switch {
		case l.hasMAC() && l.hasIP():
			whole, half = whole+1, line{}
		case l.hasMAC() && half.hasIP(), l.hasIP() && half.hasMAC():
			areEntries := l.keyword == half.keyword && beginsEntry[l.keyword]
			if (l.isNested || half.isNested) && !areEntries {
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
	for _, word := range words {
		switch addr, _ := parseIP(word); {
		case !canBeOfMachine(addr) || !addr.Is4() || addr == first:
		case first.IsValid():
			return first, addr
		default:
			first = addr
		}
	}
	return first, second
}
