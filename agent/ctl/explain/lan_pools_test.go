// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"strings"
	"testing"

	"github.com/allod/allod/agent/ctl/store/clustertest"
	"github.com/allod/allod/ipam/pool"
)

// The eth0 of the pod web-0 and of the VM db have IPs of the pool v4, which has neither a tunnel nor NAT.
func TestNoTunnelIsAdvisedForALANPool(t *testing.T) {
	const tunnel, router = "vxlanMode", "answers for the LAN's router"
	objects := [3]string{"pod/web-0", "vm/db", "pool/v4"}
	for name, tt := range map[string]struct {
		mode     pool.AssignmentMode
		isMarked bool
		ofNode   string
		want     [3]string // for each of the objects
	}{
		"a LAN pool":                 {pool.Manual, false, "", [3]string{router, router, ""}},
		"the configuration names it": {pool.Manual, false, `,"ipv4Pools":["v4"]`, [3]string{}},
		"a marked pool":              {pool.Manual, true, "", [3]string{tunnel, tunnel, tunnel}},
		"a lone plain pool":          {pool.Automatic, false, "", [3]string{tunnel, tunnel, tunnel}},
	} {
		s, nodes := clustertest.NewHealthyCluster(t, 1)
		nodes[0].Report.Status.CNI.Config = strings.Replace(clustertest.PodNetwork, `"allod"`, `"allod"`+tt.ofNode, 1)
		s.PutNodes(nodes)
		s.PutVM()
		s.PutPool("v4", func(spec *pool.Spec) {
			spec.AssignmentMode, spec.VXLANMode, spec.NATOutgoing, spec.PodNetwork = tt.mode, pool.Never, false, tt.isMarked
			spec.Gateway = pool.Gateway{Addr: spec.CIDR.Addr().Next()}
		})
		for i, object := range objects {
			text := ""
			for _, f := range explainAsData(t, s, object).Findings {
				text += f.What + " " + f.Action + "\n"
			}
			for _, words := range []string{tunnel, router} {
				if strings.Contains(text, words) != (words == tt.want[i]) {
					t.Errorf("%s, %s: want only %q in\n%s", name, object, tt.want[i], text)
				}
			}
			if tt.want[i] != tunnel && strings.Contains(text, "natOutgoing") {
				t.Errorf("%s, %s: NAT is advised in\n%s", name, object, text)
			}
		}
	}
}
