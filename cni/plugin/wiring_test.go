// SPDX-License-Identifier: Apache-2.0

package plugin

import (
	"testing"

	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/allod/allod/cni/agentapi"
)

// ignoreWiring leaves these fields to TestRequestNamesItsWiring.
var ignoreWiring = cmpopts.IgnoreFields(agentapi.AddRequest{}, "MainPlugin", "HostLink", "UsesDefaultLink", "ImpliesRoutes")

func TestRequestNamesItsWiring(t *testing.T) {
	for _, tt := range []struct {
		plugin, fields, link string
		impliesRoutes        bool
	}{
		{"macvlan", `"master": "eth1", "ipam": {"routes": [], `, "eth1", false},
		{"ipvlan", `"master": "eth1", "ipam": {`, "eth1", true},
		{"macvlan", `"master": "net1", "linkInContainer": true, "ipam": {`, "", true},
		{"bridge", `"bridge": "br1", "isDefaultGateway": true, "ipam": {`, "br1", false},
		{"vlan", `"master": "eth1", "ipam": {`, "eth1", true},
		{"host-device", `"useInterfaceNetwork": true, "ipam": {`, "", false},
		{"other", `"master": "eth1", "ipam": {`, "", true},
	} {
		r, err := PreviewAdd([]byte(`{"cniVersion": "1.0.0", "name": "lan", "type": "` + tt.plugin + `", ` + tt.fields + `"type": "allod"}}`))
		if err != nil || r.MainPlugin != tt.plugin || r.HostLink != tt.link || r.ImpliesRoutes != tt.impliesRoutes {
			t.Errorf("%+v: got %+v, %v", tt, r, err)
		}
	}
}

func TestRequestWithoutAMaster(t *testing.T) {
	for fields, want := range map[string]bool{
		`"type": "macvlan"`:                          true,
		`"type": "ipvlan", "master": ""`:             true,
		`"type": "macvlan", "prevResult": {}`:        true,
		`"type": "ipvlan", "prevResult": {}`:         false,
		`"type": "macvlan", "master": "eth1"`:        false,
		`"type": "macvlan", "linkInContainer": true`: false,
		`"type": "vlan"`:                             false,
	} {
		r, err := PreviewAdd([]byte(`{"cniVersion": "1.0.0", "name": "lan", ` + fields + `, "ipam": {"type": "allod"}}`))
		if err != nil || r.UsesDefaultLink != want {
			t.Errorf("%s: got %+v, %v", fields, r, err)
		}
	}
}

func TestCNVBridgeIsTheBridgePlugin(t *testing.T) {
	const rest = `", "cniVersion": "1.0.0", "name": "lan", "bridge": "br1", "isDefaultGateway": true, "ipam": {"type": "allod"}}`
	r, err := PreviewAdd([]byte(`{"type": "cnv-bridge` + rest))
	if err != nil || r.MainPlugin != "bridge" || r.HostLink != "br1" || !r.NeedGateway || r.ImpliesRoutes {
		t.Errorf("got %+v, %v", r, err)
	}
}
