// SPDX-License-Identifier: Apache-2.0

package plugin

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/allod/allod/cni/agentapi"
)

func TestDefaultRoutesOfAResult(t *testing.T) {
	v4, v6 := defaultDestinationOf(IPv4), defaultDestinationOf(IPv6)
	withDefaultGateway := strings.Replace(conf(""), `"macvlan"`, `"bridge","isDefaultGateway":true`, 1)
	for name, tt := range map[string]struct {
		stdin, pod string
		isNotFirst bool
		taken      []netip.Prefix
		want       string
	}{
		"a first interface":             {stdin: conf(""), want: "0.0.0.0/0 ::/0"},
		"beside a dual-stack interface": {stdin: conf(""), isNotFirst: true, taken: []netip.Prefix{v4, v6}},
		"beside IPv4":                   {stdin: conf(""), isNotFirst: true, taken: []netip.Prefix{v4}, want: "::/0"},
		"beside IPv6":                   {stdin: conf(""), isNotFirst: true, taken: []netip.Prefix{v6}, want: "0.0.0.0/0"},
		"a guest's first network":       {stdin: conf(""), pod: "virt-launcher-db-x", want: "0.0.0.0/0 ::/0"},
		"a guest's second network":      {stdin: conf(""), pod: "virt-launcher-db-x", isNotFirst: true},
		"typed routes":                  {stdin: conf(`"routes":[{"dst":"0.0.0.0/0"}]`), taken: []netip.Prefix{v4}, want: "0.0.0.0/0"},
		"typed routes of a guest":       {stdin: conf(`"routes":[{"dst":"0.0.0.0/0"}]`), pod: "virt-launcher-db-x", isNotFirst: true, want: "0.0.0.0/0"},
		"isDefaultGateway":              {stdin: withDefaultGateway, taken: []netip.Prefix{v4}, want: "0.0.0.0/0 ::/0"},
	} {
		c, err := parseConf([]byte(tt.stdin), strict)
		if err != nil {
			t.Fatal(err)
		}
		reply := agentapi.AddReply{Addresses: []agentapi.Address{given(t, "v4"), given(t, "v6")}, IsNotFirst: tt.isNotFirst}
		res, err := buildResult(c, agentapi.Pod{Name: tt.pod}, reply, tt.taken)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, r := range res.Routes {
			got = append(got, r.Dst.String())
		}
		if strings.Join(got, " ") != tt.want {
			t.Errorf("%s: got the routes %q, want %q", name, got, tt.want)
		}
	}
}

func TestGatewaysOfImpliedRoutes(t *testing.T) {
	v4, v6 := defaultDestinationOf(IPv4), defaultDestinationOf(IPv6)
	c, err := parseConf([]byte(conf("")), strict)
	if err != nil {
		t.Fatal(err)
	}
	router := netip.MustParseAddr("10.64.0.9")
	for name, tt := range map[string]struct {
		address string
		chosen  []netip.Addr
		taken   []netip.Prefix
		want    string
	}{
		"the pod has chosen a router":        {"v4", []netip.Addr{router}, []netip.Prefix{v4}, "10.64.0.9 0"},
		"and one of IPv6":                    {"v6", []netip.Addr{netip.MustParseAddr("fd00::9")}, []netip.Prefix{v6}, "fd00::9 1"},
		"a first network without a router":   {"v4-none", nil, nil, "<nil> 0"},
		"a further network without a router": {"v4-none", nil, []netip.Prefix{v6}, ""},
	} {
		reply := agentapi.AddReply{Addresses: []agentapi.Address{given(t, tt.address)}, DefaultRouters: tt.chosen}
		res, err := buildResult(c, agentapi.Pod{}, reply, tt.taken)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, r := range res.Routes {
			got = append(got, fmt.Sprint(r.GW, " ", r.Priority))
		}
		if strings.Join(got, " ") != tt.want {
			t.Errorf("%s: the routes lead to %q, want %q", name, got, tt.want)
		}
	}
}
