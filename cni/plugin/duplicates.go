// SPDX-License-Identifier: Apache-2.0

package plugin

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"unicode"
)

// duplicateKeys returns the paths of keys that occur twice in one JSON object with different
// meanings, such as "ipam.mask". encoding/json silently keeps the last value, even if the keys
// differ in letter case. In the top object only the keys in top count. The text must be valid
// JSON.
//
// The scanner is written by hand because it runs at every ADD: json.Decoder would make an ADD
// a twentieth slower.
func duplicateKeys(text []byte, top []string) []string {
	s := scanner{text: text, top: top}
	s.value()
	return s.found
}

type scanner struct {
	text  []byte
	at    int // index of the next byte
	top   []string
	path  []step
	found []string
}

// step is one element of a path: a key of an object, or an index of a list.
type step struct {
	key   []byte // nil: the step is an index
	index int
}

// value skips the next value and returns its text.
func (s *scanner) value() []byte {
	s.next(0)
	start := s.at
	switch {
	case start == len(s.text):
	case s.text[start] == '{':
		s.object()
	case s.text[start] == '[':
		s.at++
		for i := 0; s.next(']'); i++ {
			s.within(step{index: i})
		}
	case s.text[start] == '"':
		s.quoted()
	default: // a number, true, false or null
		if n := bytes.IndexAny(s.text[start:], ",]} \t\r\n"); n > 0 {
			s.at += n
		} else {
			s.at = len(s.text)
		}
	}
	return s.text[start:s.at]
}

func (s *scanner) within(to step) []byte {
	s.path = append(s.path, to)
	v := s.value()
	s.path = s.path[:len(s.path)-1]
	return v
}

func (s *scanner) object() {
	members := map[string][]byte{} // the first value of each key, folded
	s.at++
	for s.next('}') {
		key := s.quoted()
		before := len(s.found)
		value := s.within(step{key: key})
		if len(s.path) == 0 && !s.counts(key) {
			s.found = s.found[:before]
			continue
		}
		folded := fold(key)
		if first, ok := members[folded]; !ok {
			members[folded] = value
		} else if !isSameMeaning(string(key), first, value) {
			s.found = append(s.found, s.name(key))
		}
	}
}

// fold returns the same text for all keys that are equal under bytes.EqualFold.
func fold(key []byte) string {
	return string(bytes.Map(func(r rune) rune {
		least := r
		for other := unicode.SimpleFold(r); other != r; other = unicode.SimpleFold(other) {
			least = min(least, other)
		}
		return least
	}, key))
}

// next skips white space and separators. It returns false at the end of the text, and at the
// closing byte, which it also skips.
func (s *scanner) next(closing byte) bool {
	for ; s.at < len(s.text); s.at++ {
		switch s.text[s.at] {
		case ' ', '\t', '\r', '\n', ',', ':':
		case closing:
			s.at++
			return false
		default:
			return true
		}
	}
	return false
}

// quoted skips a string and returns its unescaped content.
func (s *scanner) quoted() []byte {
	start := s.at
	escaped := false
	for s.at++; s.at < len(s.text) && s.text[s.at] != '"'; s.at++ {
		if s.text[s.at] == '\\' {
			escaped = true
			s.at++
		}
	}
	s.at = min(s.at+1, len(s.text))
	raw := s.text[start:s.at]
	if escaped {
		var plain string
		_ = json.Unmarshal(raw, &plain) // the text is valid
		return []byte(plain)
	}
	return raw[1:max(1, len(raw)-1)]
}

// counts reports whether duplicates of a key of the top object, or below that key, are reported.
func (s *scanner) counts(key []byte) bool {
	for _, t := range s.top {
		if strings.EqualFold(t, string(key)) {
			return true
		}
	}
	return false
}

// name returns the path of a key in the current object.
func (s *scanner) name(key []byte) string {
	var b strings.Builder
	for _, step := range append(s.path, step{key: key}) {
		if step.key == nil {
			fmt.Fprintf(&b, "[%d]", step.index)
			continue
		}
		if b.Len() > 0 {
			b.WriteByte('.')
		}
		b.Write(step.key)
	}
	return b.String()
}

// equal reports whether two JSON texts have the same value.
func equal(a, b []byte) bool {
	if bytes.Equal(a, b) {
		return true
	}
	decode := func(text []byte) (v any) {
		dec := json.NewDecoder(bytes.NewReader(text))
		dec.UseNumber()
		_ = dec.Decode(&v) // the text is valid
		return v
	}
	return reflect.DeepEqual(decode(a), decode(b))
}

// isSameMeaning reports whether two JSON texts are spellings of one value of this key, such as
// "fd00::1" and "FD00::0001".
func isSameMeaning(key string, a, b []byte) bool {
	if equal(a, b) {
		return true
	}
	switch strings.ToLower(key) {
	case "ipam", "dns", "datastore", "runtimeconfig", "args", "cni":
		return isSameObject(a, b)
	case "ips":
		return isSameAfter(sortedAddresses, a, b)
	case "families":
		return isSameAfter(families, a, b)
	case "ipv4pools":
		return isSameAfter(pools(IPv4), a, b)
	case "ipv6pools":
		return isSameAfter(pools(IPv6), a, b)
	case "routes":
		return isSameAfter(routes, a, b)
	case "nameservers", "servers":
		return isSameAfter(staticAddresses, a, b)
	case "dst", "subnet":
		return isSameAfter(cidr, a, b)
	case "gw", "gateway", "rangestart", "rangeend":
		return isSameAfter(address, a, b)
	case "socket", "agentbinary", "lockfile", "statedir", "readyfile", "path", "kubeconfig":
		return isSameAfter(absolutePath, a, b)
	}
	return false
}

// isSameAfter reports whether the check of a field accepts both JSON texts, with the same result.
func isSameAfter[J, T any](check func(J) (T, error), a, b []byte) bool {
	var first, second T
	err := errors.Join(value(&first, check)("", a), value(&second, check)("", b))
	return err == nil && reflect.DeepEqual(first, second)
}

// isSameObject reports whether two JSON objects have the same keys, with values of the same meaning.
func isSameObject(a, b []byte) bool {
	var first, second map[string]json.RawMessage
	if errors.Join(json.Unmarshal(a, &first), json.Unmarshal(b, &second)) != nil || len(first) != len(second) {
		return false
	}
	for key, value := range first {
		if other, found := second[key]; !found || !isSameMeaning(key, value, other) {
			return false
		}
	}
	return true
}

func sortedAddresses(list []string) ([]netip.Addr, error) {
	addrs, err := staticAddresses(list)
	slices.SortFunc(addrs, netip.Addr.Compare)
	return addrs, err
}
