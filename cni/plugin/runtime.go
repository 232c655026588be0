// SPDX-License-Identifier: Apache-2.0

package plugin

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/allod/allod/cni/agentapi"
)

// A runtime can request addresses for one pod in three places, by the conventions of CNI:
// runtimeConfig (one key for each capability), args.cni, and CNI_ARGS. Their other keys, such
// as mac, portMappings, bandwidth and aliases, are for other plugins.

// staticList is a list of static addresses from one of the three places.
type staticList struct {
	from  string // the place, for messages
	addrs []netip.Addr
}

// filterFamily returns the part of s that belongs to family f.
func (s staticList) filterFamily(f Family) staticList {
	part := staticList{from: s.from}
	for _, a := range s.addrs {
		if familyOf(a) == f {
			part.addrs = append(part.addrs, a)
		}
	}
	return part
}

const argsIP = "IP in CNI_ARGS"

// podRequest has the runtime's requests for one pod.
type podRequest struct {
	static   []staticList
	gateways []netip.Addr   // the pod's addresses must have these gateways
	ranges   []netip.Prefix // CIDRs of pools, from runtimeConfig.ipRanges
}

// parseRuntime reads runtimeConfig. Its pools and DNS settings replace the ones in the ipam
// object.
func (c *Conf) parseRuntime(raw json.RawMessage) error {
	if isNull(raw) {
		return nil
	}
	var rt struct {
		IPs      json.RawMessage `json:"ips"`
		IPRanges json.RawMessage `json:"ipRanges"`
		DNS      json.RawMessage `json:"dns"`
	}
	if err := json.Unmarshal(raw, &rt); err != nil {
		return fmt.Errorf("runtimeConfig: %s", describeJSONError(err))
	}
	return errors.Join(
		c.parseStatic("runtimeConfig.ips", rt.IPs),
		c.parseRanges("runtimeConfig.ipRanges", rt.IPRanges),
		c.DNS.parseRuntime("runtimeConfig.dns", rt.DNS),
	)
}

// parseArgsObject reads args.cni.ips.
func (c *Conf) parseArgsObject(raw json.RawMessage) error {
	var args struct {
		CNI struct {
			IPs json.RawMessage `json:"ips"`
		} `json:"cni"`
	}
	if isNull(raw) {
		return nil
	}
	if err := json.Unmarshal(raw, &args); err != nil {
		return fmt.Errorf("args: %s", describeJSONError(err))
	}
	return c.parseStatic("args.cni.ips", args.CNI.IPs)
}

// parseStatic reads one list of static addresses, and adds it to c.static unless it is empty.
func (c *Conf) parseStatic(name string, raw json.RawMessage) error {
	if isNull(raw) {
		return nil
	}
	list := staticList{from: name}
	if err := newSetter(&list.addrs, parseStaticAddresses)(name, raw); err != nil {
		return err
	}
	if len(list.addrs) > 0 {
		c.static = append(c.static, list)
	}
	return nil
}

// parseRuntime reads the capability "dns". Each of its lists replaces the configured one. containerd writes the
// keys with capitals.
func (d *DNS) parseRuntime(name string, raw json.RawMessage) error {
	if isNull(raw) {
		return nil
	}
	var asSent map[string]json.RawMessage
	_ = json.Unmarshal(raw, &asSent) // decodeObject reports the error
	known := fields{
		"servers":  newSetter(&d.Nameservers, parseNameservers),
		"searches": newSetter(&d.Search, parseWords),
		"options":  newSetter(&d.Options, parseWords),
	}
	for key := range asSent {
		if set := known.findIgnoringCase(key); set != nil {
			known[key] = set
		}
	}
	return decodeObject(name, raw, known)
}

// jsonRange is a range of host-local's configuration.
type jsonRange struct {
	Subnet     string `json:"subnet"`
	RangeStart string `json:"rangeStart"`
	RangeEnd   string `json:"rangeEnd"`
	Gateway    string `json:"gateway"`
}

// decodeRangeSets decodes the capability "ipRanges". The library of containerd sends one flat list, which counts as one
// set for each family.
func decodeRangeSets(name string, raw json.RawMessage) (sets [][]jsonRange, _ error) {
	groupByFamily := func(flat []jsonRange) ([][]jsonRange, error) {
		isIPv6 := func(r jsonRange) bool { return strings.Contains(r.Subnet, ":") }
		both := [][]jsonRange{slices.DeleteFunc(slices.Clone(flat), isIPv6), slices.DeleteFunc(flat, func(r jsonRange) bool { return !isIPv6(r) })}
		return slices.DeleteFunc(both, func(set []jsonRange) bool { return len(set) == 0 }), nil
	}
	if newSetter(&sets, groupByFamily)(name, raw) == nil {
		return sets, nil
	}
	err := newSetter(&sets, func(s [][]jsonRange) ([][]jsonRange, error) { return s, nil })(name, raw)
	return sets, err
}

