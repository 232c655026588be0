// SPDX-License-Identifier: Apache-2.0

// Package nodecheck has the names by which a node agent tells the operator's commands about its node, beside those of
// package v1alpha1.
package nodecheck

// Feature is in the NodeReport of an agent that judges its network configuration, and has the conditions below.
const Feature = "NodeChecks"

// The conditions about the machine. A NodeReport has one only while it is False, because older commands take any
// condition that is not True for a problem. ServicesReachable is also there while it is True, as evidence.
const (
	PodsConnected      = "PodsConnected"
	ServicesReachable  = "ServicesReachable"
	HostPortsForwarded = "HostPortsForwarded"
	PodIPsPreserved    = "PodIPsPreserved"
	BridgesFitSubnets  = "BridgesFitSubnets"
	ConntrackHasRoom   = "ConntrackHasRoom"
	DiskHasRoom        = "DiskHasRoom"
	ClockInSync        = "ClockInSync"
)

// Conditions returns the conditions about the machine.
func Conditions() []string {
	return []string{PodsConnected, ServicesReachable, HostPortsForwarded, PodIPsPreserved, BridgesFitSubnets, ConntrackHasRoom, DiskHasRoom, ClockInSync}
}

// The starts of the messages that an agent logs when it cannot write its NodeReport. Released agents log them too.
//
//nolint:gosec // no credentials
const (
	LogTokenRefused  = "the credential is refused"
	LogTokenAccepted = "the credential is no longer refused"
	LogRightsMissing = "permissions are missing"
	LogReportRefused = "the API server refuses the NodeReport"
)

// IsKubeProxy reports whether a pod is kube-proxy. A DaemonSet has the first label, and a static pod the second. Only
// an administrator can create a pod in that namespace.
func IsKubeProxy(namespace string, labels map[string]string) bool {
	return namespace == "kube-system" && (labels["k8s-app"] == "kube-proxy" || labels["component"] == "kube-proxy")
}
