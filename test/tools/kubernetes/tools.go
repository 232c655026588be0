// SPDX-License-Identifier: Apache-2.0

//go:build tools

// Package tools pins the parts of Kubernetes that the tests run.
// It holds no code of its own: `make kube-apiserver kube-proxy kubectl kubelet` builds the packages that it imports.
package tools

import (
	_ "k8s.io/kubernetes/cmd/kube-apiserver"
	_ "k8s.io/kubernetes/cmd/kube-proxy"
	_ "k8s.io/kubernetes/cmd/kubectl"
	_ "k8s.io/kubernetes/cmd/kubelet"
)
