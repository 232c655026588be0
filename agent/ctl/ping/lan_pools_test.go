// SPDX-License-Identifier: Apache-2.0

package ping

import (
	"strings"
	"testing"

	"github.com/allod/allod/agent/ctl/store/clustertest"
	"github.com/allod/allod/ipam/pool"
)

func TestNoTunnelIsAdvisedForALANPool(t *testing.T) {
	const definitions = "networkattachmentdefinitions"
	for name, tt := range map[string]struct {
		mode                    pool.AssignmentMode
		plugin, ofNode, refused string
		isBlocked               bool
		want                    string
		lists                   int
	}{
		"a LAN pool":                 {pool.Manual, "macvlan", "", "", true, "answers for the LAN's router", 1},
		"the configuration names it": {pool.Manual, "macvlan", `,"ipv4Pools":["v4"]`, "", true, "your own network", 1},
		"no permission":              {pool.Manual, "macvlan", "", definitions, true, "is a LAN pool is unknown", 0},
		"no LAN pool":                {pool.Manual, "ptp", "", "", true, "vxlanMode", 1},
		"an Automatic pool":          {pool.Automatic, "macvlan", "", "", true, "vxlanMode", 0},
		"the path works":             {pool.Manual, "macvlan", "", "", false, "", 0},
	} {
		s, nodes := clustertest.NewHealthyCluster(t, 3)
		for _, n := range nodes {
			n.Report.Status.CNI.Config = strings.Replace(clustertest.PodNetwork, `"allod"`, `"allod"`+tt.ofNode, 1)
		}
		s.PutNodes(nodes)
		s.PutPool("v4", func(spec *pool.Spec) {
			spec.AssignmentMode, spec.VXLANMode, spec.NATOutgoing = tt.mode, pool.Never, false
		})
		s.PutNetwork("lan", tt.plugin, "v4")
		s.Refuse(tt.refused)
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
		remedy, lists := report.Paths[0].Remedy, s.TakeLists()[definitions]
		if !strings.Contains(remedy, tt.want) || strings.Contains(remedy, "vxlanMode") != (tt.want == "vxlanMode") || lists != tt.lists {
			t.Errorf("%s: %d lists, and the remedy %q", name, lists, remedy)
		}
	}
}
