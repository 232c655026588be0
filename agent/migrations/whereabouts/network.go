// SPDX-License-Identifier: Apache-2.0

package whereabouts

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"strconv"
	"strings"

	"go4.org/netipx"
	netutils "k8s.io/utils/net"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/agent/migrations/conflist"
	"github.com/allod/allod/cni/plugin"
)

// errOtherIPAM means that a configuration does not use whereabouts.
var errOtherIPAM = errors.New("the configuration does not use whereabouts")

// config has the settings of whereabouts in one CNI configuration.
type config struct {
	text           string
	name           string // of the CNI network; Multus uses the object's name if the text has none
	scope          string // network_name: equal addresses of two scopes are different addresses
	spans          []span // at most one of each family
	gateway        netip.Addr
	sliced         bool // node_slice_size
	checksOverlaps bool // enable_overlapping_ranges
	needsGateway   bool // the main plugin would choose a gateway itself
	routes         []any
	dns            map[string]any
}

// span is one range of a configuration.
type span struct {
	cidr   netip.Prefix
	usable *netipx.IPSet
}

type rangeJSON struct {
	Range   string   `json:"range"`
	Start   string   `json:"range_start"`
	End     string   `json:"range_end"`
	Exclude []string `json:"exclude"`
}

type ipamJSON struct {
	rangeJSON
	Ranges      []rangeJSON    `json:"ipRanges"`
	Gateway     string         `json:"gateway"`
	Scope       string         `json:"network_name"`
	SliceSize   string         `json:"node_slice_size"`
	Overlapping *bool          `json:"enable_overlapping_ranges"`
	Addresses   []any          `json:"addresses"`
	Routes      []any          `json:"routes"`
	DNS         map[string]any `json:"dns"`
}

// uses counts the JSON objects in value, at any depth, whose "type" is whereabouts.
func uses(value any) (n int) {
	switch v := value.(type) {
	case []any:
		for _, item := range v {
			n += uses(item)
		}
	case map[string]any:
		for key, item := range v {
			n += uses(item)
			if strings.EqualFold(key, "type") && item == migration.Whereabouts {
				n++
			}
		}
	}
	return n
}

// parseConfig parses spec.config of the NetworkAttachmentDefinition with this name. It returns errOtherIPAM if the
// configuration does not use whereabouts.
func parseConfig(text, name string) (config, error) {
	document, err := conflist.ParseObject([]byte(text))
	if err != nil && strings.Contains(text, migration.Whereabouts) { // the broken configuration of another plugin is no obstacle
		return config{}, err
	}
	useCount := uses(document)
	if useCount == 0 {
		return config{}, errOtherIPAM
	}
	main := conflist.FindPlugin(document, migration.Whereabouts)
	if main == nil || useCount > 1 {
		return config{}, errors.New(`whereabouts must occur once, as the "ipam" of a plugin`)
	}
	var ipam ipamJSON
	if err := conflist.Decode(conflist.Object{"ipam": main["ipam"]}, &struct{ IPAM *ipamJSON }{&ipam}); err != nil {
		return config{}, err
	}
	ownName, _ := document["name"].(string)
	isGatewayBridge := (main["type"] == "bridge" || main["type"] == "cnv-bridge") && (main["isGateway"] == true || main["isDefaultGateway"] == true)
	c := config{
		text: text, name: cmp.Or(ownName, name), scope: ipam.Scope, sliced: ipam.SliceSize != "",
		checksOverlaps: ipam.Overlapping == nil || *ipam.Overlapping, routes: ipam.Routes, dns: ipam.DNS,
		needsGateway: main["type"] == "ptp" || isGatewayBridge,
	}
	err = c.parseAddresses(ipam)
	return c, err
}

