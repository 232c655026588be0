// SPDX-License-Identifier: Apache-2.0

package plugin

import (
	"errors"
	"fmt"
	"net/netip"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"unicode"
)

// This file has the parsers of single fields. Each takes the decoded JSON and returns the value for
// Conf. newSetter puts the field's name in front of an error. So the error of a parser that is passed
// to newSetter starts with the rest of the path, such as "[0].gw: ", or with ": " for the field itself.

// maxSocketPath is the size of sockaddr_un's path in bytes, without the closing NUL.
const maxSocketPath = 107

const ipamName = "allod"

func parseIPAMType(s string) (string, error) {
	if s != ipamName {
		return "", fmt.Errorf(": %s, want %q", quoteShort(s), ipamName)
	}
	return s, nil
}

// oneOf returns a parser that accepts only the allowed values.
func oneOf[T ~string](allowed ...T) func(string) (T, error) {
	return func(s string) (T, error) {
		if slices.Contains(allowed, T(s)) {
			return T(s), nil
		}
		var names []string
		for _, a := range allowed {
			names = append(names, string(a))
		}
		return "", fmt.Errorf(": %s, want one of %s", quoteShort(s), strings.Join(names, ", "))
	}
}

// parseFamilies accepts IPv4 and IPv6 in any letter case, each at most once.
func parseFamilies(names []string) ([]Family, error) {
	if len(names) == 0 {
		return nil, errors.New(": empty, want IPv4, IPv6 or both")
	}
	var fs []Family
	for i, n := range names {
		for _, f := range []Family{IPv4, IPv6} {
			if strings.EqualFold(strings.TrimSpace(n), string(f)) {
				n = string(f) // the usual spelling, which is the only one that oneOf accepts
			}
		}
		f, err := oneOf(IPv4, IPv6)(n)
		if err != nil {
			return nil, fmt.Errorf("[%d]%w", i, err)
		}
		if slices.Contains(fs, f) {
			return nil, fmt.Errorf("[%d]: %s twice", i, f)
		}
		fs = append(fs, f)
	}
	return fs, nil
}

// newPoolsParser returns the parser of a list of pools of family f.
func newPoolsParser(f Family) func([]string) ([]string, error) {
	return func(names []string) ([]string, error) {
		var ps []string
		for i, n := range names {
			p, err := parsePoolName(n, f)
			if err != nil {
				return nil, fmt.Errorf("[%d]: %w", i, err)
			}
			ps = append(ps, p)
		}
		return ps, nil
	}
}

// parsePoolName accepts the name of an IPPool, "pool/range", or a CIDR of family f. It returns the CIDR in
// canonical form.
func parsePoolName(s string, f Family) (string, error) {
	s = strings.TrimSpace(s)
	name, rangeName, hasSlash := strings.Cut(s, "/")
	_, err := netip.ParseAddr(name)
	isPoolName := err != nil && isDNSSubdomain(name)
	isMistypedCIDR := hasSlash && strings.Contains(name, ".") && strings.Trim(s, "0123456789./") == ""
	switch {
	case !hasSlash && !isPoolName:
		return "", fmt.Errorf("%s is neither a pool's name nor a CIDR", quoteShort(s))
	case !hasSlash:
		return s, nil
	case isPoolName && !isMistypedCIDR:
		if !isDNSLabel(rangeName) {
			return "", fmt.Errorf("%s is not pool/range: the name of a range has %s", quoteShort(s), labelRule)
		}
		return s, nil
	}
	p, err := parseCIDR(s)
	if err != nil {
		return "", err
	}
	if familyOf(p.Addr()) != f {
		return "", fmt.Errorf("%s is %s", p, familyOf(p.Addr()))
	}
	return p.String(), nil
}

// jsonRoute is a route in the configuration.
type jsonRoute struct {
	Dst      string  `json:"dst"`
	GW       string  `json:"gw"`
	MTU      uint32  `json:"mtu"`
	AdvMSS   uint32  `json:"advmss"`
	Priority uint32  `json:"priority"`
	Table    *uint32 `json:"table"`
	Scope    *uint8  `json:"scope"`
}

// parseRoutes never returns nil: an empty list in the configuration means no routes, and nil
// means the implied routes.
func parseRoutes(rs []jsonRoute) ([]Route, error) {
	out := make([]Route, 0, len(rs))
	for i, r := range rs {
		dst, err := parseCIDR(r.Dst)
		if err != nil {
			return nil, fmt.Errorf("[%d].dst: %w", i, err)
		}
		route := Route{
			Dst: dst, MTU: int(r.MTU), AdvMSS: int(r.AdvMSS), Priority: int(r.Priority),
			Table: toInt(r.Table), Scope: toInt(r.Scope),
		}
		if r.GW != "" {
			gw, err := parseAddress(r.GW)
			if err != nil {
				return nil, fmt.Errorf("[%d].gw: %w", i, err)
			}
			if familyOf(gw) != familyOf(dst.Addr()) {
				return nil, fmt.Errorf("[%d].gw: %s is %s, dst is not", i, gw, familyOf(gw))
			}
			route.Gateway = gw
		}
		out = append(out, route)
	}
	return out, nil
}

func toInt[T uint8 | uint32](v *T) *int {
	if v == nil {
		return nil
	}
	i := int(*v)
	return &i
}

func parseNameservers(list []string) ([]string, error) {
	for i, s := range list {
		// A nameserver may be link-local, with a zone, as in resolv.conf.
		list[i] = strings.TrimSpace(s)
		if _, err := netip.ParseAddr(list[i]); err != nil {
			return nil, fmt.Errorf("[%d]: %s is not an address", i, quoteShort(s))
		}
	}
	return list, nil
}

