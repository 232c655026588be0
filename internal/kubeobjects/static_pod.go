// SPDX-License-Identifier: Apache-2.0

package kubeobjects

// The kubelet marks a mirror pod with these annotations.
const (
	MirrorKey = "kubernetes.io/config.mirror"
	HashKey   = "kubernetes.io/config.hash"
)

// StaticPodUID returns the UID by which the container runtime knows a static pod, from the annotations of its mirror pod (case
// S6). For other pods it returns "". Any pod can have HashKey, but no kubelet runs a pod that has MirrorKey.
func StaticPodUID(annotations map[string]string) string {
	if _, isMirror := annotations[MirrorKey]; !isMirror {
		return ""
	}
	return annotations[HashKey]
}
