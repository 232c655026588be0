// SPDX-License-Identifier: Apache-2.0

// Package lab runs a cluster with a pod network on one machine, for the demonstration and the
// specs. API server, collector, node agents, kube-proxy and plugins are the real programs. Allod's
// programs have the accounts of the manifests. Nodes and pods are network namespaces on a
// [fixture.Underlay].
//
// The lab plays the kubelet and the controllers of Kubernetes. It must not add a route or a rule
// for pods, and must not change the machine's own network.
//
// A context limits only the call that gets it: everything runs until [Lab.Close]. Methods are not
// safe for concurrent use, except [Node.Sandbox] and the methods of different pods and agents.
package lab
