// SPDX-License-Identifier: Apache-2.0

package preflight

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"

	"github.com/allod/allod/agent/kube/nodepod"
	"github.com/allod/allod/agent/kube/podnetwork"
)

// This file checks a cluster whose CNI plugin stays the pod network.

func (f Facts) hasMultus() bool {
	return slices.ContainsFunc(f.DaemonSets, func(set appsv1.DaemonSet) bool { return strings.Contains(set.Name, "multus") })
}

// HasOtherPodNetwork reports whether Allod is installed to run beside another CNI plugin, or the cluster has a sign of
// one and no pool that asks for Allod's pod network.
func (f Facts) HasOtherPodNetwork() bool {
	isInstalledBeside := slices.ContainsFunc(f.DaemonSets, func(set appsv1.DaemonSet) bool {
		return set.Namespace == Namespace && nodepod.IsWithoutPodNetwork(set.Spec.Template.Spec) // Users own other namespaces.
	})
	hasOtherPlugin := len(f.checkOtherPlugins(f.detectDistribution())) > 0
	return isInstalledBeside || (hasOtherPlugin && !podnetwork.HasPool(f.Pools))
}

// CheckBeside is Check for an installation that serves only secondary networks and Services.
func CheckBeside(f Facts) Report {
	d := f.detectDistribution()
	r := newReport(f, d, f.checkMultus(), f.checkCilium(), f.checkNodeVersions(), f.checkWebhooks(false))
	r.PodCIDRs, r.PoolsExist = []netip.Prefix{}, len(f.Pools) > 0
	return r
}

func (f Facts) checkNodeVersions() []Finding {
	return slices.DeleteFunc(f.checkNodes(), func(found Finding) bool {
		return found.Code != codeKubeletTooOld && found.Code != codeRuntimeUnsupported
	})
}

func (f Facts) checkMultus() []Finding {
	if f.hasMultus() {
		return nil
	}
	return []Finding{{
		Code: codeNoMultus, Severity: Warning, What: "No DaemonSet of Multus was found, and pods get a secondary network only through it.",
		Action: "Install Multus, unless Allod is only for LoadBalancer Services or DRANET.",
	}}
}

const ciliumConfig = "cilium-config"

func (f Facts) checkCilium() []Finding {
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
