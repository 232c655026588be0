// SPDX-License-Identifier: Apache-2.0

package nodecheck

import (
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
