// SPDX-License-Identifier: Apache-2.0

// Package hostcheck has the agent's checks of its machine: the links of the pods, Services, hostPorts, the connection
// tracking table, the disk and the clock. None of them calls the API server. Each returns nil, or an error that
// names the cause and what to do. Package report runs them.
package hostcheck
