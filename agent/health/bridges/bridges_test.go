// SPDX-License-Identifier: Apache-2.0

package bridges

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/allod/allod/ipam/pool"
)

func prefixes(text string) (all []netip.Prefix) {
	for word := range strings.FieldsSeq(text) {
		all = append(all, netip.MustParsePrefix(word))
	}
	return all
}

func TestFindMismatches(t *testing.T) {
	pools := []pool.Pool{
		{Name: "rail", Spec: pool.Spec{CIDR: netip.MustParsePrefix("10.1.0.0/22"), BlockSize: 24, Gateway: pool.Gateway{Second: true}}},
		{Name: "six", Spec: pool.Spec{CIDR: netip.MustParsePrefix("fd00::/118"), BlockSize: 120, Gateway: pool.Gateway{Second: true}}},
		{Name: "lan", Spec: pool.Spec{CIDR: netip.MustParsePrefix("10.2.0.0/22"), BlockSize: 24, Gateway: pool.Gateway{Addr: netip.MustParseAddr("10.2.0.1")}}},
	}
	for name, tt := range map[string]struct{ onLinks, own, ofOthers, want string }{
		"its own subnet":          {"10.1.1.1/24", "10.1.1.0/24", "10.1.2.0/24", ""},
		"the node has another":    {"10.1.1.1/24", "10.1.2.0/24", "", "is now 10.1.2.0/24"},
		"in IPv6":                 {"fd00::101/120", "fd00::200/120", "", "is now fd00::200/120"},
		"another node has it":     {"10.1.1.1/24", "", "10.1.1.0/24", "another node"},
		"a second block":          {"10.1.1.1/24", "10.1.1.0/24 10.1.2.0/24", "", "second block, 10.1.2.0/24"},
		"a second bridge":         {"10.1.1.1/24 10.1.2.1/24", "10.1.1.0/24 10.1.2.0/24", "", ""},
		"a stale affinity":        {"10.1.1.1/24", "10.1.1.0/24", "10.1.1.0/24", ""},
		"nobody has it":           {"10.1.1.1/24", "", "10.1.2.0/24", ""},
		"a veth of ptp":           {"10.1.1.1/32", "10.1.2.0/24", "10.1.1.0/24", ""},
		"no gateway":              {"10.1.1.7/24", "10.1.2.0/24", "", ""},
		"one gateway for a pool":  {"10.2.0.1/24", "10.2.1.0/24", "10.2.0.0/24", ""},
		"a block of another pool": {"10.1.1.1/24", "10.1.1.0/24 10.2.1.0/24", "", ""},
	} {
		got := ""
		for _, m := range (NodeRecords{pools, prefixes(tt.own), prefixes(tt.ofOthers)}).FindMismatches(prefixes(tt.onLinks)) {
			got += m.Describe("br0")
		}
		if (got == "") != (tt.want == "") || !strings.Contains(got, tt.want) {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}
