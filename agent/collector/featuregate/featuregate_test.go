// SPDX-License-Identifier: Apache-2.0

package featuregate

import (
	"testing"

	"github.com/allod/allod/agent/kube/nodepod"
	"github.com/allod/allod/agent/kube/trust/trusttest"
	"github.com/allod/allod/ipam/pool"
)

func TestFindUnreported(t *testing.T) {
	ranges := []string{"History", string(pool.FeatureRanges)}
	for _, tt := range []struct {
		name     string
		pods     []agentPod
		hasBlock bool
		reports  []report
		want     bool
	}{
		{name: "neither pod nor block"},
		{name: "only an outdated report", reports: []report{{"a", "old", nil}}},
		{name: "the pod has reported", pods: []agentPod{{"a", "new"}}, hasBlock: true, reports: []report{{"a", "new", ranges}}},
		{name: "the pod has no report", pods: []agentPod{{"a", "new"}}, want: true},
		{name: "the pod is older", pods: []agentPod{{"a", "old"}}, reports: []report{{"a", "old", ranges[:1]}}, want: true},
		{name: "the pod was rolled back", pods: []agentPod{{"a", "old"}}, reports: []report{{"a", "new", ranges}}, want: true},
		{name: "an older pod still runs", pods: []agentPod{{"a", "old"}, {"a", "new"}}, reports: []report{{"a", "new", ranges}}, want: true},
		{name: "a block without an agent", hasBlock: true, want: true},
		{name: "a block, and the pod is gone", hasBlock: true, reports: []report{{"a", "new", ranges}}, want: true},
		{name: "an agent without a pod", hasBlock: true, reports: []report{{"a", "", ranges}}},
		{name: "an older agent without a pod", hasBlock: true, reports: []report{{"a", "", nil}}, want: true},
		{name: "a pod that is no agent", pods: []agentPod{{}}},
	} {
		var withBlocks []string
		if tt.hasBlock {
			withBlocks = []string{"a"}
		}
		got := findUnreported(pool.FeatureRanges, tt.pods, withBlocks, tt.reports)
		if got["a"] != tt.want || got[""] {
			t.Errorf("%s: unreported are %v; want node a among them: %t", tt.name, got, tt.want)
		}
	}
}

func TestAUsersPodHoldsNoPoolBack(t *testing.T) {
	for namespace, want := range map[string]string{"lab": "n1", trusttest.Tenant: ""} {
		if _, got, _ := trimPod(trusttest.Pod(namespace, nodepod.OfAgent)); got.node != want {
			t.Errorf("namespace %s: got %+v", namespace, got)
		}
	}
}
