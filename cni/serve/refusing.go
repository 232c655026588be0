// SPDX-License-Identifier: Apache-2.0

package serve

import (
	"context"
	"strings"

	"github.com/allod/allod/cni/agentapi"
)

// Refusing is the backend of a node without a store or without a credential for the store. It
// serves DEL, which always completes (INV-10). All other verbs fail with Why.
type Refusing struct {
	Why     error // a fault of this node
	Release func(context.Context, agentapi.DelRequest) error
}

// Del implements agentapi.Backend.
func (r Refusing) Del(ctx context.Context, q agentapi.DelRequest) error { return r.Release(ctx, q) }

// Add implements agentapi.Backend.
func (r Refusing) Add(context.Context, agentapi.AddRequest) (agentapi.AddReply, error) {
	return agentapi.AddReply{}, r.Why
}

// Check implements agentapi.Backend.
func (r Refusing) Check(context.Context, agentapi.CheckRequest) error { return r.Why }

// GC implements agentapi.Backend.
func (r Refusing) GC(context.Context, agentapi.GCRequest) error { return r.Why }

// Status implements agentapi.Backend.
func (r Refusing) Status(context.Context) error { return statusError(r.Why) }

// statusError returns the error of STATUS for a fault of the node, or nil if why is nil.
func statusError(why error) error {
	if why == nil {
		return nil
	}
	return &agentapi.Error{Code: agentapi.CodeNotAvailable, Msg: "STATUS: " + strings.ReplaceAll(why.Error(), "\n", "; ")}
}
