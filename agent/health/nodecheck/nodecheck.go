// SPDX-License-Identifier: Apache-2.0

// Package nodecheck has the names by which a node agent tells the operator's commands about its node, beside those of
// package v1alpha1.
package nodecheck

import (
	"net/netip"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/allod/allod/internal/rules/fullness"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// Feature is in every NodeReport. It tells the commands of 04ad5e65 that the agent judges its network configuration,
// and checks its machine.
const Feature = "NodeChecks"

// ServicesReachable is the only condition about the machine that a NodeReport also has while it is True, as evidence.
// Package catalog lists them all.
const ServicesReachable = "ServicesReachable"

// MaxPods limits each list of pods in a NodeReport.
const MaxPods = 256

// LinkUp is the state of a working link. The other states are codes of package catalog.
const LinkUp = "LinkUp"

// The values of CNIReport.Multus.
const (
	MultusCalled          = "Called"
	MultusBypassed        = "Bypassed"
	MultusRenamedByCilium = "RenamedByCilium"
	MultusAbsent          = "Absent"
)

// The reasons with which CNIConfigured is True beside another CNI plugin.
const (
	OtherPodNetwork   = "OtherPodNetwork"
	PluginNotSearched = "PluginNotSearched"
)

// IsBeside reports whether another CNI plugin is the pod network of a node, as its operator intends. report may be nil.
func IsBeside(report *v1alpha1.NodeReport) bool {
	if report == nil {
		return false
	}
	c := meta.FindStatusCondition(report.Status.Conditions, v1alpha1.ConditionCNIConfigured)
	return c != nil && (c.Reason == OtherPodNetwork || c.Reason == PluginNotSearched)
}

// DescribeNetworks returns what the nodes report about the networks on which pods have addresses of a pool.
func DescribeNetworks(poolName string, networks []v1alpha1.NetworkReport) (found fullness.Networks) {
	for _, n := range networks {
		if !slices.Contains(n.Pools, poolName) {
			continue
		}
		found.IsSegment = found.IsSegment || n.Segment
		for _, text := range n.Routers {
			if router, err := netip.ParseAddr(text); err == nil && !slices.Contains(found.Routers, router) {
				found.Routers = append(found.Routers, router)
			}
		}
	}
	return found
}

// ListNetworks returns the secondary networks of all nodes.
func ListNetworks(reports map[string]*v1alpha1.NodeReport) (all []v1alpha1.NetworkReport) {
	for _, report := range reports {
		all = append(all, report.Status.Networks...)
	}
	return all
}

// LogReportRefused starts the message that an agent logs when it cannot write its NodeReport. Released agents log it too.
const LogReportRefused = "the API server refuses the NodeReport"

// IsKubeProxy reports whether a pod is kube-proxy. A DaemonSet has the first label, and a static pod the second. Only
// an administrator can create a pod in that namespace.
func IsKubeProxy(namespace string, labels map[string]string) bool {
	return namespace == "kube-system" && (labels["k8s-app"] == "kube-proxy" || labels["component"] == "kube-proxy")
}
