// SPDX-License-Identifier: Apache-2.0

// Package kube reads pods, namespaces, nodes, VMs and Services from the API server: one by one ([Reader]) or from
// watches ([Cache]). It also writes TunnelEndpoints. It makes no decision about addresses.
package kube
