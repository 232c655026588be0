// SPDX-License-Identifier: Apache-2.0

package podrequest

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/cni/agentapi"
)

// annotated returns r as Reader.Read changes it. second: Allod also serves the pod's eth0.
func annotated(r agentapi.AddRequest, namespace, pod map[string]string, second bool) (agentapi.AddRequest, string, error) {
	s, err := sourcesOf(r.Attachment, kube.Meta{Annotations: namespace}, kube.Meta{Annotations: pod})
	if err != nil {
		return r, "", err
	}
	if second {
		s = s.forSecondaryInterface(r)
	}
	values, err := s.parse()
	if err != nil {
		return r, "", err
	}
	return values.applyTo(r)
}

func TestAnnotated(t *testing.T) {
	base := agentapi.AddRequest{Attachment: agentapi.Attachment{Network: "net", ContainerID: "c1", IfName: "eth0"}, Num4: 1, Pools4: []string{"conf"}}
	with := func(set func(*agentapi.AddRequest)) agentapi.AddRequest {
		r := base
		set(&r)
		return r
	}
	type kv = map[string]string
	tests := []struct {
		name           string
		namespace, pod kv
		want           agentapi.AddRequest
		says           string
	}{
		{"none", nil, kv{"other": "x"}, base, ""},
		{"the namespace goes before the configuration", kv{annotation.IPv4PoolsKey: `["ns"]`}, nil, with(func(r *agentapi.AddRequest) { r.Pools4 = []string{"ns"} }), ""},
		{"the pod goes before the namespace", kv{annotation.IPv4PoolsKey: `["ns"]`}, kv{annotation.IPv4PoolsKey: `["p1","10.0.0.0/8"]`}, with(func(r *agentapi.AddRequest) { r.Pools4 = []string{"p1", "10.0.0.0/8"} }), ""},
		{"a plain name", kv{annotation.IPv4PoolsKey: "tiny"}, nil, with(func(r *agentapi.AddRequest) { r.Pools4 = []string{"tiny"} }), ""},
		{"plain names", nil, kv{annotation.IPv4PoolsKey: " a, b;10.0.0.0/8\n"}, with(func(r *agentapi.AddRequest) { r.Pools4 = []string{"a", "b", "10.0.0.0/8"} }), ""},
		{"plain families", kv{annotation.FamiliesKey: "IPv4,IPv6"}, nil, with(func(r *agentapi.AddRequest) { r.Num6 = 1 }), ""},
		{"plain addresses", nil, kv{annotation.AddrsKey: "10.0.0.5 fd00::5"}, with(func(r *agentapi.AddRequest) {
			r.Num6, r.Pools4, r.Addrs = 1, nil, []netip.Addr{netip.MustParseAddr("10.0.0.5"), netip.MustParseAddr("fd00::5")}
		}), ""},
		{"a plain list in an entry", nil, kv{annotation.NetworksKey: `{"` + base.Network + `": {"ipv4pools": "a, b"}}`}, with(func(r *agentapi.AddRequest) { r.Pools4 = []string{"a", "b"} }), ""},
		{"a plain name twice", nil, kv{annotation.IPv4PoolsKey: "a, a"}, base, "twice"},
		{"an empty value", nil, kv{annotation.IPv4PoolsKey: " , "}, base, "0 entries"},
		{"a list without quotes", nil, kv{annotation.IPv4PoolsKey: "[a]"}, base, "or plain values"},
		{"each key on its own", kv{annotation.IPv6PoolsKey: `["ns6"]`}, kv{annotation.FamiliesKey: `["IPv6"]`}, with(func(r *agentapi.AddRequest) { r.Num4, r.Num6, r.Pools6 = 0, 1, []string{"ns6"} }), ""},
		{"the pod's families go before the namespace's", kv{annotation.FamiliesKey: `["IPv6"]`}, kv{annotation.FamiliesKey: `["IPv4"]`}, base, ""},
		{"dual stack", kv{annotation.FamiliesKey: `["IPv4","IPv6"]`}, nil, with(func(r *agentapi.AddRequest) { r.Num6 = 1 }), ""},
		{"given addresses decide the families", kv{annotation.FamiliesKey: `["IPv4"]`}, kv{annotation.AddrsKey: `["fd00::5","10.0.0.5","10.0.0.6"]`}, with(func(r *agentapi.AddRequest) {
			r.Num4, r.Num6, r.Pools4 = 2, 1, nil
			r.Addrs = []netip.Addr{netip.MustParseAddr("fd00::5"), netip.MustParseAddr("10.0.0.5"), netip.MustParseAddr("10.0.0.6")}
		}), ""},
		{"naming an address is naming its pool", kv{annotation.IPv4PoolsKey: `["ns"]`}, kv{annotation.AddrsKey: `["10.0.0.5"]`}, with(func(r *agentapi.AddRequest) {
			r.Pools4, r.Addrs = nil, []netip.Addr{netip.MustParseAddr("10.0.0.5")}
		}), ""},
		{"a pod's own pools go with its addresses", kv{annotation.IPv4PoolsKey: `["ns"]`}, kv{annotation.AddrsKey: `["10.0.0.5"]`, annotation.IPv4PoolsKey: `["p"]`}, with(func(r *agentapi.AddRequest) {
			r.Pools4, r.Addrs = []string{"p"}, []netip.Addr{netip.MustParseAddr("10.0.0.5")}
		}), ""},
		{"a slip of the pen", nil, kv{"ipam.allod.io/ipv4Pools": `["a"]`}, base, "pod annotation ipam.allod.io/ipv4Pools: unknown annotation; use one of ipam.allod.io/ipv4pools"},
		{"of a namespace", kv{"ipam.allod.io/ipv4pool": `["a"]`}, nil, base, "namespace annotation ipam.allod.io/ipv4pool: unknown"},
		{"pools of a family the pod does not get", nil, kv{annotation.IPv6PoolsKey: `["a"]`}, base, "pod annotation ipam.allod.io/ipv6pools: the pod gets no address of that family"},
		{"a namespace may name pools of both", kv{annotation.IPv6PoolsKey: `["a"]`}, nil, with(func(r *agentapi.AddRequest) { r.Pools6 = []string{"a"} }), ""},
		{"no list", nil, kv{annotation.IPv4PoolsKey: `"a"`}, base, "pod annotation ipam.allod.io/ipv4pools: want a JSON list"},
		{"null", kv{annotation.IPv4PoolsKey: `null`}, nil, base, "namespace annotation ipam.allod.io/ipv4pools: want a JSON list"},
		{"empty list", nil, kv{annotation.IPv6PoolsKey: `[]`}, base, "0 entries"},
		{"trailing", nil, kv{annotation.IPv6PoolsKey: `["a"] x`}, base, "after top-level value"},
		{"twice", nil, kv{annotation.IPv6PoolsKey: `["a","a"]`}, base, "twice"},
		{"too long", nil, kv{annotation.IPv6PoolsKey: `["` + strings.Repeat("a", annotation.MaxSize) + `"]`}, base, "longer than"},
		{"bad family", nil, kv{annotation.FamiliesKey: `["ipv4"]`}, base, `"ipv4" is neither IPv4 nor IPv6`},
		{"bad address", nil, kv{annotation.AddrsKey: `["10.0.0.5/33"]`}, base, `"10.0.0.5/33" is not an IPv4 or IPv6 address`},
		{"address of a namespace", kv{annotation.AddrsKey: `["10.0.0.5"]`}, nil, base, "on a pod only"},
		{"all that is wrong is told", kv{annotation.IPv4PoolsKey: "[x"}, kv{annotation.IPv6PoolsKey: "[y"}, base, "pod annotation ipam.allod.io/ipv6pools"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			got, _, err := annotated(base, tt.namespace, tt.pod, false)
			if tt.says != "" {
				if err == nil || !strings.Contains(err.Error(), tt.says) {
					t.Errorf("got %v, want an error that says %q", err, tt.says)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			if d := cmp.Diff(tt.want, got, cmp.Comparer(func(a, b netip.Addr) bool { return a == b })); d != "" {
				t.Errorf("(-want +got):\n%s", d)
			}
		})
	}
	static := with(func(r *agentapi.AddRequest) { r.Addrs = []netip.Addr{netip.MustParseAddr("10.0.0.9")} })
	if _, _, err := annotated(static, nil, kv{annotation.AddrsKey: `["10.0.0.5"]`}, false); err == nil {
		t.Error("addresses of the runtime and of an annotation were both accepted")
	}
	if got, _, err := annotated(static, kv{annotation.FamiliesKey: `["IPv6"]`}, nil, false); err != nil || got.Num6 != 0 {
		t.Errorf("a namespace's families override given addresses: %+v, %v", got, err)
	}
}

func FuzzAnnotated(f *testing.F) {
	f.Add(`["a"]`, `["fd00::1"]`, `["IPv4"]`)
	f.Add(`[]`, `null`, `{}`)
	f.Fuzz(func(t *testing.T, pools, addrs, families string) {
		got, _, err := annotated(agentapi.AddRequest{Num4: 1}, map[string]string{annotation.IPv4PoolsKey: pools},
			map[string]string{annotation.AddrsKey: addrs, annotation.FamiliesKey: families}, false)
		if err != nil {
			return
		}
		if got.Num4+got.Num6 != len(got.Addrs) || len(got.Pools4) != 0 || len(got.Addrs) > annotation.MaxItems {
			t.Errorf("accepted %q %q %q as %+v", pools, addrs, families, got)
		}
	})
}
