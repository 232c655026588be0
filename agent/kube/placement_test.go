// SPDX-License-Identifier: Apache-2.0

package kube

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
)

// The list for a term must have every node that breaks the term.
func TestOpposite(t *testing.T) {
	for _, text := range []string{"rack=1", "rack==1", "rack!=1", "rack in (1,2)", "rack notin (1,2)", "rack", "!rack", "rack>1"} {
		terms, err := labels.ParseToRequirements(text)
		if err != nil {
			t.Fatal(err)
		}
		for _, node := range []labels.Set{{}, {"rack": "1"}, {"rack": "3"}} {
			listed := labels.NewSelector().Add(negateTerm(terms[0])...).Matches(node)
			if want := !terms[0].Matches(node) || text == "rack>1"; listed != want {
				t.Errorf("%s: node %v is listed: %t", text, node, listed)
			}
		}
	}
}

func TestMayRun(t *testing.T) {
	inZone := func(zone string) *corev1.Affinity {
		return &corev1.Affinity{NodeAffinity: &corev1.NodeAffinity{RequiredDuringSchedulingIgnoredDuringExecution: &corev1.NodeSelector{
			NodeSelectorTerms: []corev1.NodeSelectorTerm{{MatchExpressions: []corev1.NodeSelectorRequirement{{Key: "zone", Operator: corev1.NodeSelectorOpIn, Values: []string{zone}}}}},
		}}}
	}
	const controlPlane = "node-role.kubernetes.io/control-plane"
	for name, tt := range map[string]struct {
		pod   corev1.PodSpec
		taint string
		want  bool
	}{
		"anywhere":          {want: true},
		"its zone":          {pod: corev1.PodSpec{Affinity: inZone("a")}, want: true},
		"another zone":      {pod: corev1.PodSpec{Affinity: inZone("b")}},
		"the control plane": {taint: controlPlane},
		"tolerated":         {pod: corev1.PodSpec{Tolerations: []corev1.Toleration{{Operator: corev1.TolerationOpExists}}}, taint: controlPlane, want: true},
		"cordoned":          {taint: corev1.TaintNodeUnschedulable, want: true},
	} {
		node := corev1.Node{ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{"zone": "a"}}}
		if tt.taint != "" {
			node.Spec.Taints = []corev1.Taint{{Key: tt.taint, Effect: corev1.TaintEffectNoSchedule}}
		}
		if got := CanSchedule(&corev1.Pod{Spec: tt.pod}, &node); got != tt.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
