// SPDX-License-Identifier: Apache-2.0

package serve

import (
	"context"
	"fmt"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/journal"
	"github.com/allod/allod/internal/problem"
)

// addState is what the attempts of one ADD share.
type addState struct {
	request agentapi.AddRequest // as the plugin has sent it
	locks   AddLocks
	space   *Space
	// terms get their EditReservation from exemptOwnReports, and Vacated from waitForEndingHolder.
	terms Terms
	// refusal is the error of Pod.Attach in the last attempt, if that has got so far.
	refusal error

	// These limit how often a reason for a retry applies.
	hasDroppedEnded, hasDrained bool
}

// Add implements agentapi.Backend. It repeats a failed attempt for the reasons in add_retries.go.
//
// If the caller has gone, Add releases the new addresses. Addresses that the attachment had before stay, because the
// caller may have repeated an earlier request (case R5).
func (s *Server) Add(ctx context.Context, r agentapi.AddRequest) (reply agentapi.AddReply, err error) {
	defer func() {
		if err != nil && agentapi.HandoverOf(err) == nil {
			s.History.Refused(ctx, s.Node, r, err)
		}
	}()
	locks, err := s.Locks.BeginAdd(ctx, r)
	if err != nil {
		return reply, err
	}
	add := &addState{request: r, locks: locks, space: s.Spaces.Open(r.AddressSpace)}
	add.terms.Abandoned = func() error { return locks.CheckWanted(ctx) }
	for {
		reply, err = s.attempt(ctx, add)
		if err == nil || !s.prepareRetry(ctx, add, err) {
			return reply, locks.Finish(ctx, err)
		}
	}
}

// attempt takes the locks, and makes one try at an ADD.
func (s *Server) attempt(ctx context.Context, add *addState) (none agentapi.AddReply, _ error) {
	r, space := add.request, add.space
	add.refusal = nil
	leave, err := add.locks.TakeTurn(ctx)
	if err != nil {
		return none, err
	}
	defer leave()
	// A queued DEL of the attachment would otherwise release the new addresses.
	if err := s.Queue.Complete(journal.WithCause(ctx, journal.ByQueuedDEL), r.Attachment, s.Release); err != nil {
		add.hasDrained = true // The other queued DELs would fail too.
		return none, &agentapi.Error{Code: agentapi.CodeTryAgain, Msg: fmt.Sprintf("an earlier DEL must complete first: %v%s", err, problem.FormatDetails(r.Attachment))}
	}
	unlock, err := add.locks.LockAttempt(ctx)
	if err != nil {
		return none, err
	}
	defer unlock()

	limited, cancel := s.WithRequestTimeout(journal.WithCause(ctx, journal.ByADD))
	defer cancel()
	pod, err := space.Pods.Read(limited, r)
	if err != nil {
		return add.locks.EndAttempt(ctx, none, space.WordReadError(NewAddInput(r), err))
	}
	outcome, err := space.Allocate(limited, pod, add.terms)
	if err != nil {
		add.refusal = outcome.Refusal
		return add.locks.EndAttempt(ctx, none, space.WordError(pod.Input(), err))
	}
	return add.locks.EndAttempt(ctx, outcome.Reply, nil)
}
