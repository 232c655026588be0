// SPDX-License-Identifier: Apache-2.0

// Package kubelet tests Allod under a real kubelet. A node in its own network namespace, with a
// real containerd, runs the manifests as pods. The kubelet has the permissions of a node and no
// others. The tests do the work of controllers and scheduler. The specs of network_test.go and
// move_test.go have two such nodes.
//
// `make kubelet-test` runs the tests. `make test` does not, because the kubelet and containerd
// 2 take minutes to build. `go test -artifacts` saves the logs of kubelet, containerd and
// Allod, and the warnings among the events.
package kubelet
