// SPDX-License-Identifier: Apache-2.0

package nodecheck

import (
	"slices"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// The commands leave out the faults of the pod network on a node that is beside another plugin.
func TestIsBeside(t *testing.T) {
	var report v1alpha1.NodeReport
	if IsBeside(nil) || IsBeside(&report) {
		t.Error("a node that has reported nothing is beside another plugin")
	}
	for reason, want := range map[string]bool{OtherPodNetwork: true, PluginNotSearched: true, "InvalidConfiguration": false} {
		report.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionCNIConfigured, Reason: reason}}
		if IsBeside(&report) != want {
			t.Errorf("%s: want %t", reason, want)
		}
	}
}

func TestAffectsPod(t *testing.T) {
	status := v1alpha1.NodeReportStatus{
		AffectedPods: map[string][]string{"Listed": {"shop/web"}},
		Conditions:   []metav1.Condition{{Reason: "Old", Message: "Delete shop/db, shop/web-1, shop/dns."}, {Reason: "Many", Message: "Delete shop/db and 4 more."}},
	}
	for reason, want := range map[string][]string{"Listed": {"shop/web"}, "Old": {"shop/db", "shop/dns"}, "Many": {"shop/web", "shop/db", "shop/dns"}, "Other": nil} {
		for _, pod := range []string{"shop/web", "shop/db", "shop/dns"} {
			if got := AffectsPod(status, reason, pod); got != slices.Contains(want, pod) {
				t.Errorf("%s, %s: got %t", reason, pod, got)
			}
		}
	}
}
