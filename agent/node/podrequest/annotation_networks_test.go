// SPDX-License-Identifier: Apache-2.0

package podrequest

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/vmipam"
)

type kv = map[string]string

func networks(entries string) kv { return kv{annotation.NetworksKey: entries} }

// on returns the ADD of an interface. The network's configuration names these IPv4 pools.
func on(network, ifName string, pools ...string) agentapi.AddRequest {
	return agentapi.AddRequest{Attachment: agentapi.Attachment{Network: network, ContainerID: "c1", IfName: ifName}, Num4: 1, Pools4: pools}
}

// An entry counts for its network alone, and replaces everything else that the pod asks for.
func TestEntries(t *testing.T) {
	addr := netip.MustParseAddr("10.0.0.5")
	plain := kv{annotation.IPv4PoolsKey: `["plain"]`, annotation.AddrsKey: `["10.0.0.9"]`, annotation.NetworksKey: `{
		"lan": {"ipv4pools": ["blue"]}, "lan@net2": {"ipAddrs": ["10.0.0.5"]}, "lab": {},
		"six": {"ipFamilies": ["IPv6"], "ipv6pools": ["v6"]}}`}
	tests := []struct {
		r    agentapi.AddRequest
		want func(r *agentapi.AddRequest)
		by   string
	}{
		{on("lan", "net1", "conf"), func(r *agentapi.AddRequest) { r.Pools4 = []string{"blue"} }, `ipv4pools of "lan" in pod annotation ` + annotation.NetworksKey},
		{on("lan", "net2", "conf"), func(r *agentapi.AddRequest) { r.Pools4, r.Addrs = nil, []netip.Addr{addr} }, `ipAddrs of "lan@net2" in pod annotation ` + annotation.NetworksKey},
		{on("lab", "net3", "conf"), func(*agentapi.AddRequest) {}, ""},
		{on("six", "net4"), func(r *agentapi.AddRequest) { r.Num4, r.Num6, r.Pools6 = 0, 1, []string{"v6"} }, `ipv6pools of "six" in pod annotation ` + annotation.NetworksKey},
		{on("main", "eth0", "conf"), func(r *agentapi.AddRequest) {
			r.Pools4, r.Addrs = []string{"plain"}, []netip.Addr{netip.MustParseAddr("10.0.0.9")}
		}, "pod annotation " + annotation.AddrsKey + ", pod annotation " + annotation.IPv4PoolsKey},
	}
	for _, tt := range tests {
		want := tt.r
		tt.want(&want)
		got, by, err := annotated(tt.r, kv{annotation.IPv4PoolsKey: `["ns"]`, annotation.NetworksKey: `{"lab": {"ipv4pools": ["ns-lab"]}}`}, plain, true)
		if tt.r.IfName == vmipam.FirstInterface {
			got, by, err = annotated(tt.r, nil, plain, false)
		}
		if err != nil || by != tt.by {
			t.Errorf("%s: by %q, %v; want %q", tt.r.Attachment, by, err, tt.by)
		}
		if d := cmp.Diff(want, got, cmp.Comparer(func(a, b netip.Addr) bool { return a == b })); d != "" {
			t.Errorf("%s (-want +got):\n%s", tt.r.Attachment, d)
		}
	}
}

// Every combination of places that can name a pool, against the documented order.
func TestPrecedence(t *testing.T) {
	const podIf, pod, podPlain, nsIf, ns, nsPlain, conf, second, all = 1, 2, 4, 8, 16, 32, 64, 128, 256
	for set := range all {
		has := func(bits int) bool { return set&bits != 0 }
		entry := func(key string) string { return fmt.Sprintf(`%q: {"ipv4pools": [%q]}`, key, key) }
		annotations := func(whose string, byIf, byName, plain int) kv {
			out, list := kv{}, []string{}
			if has(byIf) {
				list = append(list, strings.Replace(entry("lan@net1"), `["`, `["`+whose+" ", 1))
			}
			if has(byName) {
				list = append(list, strings.Replace(entry("lan"), `["`, `["`+whose+" ", 1))
			}
			if len(list) > 0 {
				out[annotation.NetworksKey] = "{" + strings.Join(list, ",") + "}"
			}
			if has(plain) {
				out[annotation.IPv4PoolsKey] = fmt.Sprintf("[%q]", whose)
			}
			return out
		}
		r := on("lan", "net1")
		if has(conf) {
			r.Pools4 = []string{"conf"}
		}
		counts := !has(second) || !has(conf) // plain annotations
		want := ""
		switch {
		case has(podIf):
			want = "pod lan@net1"
		case has(pod):
			want = "pod lan"
		case has(podPlain) && counts:
			want = "pod"
		case has(nsIf):
			want = "ns lan@net1"
		case has(ns):
			want = "ns lan"
		case has(nsPlain) && counts:
			want = "ns"
		case has(conf):
			want = "conf"
		}
		got, _, err := annotated(r, annotations("ns", nsIf, ns, nsPlain), annotations("pod", podIf, pod, podPlain), has(second))
		if err != nil || strings.Join(got.Pools4, ",") != want {
			t.Errorf("case %08b: pools %q, %v; want %q", set, got.Pools4, err, want)
		}
	}
}

