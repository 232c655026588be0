// SPDX-License-Identifier: Apache-2.0

package machinelist

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// Outside a table that is read by its columns, an IP is the machine's if it has a known label. An IP without a label counts
// only if nothing says what else it may be: it has no unknown header above it and no word before it that all lines repeat,
// and it stands where the other machines have theirs. So a title that these lists lack causes a refusal.

// plainTitles are the titles of columns without IPs, besides macTitles. They cover arp, also Cisco's, virsh and dhcp-lease-list.
var plainTitles = []string{
	"vm", "vmname", "name", "hostname", "type", "hwtype", "hardwareaddr", "flags", "mask", "iface", "interface", "device",
	"age", "agemin", "protocol", "expirytime", "clientidorduid", "validuntil", "manufacturer",
}

var (
	macTitle    = regexp.MustCompile(`(?i)\b(mac|hw|hardware|physical)[ _-]?(add?r\w*)?\b`)
	plainTitle  = `(,|` + strings.Join(slices.Concat(macTitles, plainTitles), "|") + `)`
	knownHeader = regexp.MustCompile(`^` + plainTitle + `*(internetaddress|` + strings.Join(ipTitles, "|") + `)` + plainTitle + `*$`)
	cellBorder  = regexp.MustCompile(`[,;|{\t]|  `)
)

// isKnownHeader reports whether a line has only known titles, of which one is that of the machines' IPs.
func isKnownHeader(line string) bool {
	cells := cellBorder.Split(line, -1)
	for i := range cells {
		cells[i] = fold(cells[i])
	}
	return knownHeader.MatchString(strings.Join(cells, ","))
}

// ipLabels are the labels of a machine's IP besides ipTitles, in the form of fold.
var ipLabels = []string{
	"addr", "ip4", "ip6", "ipv4addr", "ipv6addr", "inet", "inet6", "fixedaddress6", "activeaddress",
	"ansiblehost", "ansiblesshhost", "guestip", "vmip", "lanip", "privateip",
}

func isLabelOfIP(label string) bool {
	return slices.Contains(ipTitles, fold(label)) || slices.Contains(ipLabels, fold(label))
}

var (
	// assignment matches the end of the text before a value: the key and the sign.
	assignment = regexp.MustCompile(`([[:alpha:]][\w.-]*)["']?\s*([=:>])[\s"'\[{]*$`)
	// earlierFields matches the cells and the values before the last words of a text.
	earlierFields = regexp.MustCompile(`.*(` + cellBorder.String() + `|[:=] *\S+ )`)
	// plainWord matches what lines may repeat before their IPs: a tag of dnsmasq, and the protocol in Cisco's arp.
	plainWord = regexp.MustCompile(`^(set|tag|net|id):|^Internet$`)
)

// findLabels returns the labels of the usable IPs in a line, and the words that lead up to the first of these IPs. The
// first word of the line can be the machine's name, so it is a label only if it is known or the MAC address has one too.
func findLabels(content string) (labels, lead []string) {
	if strings.Contains(content, "dhcp-host") { // All its IPs are the host's, in any order.
		return []string{"ip"}, nil
	}
	var firstWord string
	isMACLabelled, isFirstIP, start, end := false, true, 0, 0 // start is the end of the previous address
	for _, word := range splitWords(content) {
		at := end + strings.Index(content[end:], word)
		end = at + len(word)
		addr, isIP := parseIP(word)
		if !isIP && !isMAC(word) {
			continue
		}
		before := splitWords(earlierFields.ReplaceAllString(strings.TrimRight(content[start:at], " \t,;|:=\"'`([{"), ""))
		if isFirstIP && canBeOfMachine(addr) {
			lead, isFirstIP = before, false
		}
		switch match := assignment.FindStringSubmatch(content[start:at]); {
		case !isIP:
			isMACLabelled = match != nil
		case !canBeOfMachine(addr):
		case match != nil && start == 0 && fold(content[:at]) == fold(match[1]) && !isLabelOfIP(match[1]):
			firstWord = match[1]
		case match != nil && match[2] != ":":
			labels = append(labels, match[1])
		case match != nil || isLabelOfIP(cellAt(before, len(before)-1)): // "fixed-address" is known, and "Remote IP:" is not.
			labels = append(labels, strings.Join(before, " "))
		}
		start = end
	}
	if firstWord != "" && isMACLabelled {
		labels = append(labels, firstWord)
	}
	return labels, lead
}

