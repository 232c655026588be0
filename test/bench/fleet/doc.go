// SPDX-License-Identifier: Apache-2.0

// Package fleet measures what a whole cluster costs, with a real daemon on each node. `make bench-fleet` runs it.
//
// Clusters with Allod, with Flannel and without a pod network run side by side. Each has a real API server, and its
// nodes are network namespaces. The test plays the kubelets and the controllers of Kubernetes, in the same way for
// all. So the cost of a network is the figure of its cluster minus that of the cluster without one.
//
// The test fails if a result is wrong, such as a pod that a node cannot reach. A missed budget is only printed.
package fleet