// If Allod serves the pod's main network, plain annotations do not give their static addresses to
// another interface, and do not fail it.
func TestSecondaryNetwork(t *testing.T) {
	pod := kv{annotation.IPv4PoolsKey: `["p4"]`, annotation.IPv6PoolsKey: `["p6"]`, annotation.AddrsKey: `["10.0.0.5", "fd00::5"]`}
	got, by, err := annotated(on("lan", "net1", "lan"), nil, pod, true)
	if err != nil || by != "pod annotation "+annotation.IPv6PoolsKey || !slices.Equal(got.Pools4, []string{"lan"}) || got.Addrs != nil || got.Num6 != 0 {
		t.Errorf("got %+v, by %q, %v", got, by, err)
	}
	static := on("lan", "net1")
	static.Addrs = []netip.Addr{netip.MustParseAddr("10.9.0.5")}
	if got, _, err := annotated(static, kv{annotation.IPv4PoolsKey: `["ns"]`}, pod, true); err != nil || got.Pools4 != nil || len(got.Addrs) != 1 {
		t.Errorf("an address of the runtime must be of the pod's other pools: %+v, %v", got, err)
	}
	own := networks(`{"lan": {"ipAddrs": ["10.0.0.6"]}}`)
	if _, _, err := annotated(static, nil, own, true); err == nil || !strings.Contains(err.Error(), "use one of the two") {
		t.Errorf("addresses of the runtime and of an entry: %v", err)
	}
	same := networks(`{"lan": {"ipAddrs": ["10.9.0.5"]}}`)
	if got, _, err := annotated(static, nil, same, true); err != nil || !slices.Equal(got.Addrs, static.Addrs) {
		t.Errorf("the runtime and an entry name the same address: %+v, %v", got, err)
	}
}

// An interface without an entry is refused, except where the entry may be missing.
func TestMissingEntry(t *testing.T) {
	for _, tt := range []struct {
		name    string
		a       agentapi.Attachment
		pod     kube.Meta
		missing bool
	}{
		{"a typing error", on("lan", "net1").Attachment, kube.Meta{Annotations: networks(`{"lna": {}}`)}, true},
		{"another letter case", on("lan", "net1").Attachment, kube.Meta{Annotations: networks(`{"Lan": {}}`)}, true},
		{"another interface", on("lan", "net1").Attachment, kube.Meta{Annotations: networks(`{"lan@net2": {}}`)}, true},
		{"no entry at all", on("lan", "net1").Attachment, kube.Meta{Annotations: networks(`{}`)}, true},
		{"the main network", on("main", "eth0").Attachment, kube.Meta{Annotations: networks(`{"lna": {}}`)}, false},
		{"the main network under a wrong name", on("main", "eth0").Attachment, kube.Meta{Annotations: networks(`{"mian@eth0": {}}`)}, true},
		{"no annotation", on("lan", "net1").Attachment, kube.Meta{}, false},
		{"a virtual machine gets one more", on("lan", "net1").Attachment, kube.Meta{
			Annotations: networks(`{"lab": {}}`), Labels: kv{"kubevirt.io": "virt-launcher"},
		}, false},
	} {
		_, err := sourcesOf(tt.a, kube.Meta{Annotations: networks(`{"other": {}}`)}, tt.pod)
		if (err != nil) != tt.missing {
			t.Errorf("%s: %v", tt.name, err)
		}
		if err != nil && !strings.Contains(err.Error(), `no entry for `+tt.a.IfName+`, which is on network "`+tt.a.Network) {
			t.Errorf("%s: it says %v", tt.name, err)
		}
	}
}

