// SPDX-License-Identifier: Apache-2.0

package check

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/gc/audit"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

func TestOnlyAFailedConditionIsABridgeMismatch(t *testing.T) {
	reports := map[string]*v1alpha1.NodeReport{"silent": {}}
	for node, status := range map[string]metav1.ConditionStatus{"fits": metav1.ConditionTrue, "unknown": metav1.ConditionUnknown, "wrong": metav1.ConditionFalse} {
		reports[node] = &v1alpha1.NodeReport{}
		reports[node].Status.Conditions = []metav1.Condition{{Type: "BridgesFitSubnets", Status: status, Message: "Cause. Remedy"}}
	}
	if got := listBridgeFindings(reports); len(got) != 1 || got[0].Code != audit.BridgeMismatch || got[0].Object != "node wrong" || got[0].Action.String() != "Remedy" {
		t.Errorf("got %+v", got)
	}
}