func describeUnknownLabel(label string) string {
	return fmt.Sprintf(`has the unknown label %.50q; if that IP is the machine's own, change the label to "ip"`, label)
}

// checkBareIPs returns an error if the IPs without a label may not be the machines' own.
func checkBareIPs(lines []line) error {
	bare := slices.DeleteFunc(slices.Clone(lines), func(l line) bool { return len(l.labels) > 0 || !l.hasMAC() || !l.hasIP() })
	for _, l := range bare {
		if l.titles.Line == 0 || l.titles.areKnown {
			continue
		}
		advice := "delete that line if it is no header"
		if strings.ContainsAny(l.titles.text, ",;\t") {
			advice = "name the columns with --mac-column and --ip-column, or " + advice
		}
		return fmt.Errorf("%s seems to be a header with unknown titles, so the IPs below it may not be the machines' own; %s", l.titles.Row, advice)
	}
	if len(bare) == 0 || bare[0].titles.areKnown {
		return checkPlaces(bare)
	}
	lastWord := func(l line) string { return cellAt(l.lead, len(l.lead)-1) }
	word := lastWord(bare[0])
	isName := (len(bare) == 1 && len(bare[0].lead) == 1) || slices.ContainsFunc(bare, func(l line) bool { return lastWord(l) != word })
	if !isName && strings.ContainsFunc(word, unicode.IsLetter) && !plainWord.MatchString(word) {
		return fmt.Errorf("the IP in %s %s", bare[0].Row, describeUnknownLabel(word))
	}
	return checkPlaces(bare)
}

// noIP are the words that stand in place of an IP, or before an outdated one.
var noIP = []string{"", "dhcp", "dynamic", "auto", "none", "unknown", "na", "tbd", "was", "old"}

// findPlace returns the place of an IPv4 address without a label: its distance from the MAC address, and whether it has
// words in its cell. Only the places of one layout can be compared. There is none if only names stand between a leading
// MAC address and the IP, because the order is free in the hosts of dnsmasq.
func findPlace(content string) (layout, place string, exists bool) {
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
		layout, distance, hasWords := separator, ip-mac, slices.ContainsFunc(splitWords(cells[ip]), isProse)
		switch separator {
		case "\t": // Tabs may also just align the words.
			layout = strings.Repeat(separator, len(cells))
		case " ": // A name can have several words.
			distance = min(distance, 2)
		}
		isFree := mac == 0 && ip > 1 && (separator == "," || separator == " ") && !hasWords &&
			!slices.ContainsFunc(cells[1:ip], func(cell string) bool { return slices.Contains(noIP, fold(cell)) })
		return layout, fmt.Sprint(distance, hasWords), !isFree && (separator != " " || ip > mac)
	}
	return "", "", false
}

// checkPlaces returns an error if two machines have their IPs in different places.
func checkPlaces(lines []line) error {
	firstRows, places := map[string]Row{}, map[string]string{}
	for _, l := range lines {
		switch layout, place, exists := findPlace(l.content); {
		case !exists || len(l.addrs) == 0 || l.ended != "":
		case places[layout] == "":
			firstRows[layout], places[layout] = l.Row, place
		case places[layout] != place:
			return fmt.Errorf("the IP in %s stands in another place than that in %s, so one of them may not be the machine's", l.Row, firstRows[layout])
		}
	}
	return nil
}