// parseAddresses sets the spans and the gateway of c. The error joins all settings that are invalid, or that Allod
// does not support.
func (c *config) parseAddresses(j ipamJSON) (err error) {
	var errs []error
	if j.Range != "" {
		j.Ranges = append([]rangeJSON{j.rangeJSON}, j.Ranges...)
	}
	hasFamily := map[bool]bool{} // the key is true for IPv4
	for _, r := range j.Ranges {
		s, err := parseSpan(r)
		switch {
		case err != nil:
			errs = append(errs, fmt.Errorf("range %q: %w", r.Range, err))
		case hasFamily[s.cidr.Addr().Is4()]:
			errs = append(errs, fmt.Errorf("range %q is a second one of its family, and Allod gives an interface one address of each family", r.Range))
		default:
			hasFamily[s.cidr.Addr().Is4()] = true
			c.spans = append(c.spans, s)
		}
	}
	if len(j.Ranges) == 0 {
		errs = append(errs, errors.New("no range; a range in whereabouts.conf cannot be read from here"))
	}
	if len(j.Addresses) > 0 {
		errs = append(errs, errors.New(`"addresses" gives every pod the same address, which Allod cannot do`))
	}
	if c.sliced {
		_, err := strconv.ParseUint(strings.TrimPrefix(j.SliceSize, "/"), 10, 8)
		if err != nil || len(j.Ranges) > 1 {
			errs = append(errs, fmt.Errorf("node_slice_size %q must be a prefix length, for a single range", j.SliceSize))
		}
	}
	if j.Gateway != "" {
		if c.gateway, err = parseAddr(j.Gateway); err != nil {
			errs = append(errs, fmt.Errorf("gateway: %w", err))
		}
	}
	return errors.Join(errs...)
}

// parseAddr accepts leading zeros, as whereabouts does.
func parseAddr(text string) (netip.Addr, error) {
	if a, ok := netipx.FromStdIP(netutils.ParseIPSloppy(text)); ok {
		return a, nil
	}
	return netip.Addr{}, fmt.Errorf("%q is no address", text)
}

// parseCIDR parses a CIDR as whereabouts does. The result keeps its host bits.
func parseCIDR(text string) (netip.Prefix, error) {
	addr, length, _ := strings.Cut(text, "/")
	a, err := parseAddr(addr)
	bits, lengthErr := strconv.ParseUint(length, 10, 8)
	p := netip.PrefixFrom(a, int(bits))
	isMappedIPv4 := !a.Is6() && strings.Contains(addr, ":")
	if err != nil || lengthErr != nil || !p.IsValid() || isMappedIPv4 {
		return netip.Prefix{}, fmt.Errorf("%q is not a CIDR", text)
	}
	return p, nil
}

// parseSpan parses one range, which is a CIDR or has the form FIRST-LAST/BITS. The usable addresses lack the
// excluded ones, and those whose offset whereabouts cannot read.
func parseSpan(r rangeJSON) (span, error) {
	first, rest, bounded := strings.Cut(r.Range, "-")
	if !bounded {
		rest = first
	}
	written, err := parseCIDR(rest)
	if err != nil {
		return span{}, err
	}
	if bounded {
		r.Start, r.End = first, written.Addr().String()
	}
	cidr := written.Masked()
	usable, err := usableRange(cidr, r.Start, r.End)
	if err != nil {
		return span{}, err
	}
	var b netipx.IPSetBuilder
	b.AddRange(usable)
	if limit, ok := addOffset(cidr.Addr(), offsetLimit); ok {
		b.RemoveRange(netipx.IPRangeFrom(limit, netipx.PrefixLastIP(netip.PrefixFrom(limit, 0))))
	}
	for _, text := range r.Exclude {
		if a, err := parseAddr(text); err == nil {
			b.Remove(a)
		} else if p, err := parseCIDR(text); err == nil {
			b.RemovePrefix(p.Masked())
		} else {
			return span{}, fmt.Errorf("exclude: %w", err)
		}
	}
	set, err := b.IPSet()
	if err == nil && len(set.Ranges()) == 0 {
		err = errors.New("every address is excluded, or has an offset of 2^63 or more, which whereabouts cannot read")
	}
	return span{cidr, set}, err
}

