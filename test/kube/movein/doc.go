// SPDX-License-Identifier: Apache-2.0

// Package movein tests "allod-agent migrate flannel" and "migrate host-local" with the real flanneld, its
// CNI plugin and host-local, on a real API server. Nodes and pods are network namespaces. The tests play
// kubelet, container runtime and the controller of DaemonSets.
package movein
