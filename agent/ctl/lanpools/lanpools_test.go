// SPDX-License-Identifier: Apache-2.0

package lanpools

import (
	"errors"
	"net/netip"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/allod/allod/agent/kube/podnetwork"
	"github.com/allod/allod/ipam/multus"
	"github.com/allod/allod/ipam/pool"
)

var lan = pool.Pool{Name: "lan", Spec: pool.Spec{CIDR: netip.MustParsePrefix("192.168.10.0/24"), AssignmentMode: pool.Manual}}

func parseNetwork(plugin, pools string) podnetwork.Network {
	return podnetwork.ParseDefinition(`{"cniVersion":"1.0.0","type":"`+plugin+`","ipam":{"type":"allod","ipv4Pools":[`+pools+`]}}`, "net")
}

func TestFailedListMattersOnlyIfThePoolMayBeALANPool(t *testing.T) {
	n, automatic := Networks{Err: errors.New("forbidden")}, lan
	automatic.Spec.AssignmentMode = pool.Automatic
	n.ReadFor(t.Context(), nil, lan) // A second list would panic.
	if n.CanAdviseTunnel(lan) || !n.CanAdviseTunnel(automatic) {
		t.Errorf("a tunnel for the Manual pool: %t, for the Automatic pool: %t", n.CanAdviseTunnel(lan), n.CanAdviseTunnel(automatic))
	}
}

func TestExplainEth0(t *testing.T) {
	n := Networks{Definitions: map[string]podnetwork.Network{"shop/lan": parseNetwork("macvlan", `"lan"`), "shop/other": parseNetwork("macvlan", `"other"`)}}
	ptp := parseNetwork("ptp", "")
	for name, tt := range map[string]struct {
		ofNode                podnetwork.Network
		joins, defaultNetwork string
		remedy                string
	}{
		"it joins the LAN":            {ptp, "lan", "", "Delete the pod. Its next start"},
		"it joins another network":    {ptp, "other", "", "first add the LAN's network"},
		"the configuration names it":  {parseNetwork("ptp", `"lan"`), "lan", "", ""},
		"the node is not the gateway": {parseNetwork("bridge", ""), "lan", "", ""},
		"its eth0 is on the LAN":      {ptp, "", "shop/lan", ""},
	} {
		var pod corev1.Pod
		pod.Namespace, pod.Annotations = "shop", map[string]string{multus.NetworksKey: tt.joins, multus.DefaultNetworkKey: tt.defaultNetwork}
		cause, remedy := n.ExplainEth0(&pod, netip.MustParseAddr("192.168.10.53"), lan, tt.ofNode.Request)
		if !strings.Contains(remedy, tt.remedy) || (cause == "") != (tt.remedy == "") {
			t.Errorf("%s: %q, %q", name, cause, remedy)
		}
	}
}

// A VM keeps its IP when the annotation is removed, so a restart alone would change nothing.
func TestVMWithoutTheLANMustReleaseItsIP(t *testing.T) {
	n := Networks{Definitions: map[string]podnetwork.Network{"shop/lan": parseNetwork("macvlan", `"lan"`)}}
	var pod corev1.Pod
	pod.Labels = map[string]string{"kubevirt.io": "virt-launcher"}
	_, remedy := n.ExplainEth0(&pod, netip.MustParseAddr("192.168.10.53"), lan, parseNetwork("ptp", "").Request)
	if !strings.Contains(remedy, `stop the VM, run "allod-agent release --force 192.168.10.53"`) {
		t.Error(remedy)
	}
}