// usableRange returns the addresses from start to end, without the first and the last address of cidr. Like
// whereabouts, it ignores a bound that is empty or outside that range.
func usableRange(cidr netip.Prefix, start, end string) (netipx.IPRange, error) {
	r := netipx.IPRangeFrom(cidr.Addr().Next(), netipx.PrefixLastIP(cidr).Prev())
	if cidr.Addr().BitLen()-cidr.Bits() < 2 {
		return r, errors.New("it has no address besides its first and its last")
	}
	for i, text := range []string{start, end} {
		a, err := parseAddr(text)
		switch {
		case text != "" && err != nil:
			return r, err
		case !r.Contains(a):
		case i == 0: // start
			r = netipx.IPRangeFrom(a, r.To())
		default: // end
			r = netipx.IPRangeFrom(r.From(), a)
		}
	}
	return r, nil
}

// gatewayIn returns the configured gateway if it has the family of cidr, and otherwise the zero Addr.
func (c config) gatewayIn(cidr netip.Prefix) netip.Addr {
	if c.gateway.BitLen() != cidr.Addr().BitLen() {
		return netip.Addr{}
	}
	return c.gateway
}

// spanIn returns the span that overlaps cidr, or the zero span.
func (c config) spanIn(cidr netip.Prefix) span {
	for _, s := range c.spans {
		if s.cidr.Overlaps(cidr) {
			return s
		}
	}
	return span{}
}

// makeIPAM returns the ipam object that calls Allod in the place of whereabouts. referencesOf names the pool or the ranges
// for a span.
func (c config) makeIPAM(space string, referencesOf func(span) []string) map[string]any {
	ipam := map[string]any{"type": "allod", "mask": "pool", "routes": append([]any{}, c.routes...)} // no routes would mean a default route
	var families []string
	for _, s := range c.spans {
		family := "IPv6"
		if s.cidr.Addr().Is4() {
			family = "IPv4"
		}
		families = append(families, family)
		ipam[strings.ToLower(family)+"Pools"] = referencesOf(s)
	}
	ipam["families"] = families
	if space != "" {
		ipam["addressSpace"] = space
	}
	if len(c.dns) > 0 {
		ipam["dns"] = c.dns
	}
	return ipam
}

// rewriteForAllod returns the configuration with the result of makeIPAM. The error is the one with which Allod's plugin
// would refuse an ADD.
func (c config) rewriteForAllod(space string, referencesOf func(span) []string) (string, error) {
	d, err := conflist.ParseObject([]byte(c.text))
	if err != nil {
		return "", err
	}
	main := conflist.FindPlugin(d, migration.Whereabouts)
	main["ipam"] = c.makeIPAM(space, referencesOf)
	return string(conflist.Encode(d)), plugin.Judge(conflist.Stdin(main, c.name, d["cniVersion"]))
}

// addressSpaceOf returns the address space that a rewritten configuration names.
func addressSpaceOf(text string) string {
	document, _ := conflist.ParseObject([]byte(text))
	ipam, _ := conflist.FindPlugin(document, "allod")["ipam"].(conflist.Object)
	space, _ := ipam["addressSpace"].(string)
	return space
}

// restoreConfig puts the ipam object of the configuration original back into the configuration current. If nothing
// else has changed since the move, it returns the exact text of original.
func restoreConfig(current, original string) string {
	restored, _ := conflist.ParseObject([]byte(current))
	old, _ := conflist.ParseObject([]byte(original))
	main, oldMain := conflist.FindPlugin(restored, "allod"), conflist.FindPlugin(old, migration.Whereabouts)
	if main == nil || oldMain == nil {
		return current
	}
	main["ipam"] = oldMain["ipam"]
	if bytes.Equal(conflist.Encode(restored), conflist.Encode(old)) {
		return original
	}
	return string(conflist.Encode(restored))
}
