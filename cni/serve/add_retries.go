// SPDX-License-Identifier: Apache-2.0

package serve

import (
	"context"
	"errors"

	"github.com/allod/allod/cni/agentapi"
)

// This file has the reasons for which a failed ADD is tried again. An ADD that succeeds pays for none of them.

// prepareRetry looks for a cause of err that can be removed, removes it, and reports whether there was one.
func (s *Server) prepareRetry(ctx context.Context, add *addState, err error) bool {
	if ctx.Err() != nil {
		return false
	}
	return s.dropEndedHolders(ctx, add) ||
		s.exemptOwnReports(ctx, add) ||
		add.locks.WaitForLedger(ctx, err) ||
		add.locks.WaitForNewPool(ctx, err) ||
		waitForEndingHolder(ctx, add) ||
		s.completeQueuedDels(ctx, add, err)
}

// dropEndedHolders is for an address that was kept back for a report or a ledger entry whose pod has ended unnoticed.
func (s *Server) dropEndedHolders(ctx context.Context, add *addState) bool {
	withholding, ok := errors.AsType[Withholding](add.refusal)
	if !ok || add.hasDroppedEnded {
		return false
	}
	s.underHostLock(ctx, func(ctx context.Context) { add.hasDroppedEnded = withholding.DropEndedHolders(ctx) })
	return add.hasDroppedEnded
}

// exemptOwnReports is for a full pool, of which the collector withholds an address because this very pod reports it.
func (s *Server) exemptOwnReports(ctx context.Context, add *addState) bool {
	withholding, ok := errors.AsType[Withholding](add.refusal)
	if !ok || add.terms.EditReservation != nil {
		return false
	}
	s.underHostLock(ctx, func(ctx context.Context) { add.terms.EditReservation = withholding.ExemptOwnReports(ctx) })
	return add.terms.EditReservation != nil
}

// waitForEndingHolder is for a fixed address whose holder is ending.
func waitForEndingHolder(ctx context.Context, add *addState) bool {
	vacated, isWorthwhile := add.locks.WaitForEndingHolder(ctx, add.refusal)
	if !isWorthwhile {
		return false
	}
	add.terms.Vacated = append(add.terms.Vacated, vacated...)
	add.hasDroppedEnded = false // the holder's report may have ended too
	return true
}

// completeQueuedDels is for an address that a queued DEL would release.
func (s *Server) completeQueuedDels(ctx context.Context, add *addState, err error) bool {
	if add.hasDrained || agentapi.AsError(err).Code != agentapi.CodeTryAgain {
		return false
	}
	add.hasDrained = true
	return s.drainQueue(ctx)
}

// underHostLock calls do with the time limit of a request. Without the host lock, do is not called.
func (s *Server) underHostLock(ctx context.Context, do func(context.Context)) {
	unlock, err := s.Locks.LockHost(ctx)
	if err != nil {
		return
	}
	defer unlock()
	ctx, cancel := s.WithRequestTimeout(ctx)
	defer cancel()
	do(ctx)
}
