// SPDX-License-Identifier: Apache-2.0

// Package facts tests the knowledge of node agent and collector about pods, nodes and
// namespaces (agent/kube, internal/ownerlookup) on a real API server: answers from the cache, live
// reads, and answers while the server is away.
package facts
