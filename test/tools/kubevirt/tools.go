// SPDX-License-Identifier: Apache-2.0

//go:build tools

package main

// test/conformance/kubevirt runs these programs. The replace lines in go.mod are KubeVirt's own,
// because Go ignores the replace lines of a dependency.
import (
	_ "kubevirt.io/kubevirt/cmd/virt-api"
	_ "kubevirt.io/kubevirt/cmd/virt-controller"
)
