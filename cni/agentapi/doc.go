// SPDX-License-Identifier: Apache-2.0

// Package agentapi is the protocol between the CNI plugin and the node agent: one
// request and one reply per CNI verb, as Go values (Backend) and as HTTP/JSON over a
// unix socket (Client). The package does not know network configurations, masks or
// stores, and knows pools only by name. It depends on the standard library only.
//
// The server is in agent/node/socket, because it needs net/http, which would make the
// plugin larger and slow down its start.
//
// Version skew: plugin and agent are replaced one after the other, so either may
// be one minor version older. Both sides ignore unknown JSON fields. The zero value
// of a new field must mean the behaviour of the version before. The meaning of a verb
// or field never changes. A missing list of valid attachments is refused, because the
// agent releases all others. Tests run today's code against the recorded messages of
// each version, in agent/node/socket/testdata.
package agentapi
