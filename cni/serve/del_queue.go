// SPDX-License-Identifier: Apache-2.0

package serve

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/journal"
)

// drainTimeout limits the time that a request spends on the queued DELs of others.
const drainTimeout = 2 * time.Second

// DelQueue has the methods of delqueue.Queue that a Server calls.
type DelQueue interface {
	Put(r agentapi.DelRequest, why error) error
	Complete(ctx context.Context, a agentapi.Attachment, del func(context.Context, agentapi.DelRequest) error) error
	Drain(ctx context.Context, del func(context.Context, agentapi.DelRequest) error) (completedAny bool)
	SilentSince(time.Time) bool
}

// QueueDir is the directory of the DEL queue in the state directory of a node.
func QueueDir(state string) string { return filepath.Join(state, "del") }

// QueueFailedDel queues a failed DEL, so that it is completed later. why is the error of the DEL. If queueing
// fails too, the returned error has both reasons.
func QueueFailedDel(q DelQueue, r agentapi.DelRequest, why error) error {
	if err := q.Put(r, why); err != nil {
		return &agentapi.Error{
			Code: agentapi.CodeTryAgain,
			Msg:  fmt.Sprintf("%v; and the DEL cannot be queued: %v", why, err),
		}
	}
	return nil
}

// drainQueue completes queued DELs, unless the queue has a worker for that. It reports whether it has completed any.
func (s *Server) drainQueue(ctx context.Context) bool {
	if !s.Locks.ServesOneRequest() {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, drainTimeout)
	defer cancel()
	return s.Queue.Drain(journal.WithCause(ctx, journal.ByQueuedDEL), s.Release)
}
