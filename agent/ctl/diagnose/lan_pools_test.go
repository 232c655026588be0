// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"slices"
	"strings"
	"testing"

	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/pool"
)

func TestLANPoolOnThePodNetwork(t *testing.T) {
	namesPool := strings.Replace(ptpConfig, `"allod"`, `"allod", "ipv4Pools": ["default", "office"]`, 1)
	for name, tt := range map[string]struct {
		isMarked bool
		configs  [2]string // of the nodes
		want     bool
	}{
		"a LAN pool":               {false, [2]string{ptpConfig, ptpConfig}, true},
		"a marked pool":            {true, [2]string{ptpConfig, ptpConfig}, false},
		"the first node names it":  {false, [2]string{namesPool, ptpConfig}, false},
		"the second node names it": {false, [2]string{ptpConfig, namesPool}, false},
		"it is on another network": {false, [2]string{strings.Replace(ptpConfig, "pods", "main", 1), ""}, false},
		"the pods share a segment": {false, [2]string{strings.Replace(ptpConfig, "ptp", "macvlan", 1), ""}, false},
	} {
		f := healthyFacts(2)
		f.reports.value["n1"].Status.CNI.Config, f.reports.value["n2"].Status.CNI.Config = tt.configs[0], tt.configs[1]
		p := f.addPool("office", "10.9.0.0/27")
		p.Spec.VXLANMode, p.Spec.NATOutgoing, p.Spec.PodNetwork = pool.Never, false, tt.isMarked
		f.fillPool(t, p, 2)
		got := slices.ContainsFunc(Judge(f, problem.Agent).AboutPool("office"), func(found Finding) bool { return found.Code == "LANPoolOnPodNetwork" && found.State == Failed })
		if got != tt.want {
			t.Errorf("%s: reported %t", name, got)
		}
	}
}

func TestLANPoolIsNotBlamedForItsMissingGateway(t *testing.T) {
	f := healthyFacts(1)
	f.snapshot.value.Pools[0].Spec.Disabled = true
	p := f.addPool("storage", "10.9.0.0/27")
	p.Spec.VXLANMode, p.Spec.NATOutgoing, p.Spec.Gateway = pool.Never, false, pool.Gateway{}
	var part Part
	if f.addPoolsWithoutGateway(&part, f.listDemands()); len(part.findings) > 0 {
		t.Errorf("got %+v", part.findings[0])
	}
}