// A wrong annotation is named, and refused on every network. Characters that an editor adds are
// accepted.
func TestEntriesAsWritten(t *testing.T) {
	many := func(n int) string {
		var list []string
		for i := range n {
			list = append(list, fmt.Sprintf(`"n%d":{}`, i))
		}
		return "{" + strings.Join(list, ",") + "}"
	}
	for _, tt := range []struct{ name, value, says string }{
		{"a block scalar of YAML, by an editor of Windows", "\ufeff{\r\n  \"lan\": {\"ipv4pools\": [\"a\"]}\r\n}\r\n\n", ""},
		{"no entries", ` { } `, ""},
		{"64 entries", many(annotation.MaxItems), ""},
		{"one more", many(annotation.MaxItems + 1), "65 entries; want at most 64"},
		{"10,000 entries", many(10000), "longer than 8192 bytes"},
		{"empty", ``, "want a JSON object, for example " + networksExample + `; unexpected end of JSON input, at ""`},
		{"null", `null`, "want a JSON object"},
		{"a list", `[{"lan": {}}]`, "want a JSON object"},
		{"YAML", "lan:\n  ipv4pools: [a]\n", "want a JSON object"},
		{"typographic quotes", `{“lan”: {}}`, `, at "“lan”: {}}"`},
		{"a comma too many", `{"lan": {},}`, `, at "}"`},
		{"something behind it", `{"lan": {}} x`, "after top-level value"},
		{"a network twice", `{"lan": {}, "lan": {}}`, `pod annotation ` + annotation.NetworksKey + `: duplicate field "lan"`},
		{"a key twice", `{"lan": {"ipv4pools": ["a"], "ipv4pools": ["b"]}}`, `entry "lan" in pod annotation ` + annotation.NetworksKey + `: duplicate field "ipv4pools"`},
		{"a wrong letter case", `{"lan": {"ipv4Pools": ["a"]}}`, `"ipv4Pools" is unknown; use one of ipv4pools, ipv6pools, ipFamilies, ipAddrs`},
		{"a key with its prefix", `{"lan": {"ipam.allod.io/ipv4pools": ["a"]}}`, `"ipam.allod.io/ipv4pools" is unknown; use one of ipv4pools`},
		{"a key of later", `{"lan": {"ordinals": "0"}}`, `"ordinals" is unknown`},
		{"an entry that is null", `{"lan": null}`, `entry "lan" in pod annotation ` + annotation.NetworksKey + `: want a JSON object`},
		{"an entry that is a list", `{"lan": ["a"]}`, `entry "lan"`},
		{"a blank in a name", `{"lan ": {}}`, `entry "lan " in pod annotation ` + annotation.NetworksKey + `: want the "name"`},
		{"the name of a NetworkAttachmentDefinition", `{"default/lan": {}}`, `want the "name" in the network's CNI configuration`},
		{"no interface", `{"lan@": {}}`, `"lan@"`},
		{"no name", `{"": {}}`, `entry ""`},
		{"a list in a list", `{"lan": {"ipv4pools": [["a"]]}}`, `ipv4pools of "lan" in pod annotation ` + annotation.NetworksKey + `: want a JSON list of strings`},
		{"a pool that is null", `{"lan": {"ipv4pools": null}}`, `want a JSON list of strings`},
		{"a family that does not exist", `{"lan": {"ipFamilies": ["ipv4"]}}`, `ipFamilies of "lan"`},
		{"a wrong prefix length", `{"lan": {"ipAddrs": ["10.0.0.5/33"]}}`, `"10.0.0.5/33" is not an IPv4 or IPv6 address`},
	} {
		_, _, err := annotated(on("main", "eth0"), nil, networks(tt.value), false)
		if tt.says == "" && err != nil || tt.says != "" && (err == nil || !strings.Contains(err.Error(), tt.says)) {
			t.Errorf("%s: got %v, want %q", tt.name, err, tt.says)
		}
	}
	if _, _, err := annotated(on("main", "eth0"), networks(`{"lan": {"ipAddrs": ["10.0.0.5"]}}`), nil, false); err == nil ||
		!strings.Contains(err.Error(), `ipAddrs of "lan" in namespace annotation `+annotation.NetworksKey+": "+onlyPods) {
		t.Errorf("addresses of a namespace: %v", err)
	}
	replaced := networks(`{"lan": {}}`)
	replaced[annotation.IPv4PoolsKey] = "[blue"
	if _, _, err := annotated(on("lan", "eth0"), nil, replaced, false); err == nil || !strings.Contains(err.Error(), "pod annotation "+annotation.IPv4PoolsKey+": want a JSON list") {
		t.Errorf("a wrong annotation beside the entry that replaces it: %v", err)
	}
	useless := networks(`{"lan": {"ipv6pools": ["a"]}}`)
	if _, _, err := annotated(on("lan", "net1"), nil, useless, false); err == nil || !strings.Contains(err.Error(), `ipv6pools of "lan"`) {
		t.Errorf("pools of a family that the network does not have: %v", err)
	}
}

// Every accepted annotation has the same meaning for encoding/json, and every entry can be served.
func FuzzEntries(f *testing.F) {
	f.Add(`{"lan": {"ipv4pools": ["a"]}, "lan@net1": {"ipAddrs": ["10.0.0.5"], "ipFamilies": ["IPv4"]}}`)
	f.Add(`{"lan": {}, "lan": null}`)
	f.Fuzz(func(t *testing.T, value string) {
		got, err := parseNetworkEntries("pod", networks(value))
		if err != nil {
			return
		}
		var plain map[string]map[string][]string
		if err := json.Unmarshal([]byte(strings.TrimPrefix(value, "\ufeff")), &plain); err != nil || len(plain) != len(got) {
			t.Fatalf("accepted %q, which is %v, %v", value, plain, err)
		}
		for key, s := range got {
			if len(s.values) != len(plain[key]) {
				t.Errorf("%q: entry %q is %v", value, key, s.values)
			}
			network, ifName, _ := strings.Cut(key, "@")
			r := on(network, ifName)
			r.Num6 = 1
			if out, _, err := annotated(r, nil, networks(value), true); err == nil && out.Num4+out.Num6 == 0 {
				t.Errorf("%q: entry %q asks for nothing: %+v", value, key, out)
			}
		}
	})
}
