// SPDX-License-Identifier: Apache-2.0

package enforcement

import (
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/kube/podnetwork"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// NodeFacts is what is known about the enforcement on one node.
type NodeFacts struct {
	Name string
	// Plugin is the type of the CNI plugin that uses Allod for the pods' first interface, or "".
	Plugin string
	// IsNetworkUnknown is true if the agent has not seen which plugins the pods use.
	IsNetworkUnknown bool

	// Status, Reason and Message are those of the condition NetworkPolicyEnforced. They are empty without it.
	Status          metav1.ConditionStatus
	Reason, Message string
	// Since is the latest time at which the enforcer may still have worked.
	Since time.Time

	// HadEnforcer is true if an earlier report had the condition. See [NodeFacts.After].
	HadEnforcer bool
	// IsOutdated is true if the agent that wrote the report is known not to run. The report then still causes
	// warnings, but does not prove that policies are enforced.
	IsOutdated bool
}

// NodeOf returns the Node that a report describes.
func NodeOf(report *v1alpha1.NodeReport) NodeFacts {
	n := NodeFacts{Name: report.Name, Since: report.LastWrite()}
	if c := meta.FindStatusCondition(report.Status.Conditions, v1alpha1.ConditionNetworkPolicyEnforced); c != nil {
		n.Status, n.Reason, n.Message, n.Since = c.Status, c.Reason, c.Message, c.LastTransitionTime.Time
	}

	network := podnetwork.Parse(report.Status.CNI.Config)
	if network.IPAM == podnetwork.Allod {
		n.Plugin = network.Plugin
		return n
	}
	configured := meta.FindStatusCondition(report.Status.Conditions, v1alpha1.ConditionCNIConfigured)
	isSecondary := configured != nil && configured.Reason == "OtherPodNetwork"
	n.IsNetworkUnknown = network.IPAM != podnetwork.Other && !isSecondary
	return n
}

// After returns n with what an earlier observation of the same node adds. An enforcer in a crash loop keeps renewing
// the time of its condition, and would otherwise count as starting forever.
func (n NodeFacts) After(earlier NodeFacts) NodeFacts {
	n.HadEnforcer = earlier.HadEnforcer || earlier.hasEnforcer()
	if earlier.Status != metav1.ConditionTrue {
		n.Since = earlier.Since
	}
	return n
}

// IsEnforced reports whether the node's report says that its enforcer is active and works.
func (n NodeFacts) IsEnforced() bool {
	return n.Status == metav1.ConditionTrue && n.Reason != ReasonIdle
}

// NeedsEnforcer reports whether NetworkPolicies depend on Allod's enforcer on this node. By default the enforcer is
// active only then.
func (n NodeFacts) NeedsEnforcer(hasPolicies bool, c datastore.Config) bool {
	return hasPolicies && c.NetworkPolicyEnforcer == "" && n.isOnAllodNetwork(c)
}

func (n NodeFacts) hasEnforcer() bool { return n.Status != "" }

// isBypassed reports whether the packets of the node's pods miss the hooks of the node's kernel.
func (n NodeFacts) isBypassed() bool { return n.Plugin == "macvlan" || n.Plugin == "ipvlan" }

// isOnAllodNetwork reports whether the node's pods have Allod and a reference plugin as their network. Any other
// plugin belongs to a network product that is responsible for policies itself.
func (n NodeFacts) isOnAllodNetwork(c datastore.Config) bool {
	if n.IsNetworkUnknown {
		return c.NodeNetwork == datastore.NetworkEnabled
	}
	return n.Plugin == "ptp" || n.Plugin == "bridge" || n.isBypassed()
}
