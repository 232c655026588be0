// SPDX-License-Identifier: Apache-2.0

// Package agentapi is the protocol between the CNI plugin and the node agent: one
// request and one reply per CNI verb, as Go values (Backend) and as HTTP/JSON over a
// unix socket (Client, Handler). The package does not know network configurations,
// masks or stores, and knows pools only by name. It depends on the standard library
// only. Its types are aliases: for the fields and methods of one, run for example
// "go doc internal/cni/agentapi.AddRequest".
//
// Version skew: plugin and agent are replaced one after the other, so either may
// be one minor version older. Both sides ignore unknown JSON fields. The zero value
// of a new field must mean the behaviour of the version before. The meaning of a verb
// or field never changes. A missing list of valid attachments is refused, because the
// agent releases all others. Tests run today's code against the recorded messages of
// each version, in testdata.
package agentapi

import protocol "github.com/allod/allod/internal/cni/agentapi"

// The types are declared in an internal package, so that the plugin can use them without linking the server.
type (
	// Backend serves the CNI verbs. Client, the node agent's service and direct mode implement it.
	Backend = protocol.Backend
	// Client is a Backend that calls the agent over a unix socket. It never repeats a request.
	Client = protocol.Client
	// Attachment identifies one interface of one sandbox on one network.
	Attachment = protocol.Attachment
	// Pod identifies the pod, as far as the runtime does.
	Pod = protocol.Pod
	// AddRequest asks for addresses, all or none.
	AddRequest = protocol.AddRequest
	// AddReply has the attachment's addresses.
	AddReply = protocol.AddReply
	// Address is one assigned address, with the prefixes that the mask is chosen from.
	Address = protocol.Address
	// Asked is what a pod asks for after its annotations have changed the request.
	Asked = protocol.Asked
	// ProbeOrder says which addresses of an AddReply the plugin must probe.
	ProbeOrder = protocol.ProbeOrder
	// ProbeReport has the results of the probes of one ADD.
	ProbeReport = protocol.ProbeReport
	// Stranger is a machine that has answered a probe for an address.
	Stranger = protocol.Stranger
	// Netns identifies the network namespace of a sandbox.
	Netns = protocol.Netns
	// OldLink is the interface of a sandbox that the runtime has given up without a DEL.
	OldLink = protocol.OldLink
	// CheckRequest has the addresses of the attachment's interface.
	CheckRequest = protocol.CheckRequest
	// DelRequest asks for the release of an attachment.
	DelRequest = protocol.DelRequest
	// GCRequest lists all attachments of a network that are still in use on this node.
	GCRequest = protocol.GCRequest
	// StatusRequest has the fields that an AddRequest of the network would have.
	StatusRequest = protocol.StatusRequest
	// Error is an error with its CNI code.
	Error = protocol.Error
	// Handover asks the plugin to serve a request in direct mode.
	Handover = protocol.Handover
)

// The CNI error codes in use.
const (
	CodeBadEnvironment = protocol.CodeBadEnvironment // CNI_ARGS and the like
	CodeUndecodable    = protocol.CodeUndecodable    // not JSON, or not of the right shape
	CodeBadConfig      = protocol.CodeBadConfig      // the network configuration must be changed
	CodeTryAgain       = protocol.CodeTryAgain       // the same request may succeed later
	CodeNotAvailable   = protocol.CodeNotAvailable   // STATUS: a lasting fault keeps this node from serving an ADD
	CodeMismatch       = protocol.CodeMismatch       // CHECK: the store has other addresses for the interface
	CodeInternal       = protocol.CodeInternal       // any other error
)

// EnvInUse passes Handover.InUse from the plugin to direct mode, as addresses with commas between them.
const EnvInUse = protocol.EnvInUse

// Errors that a Client wraps if the agent sent no valid reply.
var (
	// ErrNotConnected means that connecting failed, so the agent received no byte of the request.
	ErrNotConnected = protocol.ErrNotConnected
	// ErrNoAnswer means that the client connected, but received no valid reply. The agent may have
	// served the request.
	ErrNoAnswer = protocol.ErrNoAnswer
)

// NewClient returns a client for the agent that listens on socket. NewClient does not connect.
func NewClient(socket string) *Client { return protocol.NewClient(socket) }

// HandoverOf returns the Handover in err, or nil.
func HandoverOf(err error) *Handover { return protocol.HandoverOf(err) }

// AsError returns err with a CNI code. If err is or wraps an *Error, the code stays the same,
// and the message is the whole text of err. If the agent sent no reply, or the context
// ended, the code is CodeTryAgain. Any other error gets CodeInternal. AsError(nil) is nil.
func AsError(err error) *Error { return protocol.AsError(err) }
