// SPDX-License-Identifier: Apache-2.0

package podnetwork

import (
	"strings"
	"testing"

	"github.com/allod/allod/install"
)

func TestInstalledNetworkIsServed(t *testing.T) {
	text, err := install.Network{Families: []string{"IPv4", "IPv6"}}.Render()
	if err != nil {
		t.Fatal(err)
	}
	n := Parse(string(text))
	if r := n.Request; !n.IsServed() || !n.HasPortmap || n.Plugin != "ptp" || r.Network != "k8s-pod-network" || r.Num4+r.Num6 != 2 || !r.NeedGateway {
		t.Errorf("%+v", n)
	}
}

func TestParse(t *testing.T) {
	for plugins, want := range map[string]struct {
		ipam            IPAM
		plugin, refusal string
	}{
		``:                        {},
		`{`:                       {},
		`null`:                    {ipam: Other},
		`{"type": 1, "ipam": 2}`:  {ipam: Other},
		`{"type": "multus-shim"}`: {ipam: BehindMultus, plugin: "multus-shim"},
		`{"type": "macvlan", "ipam": {"type": "dhcp"}}`:                    {ipam: Other, plugin: "macvlan"},
		`{"type": "tap"}, {"type": "ptp", "ipam": {"type": "allod"}}`:      {ipam: Allod, plugin: "ptp"},
		`{"type": "ptp", "ipam": {"type": "allod", "ipv4Pool": ["v4"]}}`:   {Allod, "ptp", "ipv4Pool"},
		`{"type": "ptp", "ipam": {"type": "allod", "mask": "a nonsense"}}`: {Allod, "ptp", "ipam.mask"},
	} {
		n := Parse(`{"name": "net", "cniVersion": "1.0.0", "plugins": [` + plugins + `]}`)
		isRefusalRight := (n.Refusal == nil) == (want.refusal == "") && (n.Refusal == nil || strings.Contains(n.Refusal.Error(), want.refusal))
		if n.IPAM != want.ipam || n.Plugin != want.plugin || !isRefusalRight || n.HasPortmap {
			t.Errorf("%s: %+v", plugins, n)
		}
	}
}
