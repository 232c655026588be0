// SPDX-License-Identifier: Apache-2.0

package kubeobjects

import corev1 "k8s.io/api/core/v1"

// NodeState is what the kubelet and the operator say about a node.
type NodeState int

// The states of a node.
const (
	NodeSilent       NodeState = iota // the kubelet has stopped reporting, or has never reported
	NodeNotReady                      // the kubelet reports a fault; if the container runtime is down, the containers run on
	NodeReady                         // the kubelet is certain to end a deleted pod
	NodeOutOfService                  // the kubelet does not report, and an operator says that the machine is off
)

// ReadNodeState returns the state of a node. The out-of-service taint does not count while the kubelet reports, because
// operators forget to remove it.
func ReadNodeState(n *corev1.Node) NodeState {
	status := FindReadyCondition(n).Status
	if status == corev1.ConditionTrue {
		return NodeReady
	}
	if status == corev1.ConditionFalse {
		return NodeNotReady
	}
	for _, t := range n.Spec.Taints {
		if t.Key == corev1.TaintNodeOutOfService {
			return NodeOutOfService
		}
	}
	return NodeSilent
}

// CanRunDeletedPods reports whether a pod may run on although its object was deleted (INV-2).
func (s NodeState) CanRunDeletedPods() bool { return s == NodeSilent || s == NodeNotReady }

// IsReporting reports whether the kubelet reports to the API server.
func (s NodeState) IsReporting() bool { return s == NodeReady || s == NodeNotReady }

// FindReadyCondition returns the condition Ready, or the zero value if the node has none.
func FindReadyCondition(n *corev1.Node) corev1.NodeCondition {
	for _, c := range n.Status.Conditions {
		if c.Type == corev1.NodeReady {
			return c
		}
	}
	return corev1.NodeCondition{}
}
