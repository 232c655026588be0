// SPDX-License-Identifier: Apache-2.0

package ping

import (
	"strings"
	"testing"

	"github.com/allod/allod/agent/ctl/store/clustertest"
	"github.com/allod/allod/ipam/pool"
)

func TestNoTunnelIsAdvisedForALANPool(t *testing.T) {
	for name, tt := range map[string]struct {
		mode                pool.AssignmentMode
		ofNode              string
		isMarked, isBlocked bool
		want                string
	}{
		"a LAN pool":                 {pool.Manual, "", false, true, "answers for the LAN's router"},
		"the configuration names it": {pool.Manual, `,"ipv4Pools":["v4"]`, false, true, "your own network"},
		"a marked pool":              {pool.Manual, "", true, true, "vxlanMode"},
		"a lone plain pool":          {pool.Automatic, "", false, true, "vxlanMode"},
		"the path works":             {pool.Manual, "", false, false, ""},
	} {
		s, nodes := clustertest.NewHealthyCluster(t, 3)
		for _, n := range nodes {
			n.Report.Status.CNI.Config = strings.Replace(clustertest.PodNetwork, `"allod"`, `"allod"`+tt.ofNode, 1)
		}
		s.PutNodes(nodes)
		s.PutPool("v4", func(spec *pool.Spec) {
			spec.AssignmentMode, spec.VXLANMode, spec.NATOutgoing, spec.PodNetwork = tt.mode, pool.Never, false, tt.isMarked
			spec.Gateway = pool.Gateway{Addr: spec.CIDR.Addr().Next()}
		})
		f, err := readFacts(t.Context(), s.Cluster, "pod/web-1", "pod/web-2", "shop")
		if err != nil {
			t.Fatal(err)
		}
		// The simulated nodes a and b have the blocks of n1 and n2.
		w := newWorld()
		f.agents["n1"], f.agents["n2"], w.isBlocked = w.agents["a"], w.agents["b"], tt.isBlocked
		report, err := f.ping(t.Context(), w.ask)
		if err != nil {
			t.Fatal(err)
		}
		remedy := report.Paths[0].Remedy
		if !strings.Contains(remedy, tt.want) || strings.Contains(remedy, "vxlanMode") != (tt.want == "vxlanMode") {
			t.Errorf("%s: the remedy is %q", name, remedy)
		}
	}
}
