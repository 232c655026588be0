// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/ipam/pool"
)

func dualStack(annotations map[string]string) *Service {
	return &Service{Namespace: "shop", Name: "web", UID: "u", LoadBalancer: true, Families: []pool.Family{pool.V4, pool.V6}, Annotations: annotations}
}

func TestAddressesAsPeopleWriteThem(t *testing.T) {
	v4, v6 := netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("2001:db8::a")
	for _, value := range []string{
		`["192.0.2.1", "2001:db8::a"]`, "192.0.2.1,2001:db8::a", "2001:DB8:0::A; 192.0.2.1", " 192.0.2.1 , 2001:db8::a,",
		"\ufeff192.0.2.1\r\n\r\n2001:db8::a\r\n", "\ufeff[\"192.0.2.1\",\r\n\"2001:db8::a\"]\n",
	} {
		r, err := requestOf(dualStack(map[string]string{annotation.AddrsKey: value}), nil)
		if err != nil || r.wishes[pool.V4].addr != v4 || r.wishes[pool.V6].addr != v6 {
			t.Errorf("%q: %v, %v", value, r.wishes, err)
		}
	}
	for _, empty := range []string{"", " \n", "[]"} {
		if r, err := requestOf(dualStack(map[string]string{annotation.AddrsKey: empty}), nil); err != nil || len(r.wishes) > 0 {
			t.Errorf("%q: %v, %v", empty, r.wishes, err)
		}
	}
}

func TestRefusedRequests(t *testing.T) {
	for _, tc := range []struct{ key, value, want string }{
		{annotation.AddrsKey, "192.0.2.1/33", `"192.0.2.1/33" is not an IPv4 or IPv6 address`},
		{annotation.AddrsKey, "fe80::1%eth1", "is not an IPv4 or IPv6 address"},
		{annotation.AddrsKey, "192.0.2.1,192.0.2.2", "are both IPv4"},
		{annotation.AddrsKey, "[192.0.2.1]", "want a JSON list"},
		{annotation.AddrsKey, strings.Repeat("1", 9000), "longer than 8192 bytes"},
		{annotation.IPv4PoolsKey, "a,a", `"a" is listed twice`},
		{annotation.IPv4PoolsKey, "a\x7fb", `"a\x7fb" is not a valid IP pool name`},
		{annotation.IPv4PoolsKey, strings.Repeat("p", 5000), "is not a valid IP pool name"},
		{annotation.SharingKey, "two\nlines", "want one line"},
		{annotation.SharingKey, strings.Repeat("k", 254), "at most 253 bytes"},
		{annotation.FamiliesKey, `["IPv4"]`, "unknown annotation; use one of"},
		{"ipam.allod.io/sharingkey", "k", "unknown annotation; use one of"},
	} {
		if _, err := requestOf(dualStack(map[string]string{tc.key: tc.value}), nil); err == nil || !strings.Contains(err.Error(), tc.want) || !strings.Contains(err.Error(), tc.key) {
			t.Errorf("%s: %.40q: %v; want %q", tc.key, tc.value, err, tc.want)
		}
	}
}

func TestRangeThatLacksTheRequestedAddressIsNamed(t *testing.T) {
	lan := pool.Spec{CIDR: netip.MustParsePrefix("192.0.2.0/24"), AllowedUses: []pool.Use{pool.UseLoadBalancer}, Ranges: []pool.AddressRange{
		{Name: "one", Addresses: []pool.Interval{"192.0.2.1"}}, {Name: "two", Addresses: []pool.Interval{"192.0.2.2"}},
	}}
	for addr, wantNotes := range map[string]int{"192.0.2.1": 0, "192.0.2.2": 1} {
		s := dualStack(map[string]string{annotation.IPv4PoolsKey: "lan/one", annotation.AddrsKey: addr})
		if r, err := requestOf(s, pools{{Name: "lan", Spec: lan.WithDefaults()}}); err != nil || len(r.notes) != wantNotes {
			t.Errorf("%s: %q, %v", addr, r.notes, err)
		}
	}
}

func TestSettingsWithoutEffectAreNamed(t *testing.T) {
	s := dualStack(map[string]string{annotation.IPv4PoolsKey: "typo, other", annotation.IPv6PoolsKey: "v6", "allod.io/ipAddrs": "x"})
	s.Families, s.Annotations["metallb.io/allow-shared-ip"] = s.Families[:1], "k"
	r, err := requestOf(s, nil)
	want := []string{
		`annotation ipam.allod.io/ipv4pools names "typo", which is not an IP pool`,
		`annotation ipam.allod.io/ipv4pools names "other", which is not an IP pool`,
		"annotation ipam.allod.io/ipv6pools has no effect, because spec.ipFamilies lacks IPv6",
		"Allod does not read annotation allod.io/ipAddrs; its annotations begin with ipam.allod.io/",
		"Allod does not read annotation metallb.io/allow-shared-ip; use ipam.allod.io/sharingKey",
	}
	if err != nil || !slices.Equal(r.notes, want) {
		t.Errorf("%q, %v", r.notes, err)
	}
}

// Any request gets one status that the API server accepts: a valid condition, and all addresses or none.
func FuzzRequest(f *testing.F) {
	f.Add("", "", "", "")
	f.Add(`["192.0.2.1"]`, "v4", "key", "")
	f.Add("", "192.0.2.0/30, missing", "\xff", "192.0.2.2")
	f.Add("192.0.2.1;fe80::1%eth0", "{", " ", "x")
	f.Add("[\u0085", "[\"a\u0085b\"]", "", "")
	var all []pool.Pool
	for name, cidr := range map[string]string{"v4": "192.0.2.0/30", "v6": "2001:db8::/64"} {
		spec := pool.Spec{CIDR: netip.MustParsePrefix(cidr), AllowedUses: []pool.Use{pool.UseLoadBalancer}}
		all = append(all, pool.Pool{Name: name, Spec: spec.WithDefaults()})
	}
	all = pool.DecideStatus(all, nil)
	f.Fuzz(func(t *testing.T, addrs, pools, key, field string) {
		s := dualStack(map[string]string{annotation.AddrsKey: addrs, annotation.IPv4PoolsKey: pools, annotation.SharingKey: key})
		s.LoadBalancerIP = field
		p := Decide(State{Settings: Settings{Classes: []string{""}}, Now: time.Unix(1, 0), Pools: all, Services: []*Service{s}})
		if len(p.Steps) != 1 || len(p.Steps[0].Statuses) != 1 {
			t.Fatalf("steps: %+v", p.Steps)
		}
		got, want := p.Steps[0].Statuses[0], 2
		if got.Condition.Waits() {
			want = 0
		}
		if text := got.Condition.Message; len(got.Addrs) != want || len(p.Steps[0].Bookings) != want || text == "" || len(text) > 32<<10 || !utf8.ValidString(text) || strings.ContainsFunc(text, unicode.IsControl) {
			t.Errorf("step: %+v", p.Steps[0])
		}
		if addrs+pools+key+field == "" && want == 0 {
			t.Errorf("a plain request waits: %+v", got.Condition)
		}
	})
}
