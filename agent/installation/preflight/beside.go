// SPDX-License-Identifier: Apache-2.0

package preflight

import (
	"slices"
	"strconv"

	appsv1 "k8s.io/api/apps/v1"

	"github.com/allod/allod/agent/kube/nodepod"
	"github.com/allod/allod/agent/kube/podnetwork"
)

// This file checks a cluster whose CNI plugin stays the pod network.

// isInstalled reports whether Allod is installed. A user can set its label in their own namespace, but cannot create a pool.
func (f ClusterFacts) isInstalled() bool {
	return slices.ContainsFunc(f.DaemonSets, func(set appsv1.DaemonSet) bool {
		return isAllod(set) && (set.Namespace == Namespace || len(f.Pools) > 0)
	})
}

func isAllod(set appsv1.DaemonSet) bool { return set.Labels[nodepod.NameLabel] == "allod" }

func (f ClusterFacts) isInstalledBeside() bool {
	return slices.ContainsFunc(f.DaemonSets, func(set appsv1.DaemonSet) bool {
		return set.Namespace == Namespace && nodepod.IsWithoutPodNetwork(set.Spec.Template.Spec) // Users own other namespaces.
	})
}

// HasOtherPodNetwork reports whether Allod is installed to run beside another CNI plugin, or the cluster has a sign of
// one that was not removed, and no pool that asks for Allod's pod network.
func (f ClusterFacts) HasOtherPodNetwork() bool {
	d := f.detectDistribution()
	hasOtherPlugin := len(f.checkOtherPlugins(d)) > 0 && f.findRemovedPlugin(d) == ""
	return f.isInstalledBeside() || (hasOtherPlugin && !podnetwork.HasPool(f.Pools))
}

// CheckBeside is Check for an installation that serves only secondary networks and Services.
func CheckBeside(f ClusterFacts) Report {
	d := f.detectDistribution()
	var overlaps []Finding
	for _, p := range f.Pools {
		overlaps = append(overlaps, f.CheckOtherPodCIDR(p)...)
	}
	r := newReport(f, d, f.checkPluginStays(d), overlaps, f.checkMultus(d), f.checkCilium(), f.checkNodeVersions(), f.checkWebhooks(false))
	other := f.findOtherPodRanges(d)
	r.PodCIDRs, r.PodCIDRsFrom, r.PoolsExist = other.cidrs, other.source, len(f.Pools) > 0
	return r
}

func (f ClusterFacts) checkNodeVersions() []Finding {
	return slices.DeleteFunc(f.checkNodes(), func(found Finding) bool {
		return found.Code != codeKubeletTooOld && found.Code != codeRuntimeUnsupported
	})
}

const ciliumConfig = "cilium-config"

func (f ClusterFacts) checkCilium() []Finding {
	if isExclusive, _ := strconv.ParseBool(f.ConfigMaps[ciliumConfig]["cni-exclusive"]); !isExclusive {
		return nil
	}
	found := Finding{
		Code: codeCiliumExclusive, Severity: Warning, What: "Cilium has cni-exclusive: true, so it disables Multus, and pods run without their secondary networks.",
		Action: "Set Cilium's Helm value cni.exclusive=false. Then restart the pods of Cilium, and those of Multus.",
	}
	if f.hasMultus() {
		found.Severity = Problem
	}
	return []Finding{found}
}
