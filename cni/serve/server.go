// SPDX-License-Identifier: Apache-2.0

package serve

import (
	"cmp"
	"context"
	"time"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/journal"
)

// RequestTimeout is the default time limit of one request. The wait for earlier requests and for the host
// lock does not count (case R8).
const RequestTimeout = 10 * time.Second

// Server serves the CNI verbs of one node. docs/design/node.md has the order in which it takes its locks.
type Server struct {
	Node   string
	Locks  Locks
	Ledger Ledger
	Spaces Spaces // Each has its source of pods.
	Queue  DelQueue
	// Lacks returns an error if this node lacks a credential or a directory for queued DELs. Only lasting faults count.
	Lacks func(context.Context) error
	// History gets the refused ADDs.
	History *journal.Recorder
	// Timeout limits one request, without the cleanup after a failure. The default is RequestTimeout.
	Timeout time.Duration
	// WithTimeout applies Timeout. On a cluster it is apiclient.Pace.WithTimeout, which gives a request more time while the
	// store answers slowly. The default is context.WithTimeout.
	WithTimeout func(context.Context, time.Duration) (context.Context, context.CancelFunc)
}

var _ agentapi.Backend = (*Server)(nil)

// WithRequestTimeout returns a context with the time limit of one request.
func (s *Server) WithRequestTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	limit := cmp.Or(s.Timeout, RequestTimeout)
	if s.WithTimeout != nil {
		return s.WithTimeout(ctx, limit)
	}
	return context.WithTimeout(ctx, limit)
}

// Status implements agentapi.Backend. It checks only Lacks, and not pools, permissions or the API
// server. Their faults fail an ADD, but a failing STATUS would take down the whole node with all
// its running pods.
func (s *Server) Status(ctx context.Context) error { return statusError(s.Lacks(ctx)) }
