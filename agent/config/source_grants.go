// SPDX-License-Identifier: Apache-2.0

package config

import (
	"fmt"
	"net/netip"
	"regexp"
	"strings"
	"unicode"
)

// maxSourceGrants limits the rules of a node, which has one for each grant of each pod.
const maxSourceGrants = 100

// SourceGrant allows the pods of a namespace to send from a range of addresses.
type SourceGrant struct {
	Namespace string
	Range     netip.Prefix
}

// SourceGrants is the value of the setting allowed-sources.
type SourceGrants []SourceGrant

// String returns the text that parseSourceGrants reads.
func (g SourceGrants) String() string {
	entries := make([]string, len(g))
	for i, grant := range g {
		entries[i] = grant.Namespace + "=" + grant.Range.String()
	}
	return strings.Join(entries, ",")
}

var spacedEqualsSign = regexp.MustCompile(`[ \t]*=[ \t]*`)

// parseSourceGrants parses a list of NAMESPACE=CIDR, with or without brackets and quotes.
func parseSourceGrants(text string) (grants SourceGrants, err error) {
	isSeparator := func(c rune) bool { return strings.ContainsRune(`,;[]"'`, c) || unicode.IsSpace(c) }
	for entry := range strings.FieldsFuncSeq(spacedEqualsSign.ReplaceAllString(text, "="), isSeparator) {
		if len(grants) == maxSourceGrants {
			return nil, fmt.Errorf("the list has more than %d entries; use fewer and larger ranges", maxSourceGrants)
		}
		grant, err := parseSourceGrant(entry)
		if err != nil {
			return nil, err
		}
		grants = append(grants, grant)
	}
	return grants, nil
}

func parseSourceGrant(entry string) (g SourceGrant, err error) {
	namespace, cidr, hasBoth := strings.Cut(entry, "=")
	if !hasBoth {
		return g, fmt.Errorf("%q is not NAMESPACE=CIDR; write each entry like vpn=192.168.50.0/24", entry)
	}
	if g.Namespace, err = parseNamespace(strings.ToLower(namespace)); err != nil {
		return g, err
	}
	g.Range, err = netip.ParsePrefix(cidr)
	if addr, addrErr := netip.ParseAddr(cidr); addrErr == nil && addr.Zone() == "" {
		g.Range, err = addr.Prefix(addr.BitLen())
	}
	switch {
	case err != nil || g.Range.Addr().Is4In6():
		return g, fmt.Errorf("%q is not a CIDR; write each entry like vpn=192.168.50.0/24", cidr)
	case g.Range != g.Range.Masked():
		return g, fmt.Errorf("%s has host bits set; write %s for the range, or %s for one address", g.Range, g.Range.Masked(), g.Range.Addr())
	}
	return g, nil
}
