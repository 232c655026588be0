// SPDX-License-Identifier: Apache-2.0

// Package network tests the pod network from end to end. Its specs send packets through clusters of
// package lab. The package has only tests; `make test-kube` runs them.
package network