func parseWord(s string) (string, error) {
	if err := checkWord(s); err != nil {
		return "", fmt.Errorf(": %w", err)
	}
	return s, nil
}

func parseWords(list []string) ([]string, error) {
	for i, s := range list {
		if err := checkWord(s); err != nil {
			return nil, fmt.Errorf("[%d]: %w", i, err)
		}
	}
	return list, nil
}

// checkWord accepts a value that is a single word in resolv.conf.
func checkWord(s string) error {
	bad := func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) }
	if s == "" || strings.ContainsFunc(s, bad) {
		return fmt.Errorf("%s is empty or has spaces", quoteShort(s))
	}
	return nil
}

func parseAbsolutePath(s string) (string, error) {
	if !filepath.IsAbs(s) || strings.ContainsRune(s, 0) {
		return "", fmt.Errorf(": %s is not an absolute path", quoteShort(s))
	}
	return filepath.Clean(s), nil
}

func parseSocketPath(s string) (string, error) {
	s, err := parseAbsolutePath(s)
	if err != nil {
		return "", err
	}
	if len(s) > maxSocketPath {
		return "", fmt.Errorf(": longer than the %d bytes of a unix socket's path", maxSocketPath)
	}
	return s, nil
}

func parseNodeName(s string) (string, error) {
	if !isDNSSubdomain(s) {
		return "", fmt.Errorf(": %s is not a node's name (lower case letters, digits, '-' and '.')", quoteShort(s))
	}
	return s, nil
}

// parseAddressSpace accepts the same names as the field spec.addressSpace of a pool.
func parseAddressSpace(s string) (string, error) {
	switch {
	case s == "default":
		return "", errors.New(`: the default address space has no name; leave the field out`)
	case s != "" && !isDNSLabel(s):
		return "", fmt.Errorf(": %s is not the name of an address space (%s)", quoteShort(s), labelRule)
	}
	return s, nil
}

// parseStaticAddresses reads addresses with or without a prefix length. It drops the length,
// because ipam.mask decides the prefix. Repeated addresses count once.
func parseStaticAddresses(list []string) ([]netip.Addr, error) {
	if len(list) > maxStatic {
		return nil, fmt.Errorf("[%d]: %d addresses, at most %[1]d can be given", maxStatic, len(list))
	}
	var as []netip.Addr
	for i, s := range list {
		bare, length, found := strings.Cut(strings.TrimSpace(s), "/")
		if found {
			if _, err := netip.ParsePrefix(bare + "/" + length); err != nil {
				return nil, fmt.Errorf("[%d]: %s is neither an address nor an address with a prefix length", i, quoteShort(s))
			}
		}
		a, err := parseAddress(bare)
		if err != nil {
			return nil, fmt.Errorf("[%d]: %w", i, err)
		}
		if !slices.Contains(as, a) {
			as = append(as, a)
		}
	}
	return as, nil
}

func parseAddress(s string) (netip.Addr, error) {
	a, err := netip.ParseAddr(strings.TrimSpace(s))
	switch {
	case err != nil || a.Zone() != "":
		return netip.Addr{}, fmt.Errorf("%s is not an address", quoteShort(s))
	case a.IsUnspecified() || a.IsMulticast():
		return netip.Addr{}, fmt.Errorf("%s is not an address a host can have", quoteShort(s))
	}
	return a.Unmap(), nil
}

func parseCIDR(s string) (netip.Prefix, error) {
	p, err := netip.ParsePrefix(strings.TrimSpace(s))
	switch {
	case err != nil || p.Addr().Is4In6():
		return netip.Prefix{}, fmt.Errorf("%s is not a CIDR", quoteShort(s))
	case p != p.Masked():
		return netip.Prefix{}, fmt.Errorf("%s has host bits set; the network is %s", p, p.Masked())
	}
	return p, nil
}

func familyOf(a netip.Addr) Family {
	if a.Is4() {
		return IPv4
	}
	return IPv6
}

// isDNSSubdomain reports whether s is a DNS subdomain, like every name of a node or pool in Kubernetes.
func isDNSSubdomain(s string) bool {
	for label := range strings.SplitSeq(s, ".") {
		if label == "" || label[0] == '-' || label[len(label)-1] == '-' {
			return false
		}
		if strings.Trim(label, "abcdefghijklmnopqrstuvwxyz0123456789-") != "" {
			return false
		}
	}
	return len(s) <= 253
}

const labelRule = "at most 63 lower case letters, digits and '-'"

func isDNSLabel(s string) bool { return isDNSSubdomain(s) && len(s) <= 63 && !strings.Contains(s, ".") }

// quoteShort quotes a value for a message. It cuts a long value.
func quoteShort(s string) string {
	const most = 64
	if len(s) > most {
		return fmt.Sprintf("%q…", s[:most])
	}
	return fmt.Sprintf("%q", s)
}

// kindName returns the name of a Go kind in terms of JSON.
func kindName(k reflect.Kind) string {
	switch k {
	case reflect.Struct, reflect.Map:
		return "an object"
	case reflect.Slice:
		return "a list"
	case reflect.Bool:
		return "true or false"
	case reflect.Uint8:
		return "a whole number up to 255"
	case reflect.Uint32:
		return "a whole number up to 4294967295"
	default:
		return "a " + k.String()
	}
}

// maxStatic is the highest number of static addresses of one interface.
const maxStatic = 64
