// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"strings"
	"testing"

	"github.com/allod/allod/agent/ctl/store/clustertest"
	"github.com/allod/allod/agent/health/nodecheck"
	"github.com/allod/allod/ipam/multus"
	"github.com/allod/allod/ipam/pool"
)

// The eth0 of the pod web-0 and of the VM db have IPs of the pool v4, which has neither a tunnel nor NAT.
func TestNoTunnelIsAdvisedForALANPool(t *testing.T) {
	const definitions = "networkattachmentdefinitions"
	const tunnel, router, unknown = "vxlanMode", "answers for the LAN's router", "whether it is a LAN pool is unknown"
	objects := [3]string{"pod/web-0", "vm/db", "pool/v4"}
	for name, tt := range map[string]struct {
		mode                    pool.AssignmentMode
		plugin, ofNode, refused string
		want                    [3]string // for each of the objects
		lists                   int
	}{
		"a LAN pool":                 {pool.Manual, "macvlan", "", "", [3]string{router, router, ""}, 1},
		"the configuration names it": {pool.Manual, "macvlan", `,"ipv4Pools":["v4"]`, "", [3]string{}, 1},
		"no permission":              {pool.Manual, "macvlan", "", definitions, [3]string{unknown, unknown, unknown}, 0},
		"no network names it":        {pool.Manual, "", "", "", [3]string{tunnel, tunnel, tunnel}, 1},
		"an Automatic pool":          {pool.Automatic, "macvlan", "", "", [3]string{tunnel, tunnel, tunnel}, 0},
	} {
		s, nodes := clustertest.NewHealthyCluster(t, 1)
		nodes[0].Report.Status.CNI.Config = strings.Replace(clustertest.PodNetwork, `"allod"`, `"allod"`+tt.ofNode, 1)
		s.PutNodes(nodes)
		s.PutVM()
		s.PutPool("v4", func(spec *pool.Spec) {
			spec.AssignmentMode, spec.VXLANMode, spec.NATOutgoing = tt.mode, pool.Never, false
		})
		if tt.plugin != "" {
			s.PutNetwork("lan", tt.plugin, "v4")
		}
		s.Refuse(tt.refused)
		for i, object := range objects {
			text := ""
			for _, f := range explainAsData(t, s, object).Findings {
				text += f.What + " " + f.Action + "\n"
			}
			for _, words := range []string{tunnel, router, unknown} {
				if strings.Contains(text, words) != (words == tt.want[i]) {
					t.Errorf("%s, %s: want only %q in\n%s", name, object, tt.want[i], text)
				}
			}
			if tt.want[i] != tunnel && strings.Contains(text, "natOutgoing") {
				t.Errorf("%s, %s: NAT is advised in\n%s", name, object, text)
			}
			if got := s.TakeLists()[definitions]; got != tt.lists {
				t.Errorf("%s, %s: %d lists, want %d", name, object, got, tt.lists)
			}
		}
	}
}

// With Multus the diagnosis has listed the definitions already.
func TestLauncherWithALANIPOnEth0(t *testing.T) {
	s, nodes := clustertest.NewHealthyCluster(t, 1)
	nodes[0].Report.Status.CNI.Multus = nodecheck.MultusCalled
	s.PutNodes(nodes)
	launcher := s.PutVM()
	launcher.Annotations = map[string]string{multus.NetworksKey: "lan", multus.StatusKey: `[{"name":"shop/lan","interface":"net1"}]`}
	s.Put(launcher)
	s.PutPool("v4", func(spec *pool.Spec) {
		spec.AssignmentMode, spec.VXLANMode, spec.NATOutgoing = pool.Manual, pool.Never, false
	})
	s.PutNetwork("lan", "macvlan", "v4")
	for object, want := range map[string]string{"pod/" + launcher.Name: "Restart the VM. Its next", "vm/db": "Restart the VM. Its next", "pool/v4": "is active"} {
		asJSON, text := explainObject(t, s, object, false)
		t.Log(text)
		if lists := s.TakeLists()["networkattachmentdefinitions"]; lists != 1 || !strings.Contains(asJSON, want) {
			t.Errorf("%s: %d lists, want one and %q", object, lists, want)
		}
	}
}
