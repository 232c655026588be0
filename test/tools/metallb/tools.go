// SPDX-License-Identifier: Apache-2.0

//go:build tools

// Package tools pins the programs of MetalLB, which test/kube/announcers runs.
//
// Shared dependencies have the versions of the project's own go.mod. The build
// then reuses the Kubernetes client that was compiled for allod-agent.
package tools

import (
	_ "go.universe.tf/metallb/controller"
	_ "go.universe.tf/metallb/speaker"
)
