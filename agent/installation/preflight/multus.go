// SPDX-License-Identifier: Apache-2.0

package preflight

import (
	"fmt"
	"path"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
)

func isMultus(name string) bool { return strings.Contains(name, "multus") }

// IsMultusPod reports whether a pod is the one that runs Multus on its node.
func IsMultusPod(pod *corev1.Pod) bool { return pod.Spec.HostNetwork && isMultus(pod.Name) }

func (f ClusterFacts) hasMultus() bool {
	return slices.ContainsFunc(f.DaemonSets, func(set appsv1.DaemonSet) bool { return isMultus(set.Name) })
}

// checkMultus warns if Multus is missing, does not run, or does not use the directory of k3s.
func (f ClusterFacts) checkMultus(d distribution) (found []Finding) {
	if !f.hasMultus() {
		return []Finding{{
			Code: codeNoMultus, Severity: Warning, What: "No DaemonSet of Multus was found, and pods get a secondary network only through it.",
			Action: "Install Multus, unless Allod is only for LoadBalancer Services or DRANET.",
		}}
	}
	for _, set := range f.DaemonSets {
		if !isMultus(set.Name) {
			continue
		}
		name, status := set.Namespace+"/"+set.Name, set.Status
		switch dirs := listConfDirs(set); {
		case d.hasBuiltInFlannel && len(dirs) > 0 && !slices.Contains(dirs, d.confDir):
			found = append(found, Finding{
				Code: codeMultusDirectory, Severity: Warning,
				What:   fmt.Sprintf("Multus (DaemonSet %s) uses %s, but k3s reads %s, so pods run without their secondary networks.", name, dirs[0], d.confDir),
				Action: "Give Multus the directories of k3s; see docs/distributions.md#k3s.",
			})
		case status.NumberReady < status.DesiredNumberScheduled || (status.ObservedGeneration > 0 && status.NumberReady == 0):
			found = append(found, Finding{
				Code: codeMultusNotReady, Severity: Warning,
				What:   fmt.Sprintf("Multus (DaemonSet %s) has %d of %d pods ready. Where it does not run, pods may get no secondary network.", name, status.NumberReady, status.DesiredNumberScheduled),
				Action: fmt.Sprintf("Read the Events and logs of its pods. To find them, run: kubectl -n %s describe daemonset %s", set.Namespace, set.Name),
			})
		}
	}
	return found
}

// listConfDirs returns the node's directories of CNI configurations that a DaemonSet mounts.
func listConfDirs(set appsv1.DaemonSet) (dirs []string) {
	for _, v := range set.Spec.Template.Spec.Volumes {
		if v.HostPath != nil && strings.HasSuffix(path.Clean(v.HostPath.Path), "cni/net.d") {
			dirs = append(dirs, path.Clean(v.HostPath.Path))
		}
	}
	return dirs
}
