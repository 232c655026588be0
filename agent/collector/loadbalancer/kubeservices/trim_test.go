// SPDX-License-Identifier: Apache-2.0

package kubeservices

import (
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

// kube-proxy serves such an IP, so no other Service may get it (INV-1).
func TestIPsWithLeadingZerosCount(t *testing.T) {
	var o corev1.Service
	o.Spec.ExternalIPs, o.Status.LoadBalancer.Ingress = []string{"192.0.2.010"}, []corev1.LoadBalancerIngress{{IP: "192.0.2.011"}}
	if s := Trim(&o); fmt.Sprint(s.ExternalIPs, s.Shown) != "[192.0.2.10] [192.0.2.11]" {
		t.Errorf("got %v and %v", s.ExternalIPs, s.Shown)
	}
}

func TestOnlyPreferDualStackIsAPreference(t *testing.T) {
	for policy, want := range map[corev1.IPFamilyPolicy]bool{corev1.IPFamilyPolicyPreferDualStack: true, corev1.IPFamilyPolicyRequireDualStack: false} {
		if s := Trim(&corev1.Service{Spec: corev1.ServiceSpec{IPFamilyPolicy: &policy}}); s.PrefersBoth != want {
			t.Errorf("%s: got %t", policy, s.PrefersBoth)
		}
	}
}
