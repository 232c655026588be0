// SPDX-License-Identifier: Apache-2.0

package ctl

import (
	"strings"
	"testing"

	"github.com/allod/allod/agent/ctl/store/clustertest"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

func TestExplainVMNamesANetworkThatCutsItOff(t *testing.T) {
	const (
		spec            = "spec: {networks: [{name: lan, multus: {networkName: lan}}], domain: {devices: {interfaces: [{name: lan, bridge: {}}]}}}"
		macvlan, bridge = `"type": "macvlan"`, `"type": "bridge", "bridge": "br0"`
	)
	for name, tt := range map[string]struct {
		vm, main, refused string
		uplinks           [2][]string
		want              string
	}{
		"macvlan":               {vm: "db", main: macvlan, want: "NetworkCannotCarryVM"},
		"a stopped VM":          {vm: "stopped", main: macvlan, want: "NetworkCannotCarryVM"},
		"no uplink":             {vm: "db", main: bridge, uplinks: [2][]string{nil, {"br0"}}, want: "BridgeIsolated"},
		"an uplink":             {vm: "db", main: bridge, uplinks: [2][]string{{"br0"}, nil}},
		"no uplink on any node": {vm: "db", main: bridge},
		"no permission":         {vm: "db", main: macvlan, refused: "networkattachmentdefinitions", want: "traffic is unknown"},
	} {
		t.Run(name, func(t *testing.T) {
			s, nodes := clustertest.NewHealthyCluster(t, 2)
			for i, n := range nodes {
				n.Report.Status.Bridges = &v1alpha1.BridgeReport{WithUplink: tt.uplinks[i]}
			}
			s.PutNodes(nodes)
			pod := s.PutVM()
			pod.Annotations = map[string]string{multus.NetworksKey: "lan"}
			s.Put(pod)
			s.PutYAML("apiVersion: kubevirt.io/v1, kind: VirtualMachineInstance, metadata: {namespace: shop, name: db, uid: vmi-db}, status: {phase: Running, nodeName: n0}, " + spec)
			s.PutYAML("apiVersion: kubevirt.io/v1, kind: VirtualMachine, metadata: {namespace: shop, name: stopped, uid: vm-stopped}, spec: {template: {" + spec + "}}")
			s.PutYAML(`apiVersion: k8s.cni.cncf.io/v1, kind: NetworkAttachmentDefinition, metadata: {namespace: shop, name: lan},
				spec: {config: '{"cniVersion": "1.0.0", ` + tt.main + `, "ipam": {"type": "allod"}}'}`)
			if tt.refused != "" {
				s.Refuse(tt.refused)
			}
			out := runWithFormat(t, s, "explain vm shop/"+tt.vm, "json")
			for _, text := range []string{"NetworkCannotCarryVM", "BridgeIsolated", "traffic is unknown"} {
				if strings.Contains(out, text) != (text == tt.want) {
					t.Errorf("want %q, and not the others:\n%s", tt.want, out)
				}
			}
		})
	}
}
