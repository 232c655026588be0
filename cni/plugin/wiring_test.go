// SPDX-License-Identifier: Apache-2.0

package plugin

import (
	"testing"

	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/allod/allod/cni/internal/agentapi"
)

// ignoreWiring leaves these fields to TestRequestNamesItsWiring.
var ignoreWiring = cmpopts.IgnoreFields(agentapi.AddRequest{}, "MainPlugin", "HostLink", "ImpliesRoutes")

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
