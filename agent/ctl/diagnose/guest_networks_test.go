// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/allod/allod/agent/ctl/store/clustertest"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// guestScene is a cluster whose VM runs on n0, with the link net1 on the network shop/lan. Both nodes have br0.
type guestScene struct {
	*clustertest.Server
	nodes         []*clustertest.NodeObjects
	pod           *corev1.Pod
	main, binding string
	ipam          string
}

func (s *guestScene) loseUplink(node int) { s.nodes[node].Report.Status.Bridges.WithUplink = nil }

func (s *guestScene) reportWiring(plugin, link string) {
	s.nodes[0].Report.Status.Networks = []v1alpha1.NetworkReport{{Name: "lan", Plugin: plugin, Link: link, Isolated: plugin == "bridge"}}
}

func describeGuestFindings(found []Finding) string {
	var texts []string
	for _, f := range found {
		if f.isUnread || slices.Contains([]string{bridgeIsolated, "NodeLacksBridge", "NetworkCannotCarryVM"}, f.Code) {
			texts = append(texts, fmt.Sprint(f.State, " ", f.Code, " ", f.Nodes))
		}
	}
	return strings.Join(texts, ", ")
}

func TestNetworksOfGuests(t *testing.T) {
	const (
		macvlan                      = `"type": "macvlan", "master": "eth1"`
		uncarried, isolated, lacking = "failed NetworkCannotCarryVM [n0]", "failed BridgeIsolated [n0]", "warning NodeLacksBridge [n1]"
	)
	for name, tt := range map[string]struct {
		change func(*guestScene)
		want   string
	}{
		"a bridge":                          {func(*guestScene) {}, ""},
		"macvlan":                           {func(s *guestScene) { s.main = macvlan }, uncarried},
		"ipvlan":                            {func(s *guestScene) { s.main = `"type": "ipvlan"` }, uncarried},
		"a whole card":                      {func(s *guestScene) { s.main = macvlan + `, "mode": "passthru"` }, ""},
		"a binding plugin":                  {func(s *guestScene) { s.main, s.binding = macvlan, "binding: {name: macvtap}" }, ""},
		"unplugged":                         {func(s *guestScene) { s.main, s.binding = macvlan, "bridge: {}, state: absent" }, ""},
		"SR-IOV":                            {func(s *guestScene) { s.main, s.binding = `"type": "sriov"`, "sriov: {}" }, ""},
		"another IPAM":                      {func(s *guestScene) { s.main, s.ipam = macvlan, "static" }, ""},
		"macvlan only since the VM's start": {func(s *guestScene) { s.main = macvlan; s.reportWiring("vlan", "eth1") }, ""},
		"macvlan without a master":          {func(s *guestScene) { s.main = `"type": "macvlan"`; s.reportWiring("macvlan", "eth0") }, uncarried},

		"no uplink": {func(s *guestScene) { s.loseUplink(0); s.reportWiring("bridge", "br0") }, isolated},
		"another VM works": {func(s *guestScene) {
			s.loseUplink(0)
			other := clustertest.NewLauncher("virt-launcher-web-a", "n1", "10.64.1.9")
			other.Annotations = s.pod.Annotations
			s.Put(other)
		}, isolated},
		"the plugin's alias":    {func(s *guestScene) { s.loseUplink(0); s.main = `"type": "cnv-bridge", "bridge": "br0"` }, isolated},
		"no uplink on any node": {func(s *guestScene) { s.loseUplink(0); s.loseUplink(1); s.reportWiring("bridge", "br0") }, "note BridgeIsolated [n0]"},
		"the node routes":       {func(s *guestScene) { s.loseUplink(0); s.main += `, "isGateway": true` }, ""},
		"unknown bridges":       {func(s *guestScene) { s.nodes[0].Report.Status.Bridges = nil }, ""},
		"br0 only since the VM's start": {func(s *guestScene) {
			s.loseUplink(0)
			s.nodes[0].Report.Status.Networks = []v1alpha1.NetworkReport{{Name: "lan", Plugin: "bridge", Link: "br1"}}
		}, ""},

		"an idle node lacks the bridge": {func(s *guestScene) { s.loseUplink(1) }, lacking},
		"its report is outdated":        {func(s *guestScene) { s.loseUplink(1); s.nodes[1].Report.Status.PodUID = "earlier" }, ""},
		"it is cordoned":                {func(s *guestScene) { s.loseUplink(1); s.nodes[1].Node.Spec.Unschedulable = true }, ""},
		"it is tainted": {func(s *guestScene) {
			s.loseUplink(1)
			s.nodes[1].Node.Spec.Taints = []corev1.Taint{{Key: "storage", Effect: corev1.TaintEffectNoSchedule}}
		}, ""},
		"the VM selects other nodes": {func(s *guestScene) { s.loseUplink(1); s.pod.Spec.NodeSelector = map[string]string{"lan": "yes"} }, ""},
		"the VM asks for the bridge": {func(s *guestScene) {
			s.loseUplink(1)
			s.pod.Spec.Containers = []corev1.Container{{Resources: corev1.ResourceRequirements{Limits: corev1.ResourceList{bridgeResourcePrefix + "br0": resource.MustParse("1")}}}}
		}, ""},
		"an ordinary pod": {func(s *guestScene) { s.loseUplink(1); s.pod.OwnerReferences = nil }, ""},
	} {
		t.Run(name, func(t *testing.T) {
			s := guestScene{main: `"type": "bridge", "bridge": "br0"`, binding: "bridge: {}", ipam: "allod"}
			s.Server, s.nodes = clustertest.NewHealthyCluster(t, 2)
			s.pod = s.PutVM()
			s.pod.Annotations = map[string]string{multus.NetworksKey: "lan"}
			for _, n := range s.nodes {
				n.Report.Status.Bridges = &v1alpha1.BridgeReport{WithUplink: []string{"br0"}}
			}
			tt.change(&s)
			s.PutNodes(s.nodes)
			s.Put(s.pod)
			s.PutYAML(`apiVersion: k8s.cni.cncf.io/v1, kind: NetworkAttachmentDefinition, metadata: {namespace: shop, name: lan},
				spec: {config: '{"cniVersion": "1.0.0", ` + s.main + `, "ipam": {"type": "` + s.ipam + `"}}'}`)
			s.PutYAML(`apiVersion: kubevirt.io/v1, kind: VirtualMachineInstance, metadata: {namespace: shop, name: db, uid: vmi-db}, status: {phase: Running, nodeName: n0},
				spec: {networks: [{name: lan, multus: {networkName: lan}}], domain: {devices: {interfaces: [{name: lan, ` + s.binding + `}]}}}`)
			if got := describeGuestFindings(readReport(t, s.Server).Findings); got != tt.want {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}

func TestGuestOnAPodNetworkOfMacvlan(t *testing.T) {
	s, nodes := clustertest.NewHealthyCluster(t, 1)
	nodes[0].Report.Status.CNI.Config = strings.Replace(clustertest.PodNetwork, "ptp", "macvlan", 1)
	s.PutNodes(nodes)
	s.PutVM()
	for binding, want := range map[string]string{"bridge: {}": "failed NetworkCannotCarryVM [n0]", "masquerade: {}": ""} {
		s.PutInstance(binding, "nodeName: n0")
		if got := describeGuestFindings(readReport(t, s).Findings); got != want {
			t.Errorf("%s: got %q, want %q", binding, got, want)
		}
	}
	s.Refuse("virtualmachineinstances")
	if got := describeGuestFindings(readReport(t, s).Findings); !strings.Contains(got, "unknown PermissionMissing") {
		t.Errorf("without the instance: got %q", got)
	}
}
