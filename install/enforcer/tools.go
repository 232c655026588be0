// SPDX-License-Identifier: Apache-2.0

//go:build tools

// Package tools pins kube-network-policies, the program that enforces NetworkPolicies. The image
// carries it unchanged.
//
// It holds no code of its own: `make build` builds the package that it imports. Libraries that
// allod-agent also uses have the same versions as there, so that Go compiles them only once.
package tools

import (
	_ "sigs.k8s.io/kube-network-policies/cmd/kube-network-policies/standard"
)
