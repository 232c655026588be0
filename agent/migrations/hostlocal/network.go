// SPDX-License-Identifier: Apache-2.0

package hostlocal

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"go4.org/netipx"

	"github.com/allod/allod/agent/migrations/conflist"
	"github.com/allod/allod/ipam/pool"
)

// Type is the name of the plugin.
const Type = "host-local"

// DefaultDataDir has a directory for each network.
const DefaultDataDir = "/var/lib/cni/networks"

// Network is a network whose addresses come from host-local.
type Network struct {
	conflist.List
	Main    int // index of the plugin that calls host-local
	DataDir string
	Ranges  []Range // in host-local's order, one for each subnet
}

// Range is a subnet from which host-local hands out addresses.
type Range struct {
	Subnet  netip.Prefix `json:"subnet"`
	Gateway netip.Addr   `json:"gateway"`
	// Spans are the parts of the subnet between rangeStart and rangeEnd.
	Spans []netipx.IPRange `json:"spans"`
}

// RangeOf returns the range of a subnet with host-local's defaults.
func RangeOf(subnet netip.Prefix) Range {
	first, last := subnet.Addr().Next(), netipx.PrefixLastIP(subnet)
	if last.Is4() {
		last = last.Prev()
	}
	return Range{Subnet: subnet, Gateway: first, Spans: []netipx.IPRange{netipx.IPRangeFrom(first, last)}}
}

// Usable returns the addresses of all spans.
func (r Range) Usable() *netipx.IPSet {
	var b netipx.IPSetBuilder
	for _, s := range r.Spans {
		b.AddRange(s)
	}
	set, _ := b.IPSet() // an invalid span adds nothing
	return set
}

// rangeText is a range as the configuration has it.
type rangeText struct{ Subnet, RangeStart, RangeEnd, Gateway string }

// NetworkOf reads host-local's settings. It refuses settings that Allod cannot continue.
func NetworkOf(c conflist.List) (Network, error) {
	i, object := c.IPAM(Type)
	if i < 0 {
		return Network{}, errors.New("no plugin takes its addresses from host-local")
	}
	var ipam struct {
		rangeText
		Ranges              [][]rangeText
		DataDir, ResolvConf string
	}
	var plugin struct{ Capabilities struct{ IPRanges bool } }
	if err := errors.Join(conflist.Decode(object, &ipam), conflist.Decode(c.Plugins[i], &plugin)); err != nil {
		return Network{}, err
	}
	switch {
	case plugin.Capabilities.IPRanges:
		return Network{}, errors.New("the runtime supplies its ranges (capabilities.ipRanges); write them into ipam.ranges")
	case ipam.ResolvConf != "":
		return Network{}, errors.New("Allod has no ipam.resolvConf; put the name servers into the plugin's key dns") //nolint:staticcheck // a name
	case ipam.Subnet != "": // the old form counts as the first set
		ipam.Ranges = slices.Insert(ipam.Ranges, 0, []rangeText{ipam.rangeText})
	}
	ranges, err := parseRangeSets(ipam.Ranges)
	return Network{List: c, Main: i, DataDir: cmp.Or(ipam.DataDir, DefaultDataDir), Ranges: ranges}, err
}

// parseRangeSets parses ipam.ranges. A container gets one address from each set.
func parseRangeSets(sets [][]rangeText) (all []Range, err error) {
	setOf := map[pool.Family]int{}
	for i, set := range sets {
		for _, text := range set {
			r, err := text.parse()
			if err != nil {
				return nil, err
			}
			family := pool.FamilyOf(r.Gateway)
			if first, seen := setOf[family]; seen && first != i {
				return nil, fmt.Errorf("two sets of ipam.ranges give each container two %s addresses, and Allod gives one; join the sets", family)
			}
			setOf[family] = i
			switch j := slices.IndexFunc(all, func(o Range) bool { return o.Subnet.Overlaps(r.Subnet) }); {
			case j < 0:
				all = append(all, r)
			case all[j].Subnet == r.Subnet && all[j].Gateway == r.Gateway:
				all[j].Spans = append(all[j].Spans, r.Spans...)
			default:
				return nil, fmt.Errorf("the ranges of %s and %s overlap, with another prefix length or gateway; give both the same subnet and gateway", all[j].Subnet, r.Subnet)
			}
		}
	}
	if all == nil {
		return nil, errors.New("it has neither ipam.subnet nor ipam.ranges")
	}
	return all, nil
}

// parse validates a range, and fills in host-local's defaults for its start, its end and its gateway.
func (t rangeText) parse() (Range, error) {
	subnet, err := netip.ParsePrefix(t.Subnet)
	hasHostBits := subnet != subnet.Masked()
	isTooSmall := subnet.Bits() > subnet.Addr().BitLen()-2
	if err != nil || hasHostBits || subnet.Addr().Is4In6() || isTooSmall {
		return Range{}, fmt.Errorf("subnet %q is not a CIDR of four or more addresses without host bits", t.Subnet)
	}
	r := RangeOf(subnet)
	from, to := r.Spans[0].From(), r.Spans[0].To()
	for _, f := range []struct {
		key, text string
		into      *netip.Addr
	}{{"rangeStart", t.RangeStart, &from}, {"rangeEnd", t.RangeEnd, &to}, {"gateway", t.Gateway, &r.Gateway}} {
		if f.text == "" {
			continue
		}
		a, _ := netip.ParseAddr(f.text)
		*f.into = a.Unmap()
		if !subnet.Contains(*f.into) {
			return Range{}, fmt.Errorf("%s %q is not an address of subnet %s", f.key, f.text, subnet)
		}
	}
	if to.Less(from) {
		return Range{}, fmt.Errorf("rangeEnd %s comes before rangeStart %s", to, from)
	}
	r.Spans[0] = netipx.IPRangeFrom(from, to)
	return r, nil
}

// RangeWith returns the range whose subnet contains a.
func (n Network) RangeWith(a netip.Addr) (Range, bool) {
	i := slices.IndexFunc(n.Ranges, func(r Range) bool { return r.Subnet.Contains(a) })
	if i < 0 {
		return Range{}, false
	}
	return n.Ranges[i], true
}

// HandsOut reports whether a lies in one of the network's spans.
func (n Network) HandsOut(a netip.Addr) bool {
	r, ok := n.RangeWith(a)
	return ok && r.Usable().Contains(a)
}

// UnderAllod returns the same network with Allod in place of host-local. referencesOf names the pool or its
// ranges for a subnet, and settings are further keys of the ipam object. The name stays, because portmap finds the
// rules of a pod by it (case X14).
func (n Network) UnderAllod(referencesOf func(Range) []string, settings conflist.Object) conflist.List {
	_, old := n.IPAM(Type)
	ipam := conflist.Object{"type": "allod", "routes": []any{}} // without routes host-local gives no default route
	if old["routes"] != nil {
		ipam["routes"] = old["routes"]
	}
	var families []string
	for _, r := range n.Ranges {
		family := pool.FamilyOf(r.Gateway)
		key := fmt.Sprintf("ipv%dPools", family)
		pools, known := ipam[key].([]string)
		ipam[key] = append(pools, referencesOf(r)...)
		if !known {
			families = append(families, family.String())
		}
	}
	ipam["families"] = families
	for key, value := range settings {
		ipam[key] = value
	}
	return n.WithIPAM(n.Main, ipam)
}
