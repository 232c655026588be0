// SPDX-License-Identifier: Apache-2.0

//go:build tools

package main

// test/kube/kubelet runs this program.
import _ "sigs.k8s.io/dranet/cmd/dranet"
