// SPDX-License-Identifier: Apache-2.0

// Package kubelet tests Allod under a real kubelet. A node in its own network namespace, with a
// real containerd, runs the manifests as pods. The kubelet has the permissions of a node and no
// others. The tests do the work of controllers and scheduler, except those of chart_test.go and
// dranet_test.go, which run the real ones. The specs of chart_test.go, release_test.go, multus_test.go,
// network_test.go and move_test.go have two such nodes. All nodes have the image of `make release-native`.
//
// `make test-smoke` runs release_test.go, `make test-multus` and `make test-dranet` run the files of those
// names, `make test-crio` runs crio_test.go, whose nodes have CRI-O instead of containerd,
// the targets `bench-starts`, `bench-moves` and `bench-steady` run the benchmarks, and
// `make test-kubelet` runs the rest.
// `go test -artifacts` saves the logs of kubelet, containerd and Allod, and the warnings among the events.
package kubelet
