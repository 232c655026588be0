// SPDX-License-Identifier: Apache-2.0

// Package serve serves CNI requests with the ipam library. It converts requests to calls of the library, and errors
// of the library to CNI codes. The node agent, direct mode on a cluster and the embedded mode share it.
//
//   - [Service] serves the verbs in one address space, and [Router] connects the spaces of a node.
//   - [Locked] adds the [HostLock] and the queue of failed DELs, for a process that serves one request.
//   - [AddAttempt] has the steps of an ADD that are the same with and without Kubernetes. The caller begins one with
//     [NodeAccess.Begin], passes its request to the library, and turns the result into a reply or an error.
//   - [Refusing] answers on a node that cannot use its store.
//
// The package opens no store, imports no library of Kubernetes, and chooses no addresses and no masks.
package serve