// parseRanges reads the capability "ipRanges". It has one list for each requested address,
// with the subnets to choose from. Each subnet must be the CIDR of a pool. The lists replace the
// configured families and pools.
func (c *Conf) parseRanges(name string, raw json.RawMessage) error {
	if isNull(raw) {
		return nil
	}
	sets, err := decodeRangeSets(name, raw)
	if err != nil {
		return err
	}
	pools := map[Family][]string{}
	var wanted []Family
	for i, set := range sets {
		var f Family
		for j, r := range set {
			at := fmt.Sprintf("%s[%d][%d]", name, i, j)
			subnet, err := c.parseRange(at, r)
			if err != nil {
				return err
			}
			if j > 0 && familyOf(subnet.Addr()) != f {
				return fmt.Errorf("%s.subnet: %s is %s, the one before is not", at, subnet, familyOf(subnet.Addr()))
			}
			f = familyOf(subnet.Addr())
			c.ranges = append(c.ranges, subnet)
			pools[f] = append(pools[f], subnet.String())
		}
		switch {
		case len(set) == 0:
			return fmt.Errorf("%s[%d]: empty", name, i)
		case slices.Contains(wanted, f):
			return fmt.Errorf("%s[%d]: a second %s address; name several addresses in runtimeConfig.ips", name, i, f)
		}
		wanted = append(wanted, f)
	}
	if len(wanted) > 0 {
		c.Families = wanted
		c.IPv4Pools, c.IPv6Pools = pools[IPv4], pools[IPv6]
	}
	return nil
}

// parseRange returns the subnet of one range, and adds its gateway, if any, to c.gateways. at is the path of the range,
// for errors. A part of a pool cannot be chosen, so rangeStart and rangeEnd must be the ends of the subnet, or
// host-local's defaults: the addresses next to the ends.
func (c *Conf) parseRange(at string, r jsonRange) (netip.Prefix, error) {
	subnet, err := parseCIDR(r.Subnet)
	if err != nil {
		return netip.Prefix{}, fmt.Errorf("%s.subnet: %w", at, err)
	}
	first, last := subnet.Addr(), lastAddressOf(subnet)
	ends := []struct {
		name, text string
		allowed    []netip.Addr
	}{
		{"rangeStart", r.RangeStart, []netip.Addr{first, first.Next()}},
		{"rangeEnd", r.RangeEnd, []netip.Addr{last, last.Prev()}},
	}
	for _, end := range ends {
		if end.text == "" {
			continue
		}
		a, err := parseAddress(end.text)
		if err != nil {
			return netip.Prefix{}, fmt.Errorf("%s.%s: %w", at, end.name, err)
		}
		if !slices.Contains(end.allowed, a) {
			return netip.Prefix{}, fmt.Errorf("%s.%s: a request cannot define a range; add a named range to spec.ranges of the IPPool, and ask for POOL/RANGE in ipam.ipv4Pools or ipam.ipv6Pools", at, end.name)
		}
	}
	if r.Gateway != "" {
		gateway, err := parseAddress(r.Gateway)
		if err != nil {
			return netip.Prefix{}, fmt.Errorf("%s.gateway: %w", at, err)
		}
		c.gateways = append(c.gateways, gateway)
	}
	return subnet, nil
}

func lastAddressOf(p netip.Prefix) netip.Addr {
	b := p.Addr().AsSlice()
	for i := p.Bits(); i < len(b)*8; i++ {
		b[i/8] |= 0x80 >> (i % 8)
	}
	last, _ := netip.AddrFromSlice(b)
	return last
}

// mergeStaticAddresses merges the static addresses of all places. Runtimes repeat a request in several
// places, and some places have room for one address only. So for each family the longest
// list counts, and the other lists must be part of the longest.
func (r podRequest) mergeStaticAddresses() ([]netip.Addr, error) {
	var all []netip.Addr
	for _, f := range []Family{IPv4, IPv6} {
		var longest staticList
		var shorter []staticList
		for _, s := range r.static {
			list := s.filterFamily(f)
			if len(list.addrs) > len(longest.addrs) {
				shorter = append(shorter, longest)
				longest = list
			} else {
				shorter = append(shorter, list)
			}
		}
		for _, list := range shorter {
			for _, a := range list.addrs {
				if !slices.Contains(longest.addrs, a) {
					return nil, contradictionError(list.from, longest.from, fmt.Sprintf("only %s names %s", list.from, a))
				}
			}
		}
		all = append(all, longest.addrs...)
	}
	return all, r.checkInRanges(all)
}

// checkInRanges compares static addresses with the ranges, if the runtime requests both. Each
// address must be in a range, and each range needs a static address of its family.
func (r podRequest) checkInRanges(static []netip.Addr) error {
	if len(r.ranges) == 0 || len(static) == 0 {
		return nil
	}
	for _, a := range static {
		if !slices.ContainsFunc(r.ranges, func(p netip.Prefix) bool { return p.Contains(a) }) {
			return contradictionError(r.static[0].from, "runtimeConfig.ipRanges", fmt.Sprintf("%s is in none of the ranges", a))
		}
	}
	for _, p := range r.ranges {
		if !slices.ContainsFunc(static, func(a netip.Addr) bool { return familyOf(a) == familyOf(p.Addr()) }) {
			return contradictionError(r.static[0].from, "runtimeConfig.ipRanges", fmt.Sprintf("no address is named for range %s", p))
		}
	}
	return nil
}

// contradictionError returns the error for two places, a and b, in which the runtime asks for different addresses.
func contradictionError(a, b, why string) error {
	code := agentapi.CodeBadConfig
	if a == argsIP || b == argsIP {
		code = agentapi.CodeBadEnvironment
	}
	return &agentapi.Error{
		Code:    code,
		Msg:     fmt.Sprintf("%s and %s ask for different addresses", a, b),
		Details: why + "; use one of the two, or the same addresses in both",
	}
}
