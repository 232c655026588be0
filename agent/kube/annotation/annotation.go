// SPDX-License-Identifier: Apache-2.0

// Package annotation has the keys of Allod's annotations, and parses their values. It does not decide
// what a value means for a pod or a Service.
package annotation

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"unicode"

	kjson "sigs.k8s.io/json"

	"github.com/allod/allod/ipam/pool"
)

// The keys.
const (
	Prefix        = "ipam.allod.io/"
	IPv4PoolsKey  = Prefix + "ipv4pools"
	IPv6PoolsKey  = Prefix + "ipv6pools"
	AddrsKey      = Prefix + "ipAddrs"    // not on namespaces
	ReplicaIPsKey = Prefix + "replicaIPs" // only on pods
	FamiliesKey   = Prefix + "ipFamilies" // not on Services
	NetworksKey   = Prefix + "networks"   // not on Services
	StickyKey     = Prefix + "sticky"     // not on Services
	PinnedKey     = Prefix + "pinned"     // not on Services
	SharingKey    = Prefix + "sharingKey" // only on Services
)

// MaxSize and MaxItems limit the size of an annotation, because everybody who may create pods
// can write one.
const (
	MaxSize  = 8 << 10
	MaxItems = 64
)

// Ours reports whether a key has our prefix, in upper or lower case. So a misspelt key is refused, not
// overlooked.
func Ours(key string) bool { return strings.HasPrefix(strings.ToLower(key), Prefix) }

// Unknown returns an error for each annotation that has our prefix and is not among the known ones. whose names
// the annotated object and begins each message.
func Unknown(whose string, annotations map[string]string, known ...string) error {
	var errs []error
	for _, key := range slices.Sorted(maps.Keys(annotations)) {
		if Ours(key) && !slices.Contains(known, key) {
			errs = append(errs, fmt.Errorf("%s annotation %s: unknown annotation; use one of %s", whose, key, strings.Join(known, ", ")))
		}
	}
	return errors.Join(errs...)
}

// JSON returns the value of an annotation without the byte order mark that an editor may have put first. It
// refuses a value longer than MaxSize, and does not check the syntax.
func JSON(name, value string) ([]byte, error) {
	if len(value) > MaxSize {
		return nil, fmt.Errorf("%s: longer than %d bytes", name, MaxSize)
	}
	return []byte(strings.TrimPrefix(value, "\ufeff")), nil
}

// Strings reads a list of distinct, non-empty strings. The value is a JSON list, or plain entries with commas,
// semicolons or blanks between them. Errors begin with name, the annotation's name.
func Strings(name, value string) ([]string, error) {
	list, err := splitList(name, value)
	if err != nil {
		return nil, err
	}
	if len(list) == 0 || len(list) > MaxItems {
		return nil, fmt.Errorf("%s: %d entries; want 1 to %d", name, len(list), MaxItems)
	}
	for i, s := range list {
		if strings.TrimSpace(s) != s || s == "" {
			return nil, fmt.Errorf("%s: entry %d is empty or has spaces around it", name, i)
		}
		if slices.Contains(list[:i], s) {
			return nil, fmt.Errorf("%s: %.260q is listed twice", name, s)
		}
	}
	return list, nil
}

// splitList returns the entries of a list. A value that looks like JSON must be a valid JSON list, so that
// a forgotten quote does not end up in a name.
func splitList(name, value string) ([]string, error) {
	text, err := JSON(name, strings.TrimFunc(value, IsBlank))
	if err != nil {
		return nil, err
	}
	if !bytes.ContainsAny(text, `[]{}"'`) && string(text) != "null" {
		return strings.FieldsFunc(string(text), func(c rune) bool { return c == ',' || c == ';' || IsBlank(c) }), nil
	}
	var list []string
	if err := json.Unmarshal(text, &list); err != nil || list == nil {
		return nil, fmt.Errorf(`%s: want a JSON list of strings such as ["a", "b"], or plain values such as a, b%s`, name, Because(text, err))
	}
	return list, nil
}

// IsBlank reports whether c is white space or a byte order mark.
func IsBlank(c rune) bool { return unicode.IsSpace(c) || c == '\ufeff' }

// Because returns the position and kind of a JSON syntax error, to be added to a message. It
// returns "" if text is valid JSON of the wrong type.
func Because(text []byte, err error) string {
	isSyntaxError, offset := kjson.SyntaxErrorOffset(err) // the offset is just after the wrong byte
	if !isSyntaxError {
		return ""
	}
	return fmt.Sprintf("; %v, at %.20q", err, text[max(offset, 1)-1:])
}

// Word returns the entry of words that value names. It ignores case, and blanks and quotes around the value,
// so that a JSON string works too.
func Word(name, value string, words ...string) (string, error) {
	word := strings.Trim(strings.TrimSpace(strings.TrimPrefix(value, "\ufeff")), `"'`)
	if i := slices.IndexFunc(words, func(w string) bool { return strings.EqualFold(w, word) }); i >= 0 {
		return words[i], nil
	}
	return "", fmt.Errorf("%s: %.40q; want one of %s", name, value, strings.Join(words, ", "))
}

// Families is Strings for a list of address families.
func Families(name, value string) ([]pool.Family, error) {
	list, err := Strings(name, value)
	if err != nil {
		return nil, err
	}
	var families []pool.Family
	for _, s := range list {
		switch s {
		case pool.V4.String():
			families = append(families, pool.V4)
		case pool.V6.String():
			families = append(families, pool.V6)
		default:
			return nil, fmt.Errorf("%s: %q is neither IPv4 nor IPv6", name, s)
		}
	}
	return families, nil
}

// Addrs is Strings for a list of addresses.
func Addrs(name, value string) ([]netip.Addr, error) {
	list, err := Strings(name, value)
	if err != nil {
		return nil, err
	}
	var addrs []netip.Addr
	for _, s := range list {
		a, ok := parseAddr(s)
		if !ok {
			return nil, fmt.Errorf("%s: %.80q is not an IPv4 or IPv6 address", name, s)
		}
		if slices.Contains(addrs, a) {
			return nil, fmt.Errorf("%s: %s is listed twice", name, a)
		}
		addrs = append(addrs, a)
	}
	return addrs, nil
}

// parseAddr accepts what Multus does in "ips". It drops a prefix length, because the network decides that.
func parseAddr(text string) (_ netip.Addr, ok bool) {
	if p, err := netip.ParsePrefix(text); err == nil {
		return p.Addr().Unmap(), true
	}
	a, err := netip.ParseAddr(text)
	return a.Unmap(), err == nil && a.Zone() == ""
}
