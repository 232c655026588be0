// SPDX-License-Identifier: Apache-2.0

// Package policy has the specs of NetworkPolicies, with the built enforcer and the unchanged
// kube-network-policies. They need the packet queue of the virtual machine's kernel. Nodes and pods are
// namespaces in that machine; API server and collector run outside.
package policy
