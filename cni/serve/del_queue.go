// SPDX-License-Identifier: Apache-2.0

//go:build linux

package serve

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/journal"
)

// DelQueue has the methods of delqueue.Queue that QueueFailedDel and CompleteQueuedDel call.
type DelQueue interface {
	Put(r agentapi.DelRequest, why error) error
	Complete(ctx context.Context, a agentapi.Attachment, del func(context.Context, agentapi.DelRequest) error) error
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

// CompleteQueuedDel completes the queued DEL of an attachment. Call it before the ADD of the attachment.
func CompleteQueuedDel(ctx context.Context, q DelQueue, a agentapi.Attachment, del func(context.Context, agentapi.DelRequest) error) error {
	if err := q.Complete(journal.WithCause(ctx, journal.ByQueuedDEL), a, del); err != nil {
		return &agentapi.Error{
			Code: agentapi.CodeTryAgain,
			Msg:  fmt.Sprintf("an earlier DEL must complete first: %v (ADD %s)", err, a),
		}
	}
	return nil
}
