// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// announcerLabels has the programs that can attract the packets for the IP of a Service, by the key and the value of a
// label on their pods.
var announcerLabels = map[string]map[string]string{
	"app":                    {"metallb": "MetalLB"},
	"app.kubernetes.io/name": {"metallb": "MetalLB", "kube-vip": "kube-vip", "kube-vip-ds": "kube-vip"},
	"k8s-app":                {"cilium": "Cilium", "calico-node": "Calico", "kube-router": "kube-router"},
}

// findAnnouncer returns the name of the announcer that a pod belongs to, or "".
func findAnnouncer(pod *corev1.Pod) string {
	if !pod.Spec.HostNetwork {
		return ""
	}
	for key, names := range announcerLabels {
		if name := names[pod.Labels[key]]; name != "" {
			return name
		}
	}
	return ""
}

// listAnnouncerSelectors returns label selectors for all that findAnnouncer knows.
func listAnnouncerSelectors() (selectors []string) {
	for _, key := range slices.Sorted(maps.Keys(announcerLabels)) {
		selectors = append(selectors, key+" in ("+strings.Join(slices.Sorted(maps.Keys(announcerLabels[key])), ",")+")")
	}
	return selectors
}
