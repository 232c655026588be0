// SPDX-License-Identifier: Apache-2.0

// Package socket is the node agent's end of its unix sockets. It creates a socket, lets only root and the agent's
// own user call, and serves the protocol of package agentapi, or any other HTTP handler.
//
// The CNI plugin must not import this package, because it links net/http.
package socket
