// SPDX-License-Identifier: Apache-2.0

//go:build tools

// Package tools pins Cilium, beside which the tests install Allod.
package tools

import (
	_ "github.com/cilium/cilium/daemon"
	_ "github.com/cilium/cilium/plugins/cilium-cni"
)
