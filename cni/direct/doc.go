// SPDX-License-Identifier: Apache-2.0

// Package direct chooses the store for a CNI request that no agent serves, and runs the embedded store.
//
// [Mode] makes the choice from the network's configuration and the host's files. [Embedded] returns the backend for the
// embedded store, which recovers lost records from the host's containers. [BesideCluster] divides the requests on
// a host that has both stores. The verbs themselves are in package cni/serve.
package direct
