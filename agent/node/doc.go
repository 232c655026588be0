// SPDX-License-Identifier: Apache-2.0

// Package node is the node agent, and direct mode on a cluster. It serves the CNI requests with the parts in cni/serve.
// This package adds the pods' data from the API server, and the state that the agent keeps between
// requests. It does not choose addresses or masks.
package node
