// SPDX-License-Identifier: Apache-2.0

// Package serve serves CNI requests with the ipam library. It converts requests to calls of the library, and errors
// of the library to CNI codes.
//
// [Server] serves all verbs, in the node agent, in direct mode on a cluster and in the embedded mode. These differ in
// three parts, which are interfaces because the plugin must not link the libraries of Kubernetes:
//
//	           agent              direct mode        embedded mode
//	[Locks]    node.agentLocks    [Exclusive]        [Exclusive]
//	[Pods]     node.clusterPods   node.clusterPods   [Containers]
//	[Ledger]   node.agentLedger   node.directLedger  direct.recoveredLedger
//
// [Refusing] answers on a node that cannot use its store. The package opens no store, and chooses no addresses and no masks.
package serve
