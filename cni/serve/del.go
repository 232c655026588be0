// SPDX-License-Identifier: Apache-2.0

package serve

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"time"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/journal"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

// errStoreSilent is the reason of a DEL that is queued without a request to the store.
var errStoreSilent = errors.New("the store did not answer the DEL of another sandbox just now")

// Del implements agentapi.Backend. It always completes (INV-10): if the store does not accept the
// DEL, it is queued. Del fails only if the queue's disk cannot be written either.
func (s *Server) Del(ctx context.Context, r agentapi.DelRequest) error {
	_, err := s.DelOrQueue(ctx, r, time.Now())
	return err
}

// DelOrQueue is Del for a request that has arrived at the given time. It also returns why the DEL had to be queued.
func (s *Server) DelOrQueue(ctx context.Context, r agentapi.DelRequest, arrived time.Time) (queuedBecause, err error) {
	r.IsFromRuntime = true
	leave, err := s.Locks.TakeDelTurn(ctx, r.Attachment)
	if err != nil {
		return err, QueueFailedDel(s.Queue, r, err)
	}
	defer leave()
	limited, unlock, err := s.Locks.LockDel(ctx, r)
	if err != nil {
		return err, QueueFailedDel(s.Queue, r, err)
	}
	r.Network = s.Ledger.FindNetwork(r) // A queued DEL matches the name, so it needs that of the ADD.
	if s.Locks.ServesOneRequest() && s.Queue.SilentSince(arrived) {
		err = errStoreSilent // A hundred processes would each wait for the store, one after another.
	} else {
		err = s.detach(limited, r)
	}
	unlock()
	if err != nil {
		return err, QueueFailedDel(s.Queue, r, err)
	}
	s.drainQueue(ctx)
	return nil, nil
}

// Release serves a DEL that comes from the queue or from the sweep. The caller has the attachment's turn.
func (s *Server) Release(ctx context.Context, r agentapi.DelRequest) error {
	ctx, unlock, err := s.Locks.LockDel(ctx, r)
	if err != nil {
		return err
	}
	defer unlock()
	return s.detach(ctx, r)
}

// detach releases the addresses of a DEL in each address space that may have some, because the network's space may
// have changed. An error does not keep the other spaces from being served. The caller holds the host lock.
func (s *Server) detach(ctx context.Context, r agentapi.DelRequest) error {
	ctx = journal.WithCause(ctx, journal.ByDEL)
	isComplete, err := s.Ledger.BeginDel(ctx, r)
	if err != nil {
		return Coded(fmt.Errorf("DEL %s: %w", r.Attachment, err))
	}
	if isComplete {
		return nil
	}
	ctx, cancel := s.WithRequestTimeout(ctx)
	defer cancel()
	var all []netip.Addr
	spaces, err := listUsed(ctx, s.Spaces, &r)
	for _, space := range spaces {
		request := ToDetachRequest(r)
		request.Node, request.Checker = s.Node, space.Ledger
		// In another space, a record without the sandbox is a wrong guess from the pod's report. It may be the
		// only record of another pod's address, so it is left to the agent and the collector.
		if space.Name != r.AddressSpace {
			request.Namespace, request.Pod, request.PodUID = "", "", ""
		}
		released, errSpace := space.IPAM.Detach(ctx, request)
		all, err = append(all, released...), errors.Join(err, space.nameIn(errSpace))
	}
	s.Ledger.FinishDel(r, all, err)
	if err != nil {
		return Coded(fmt.Errorf("DEL %s: %w", r.Attachment, err))
	}
	return nil
}

// ToDetachRequest returns the library's form of a DEL, which decides what the DEL ends.
func ToDetachRequest(r agentapi.DelRequest) ipam.DetachRequest {
	return ipam.DetachRequest{
		Attachment: block.Attachment(r.Attachment), AnyNetwork: r.IsFromRuntime, Netns: r.Netns,
		Namespace: r.Pod.Namespace, Pod: r.Pod.Name, PodUID: r.Pod.UID, AnsweredBy: r.AnsweredBy,
	}
}
