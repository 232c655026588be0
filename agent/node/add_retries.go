// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node

import (
	"context"
	"errors"
	"time"

	"github.com/allod/allod/agent/kube/apiclient"
	"github.com/allod/allod/agent/node/recovery"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/internal/problem"
)

// This file has the reasons for which a failed ADD is tried again. An ADD that succeeds pays for none of them.

// An ADD tries again while its pool is about to become active. The pause doubles, so it waits for less than four seconds in all.
const (
	firstPoolPause = 250 * time.Millisecond
	lastPoolPause  = 2 * time.Second
)

// addState is what the attempts of one ADD share.
type addState struct {
	request agentapi.AddRequest // as the plugin has sent it
	// If abandoned returns an error, the runtime has given up. The ADD then releases its new addresses, and fails.
	abandoned func() error
	// refusal is set if the last attempt has got as far as the library, and has failed there.
	refusal *recovery.Failure
	// delsBefore is the count of the agent's DELs at the last attempt, and nil before the first.
	delsBefore *uint64

	// Each reason keeps a note here, which limits how often it applies.
	hasDroppedEnded bool
	exempt          recovery.Exempt
	hasSettled      bool
	poolPause       time.Duration
	holderWait      holderWait
}

// prepareRetry looks for a cause of err that can be removed, removes it, and reports whether there was one.
func (a *adder) prepareRetry(ctx context.Context, state *addState, err error) bool {
	defer func() { state.refusal = nil }()
	if ctx.Err() != nil || apiclient.IsOutage(err) {
		return false
	}
	return a.dropEndedHolders(ctx, state) ||
		a.exemptOwnReports(ctx, state) ||
		a.settleLedger(ctx, state) ||
		a.waitForNewPool(ctx, state, err) ||
		a.waitForEndingHolder(ctx, state)
}

// dropEndedHolders is for an address that was kept back for a report or a ledger entry whose pod has ended unnoticed.
func (a *adder) dropEndedHolders(ctx context.Context, state *addState) bool {
	if state.refusal == nil || state.hasDroppedEnded {
		return false
	}
	a.underHostLock(ctx, func(ctx context.Context) { state.hasDroppedEnded = a.recorder.DropEnded(ctx, *state.refusal) })
	return state.hasDroppedEnded
}

// exemptOwnReports is for a full pool, of which the collector withholds an address because this very pod reports it.
func (a *adder) exemptOwnReports(ctx context.Context, state *addState) bool {
	if state.refusal == nil || len(state.exempt) > 0 {
		return false
	}
	a.underHostLock(ctx, func(ctx context.Context) { state.exempt = a.recorder.FindExempt(ctx, *state.refusal) })
	return len(state.exempt) > 0
}

// settleLedger is for a ledger entry whose address an operator or the collector has released.
func (a *adder) settleLedger(ctx context.Context, state *addState) bool {
	if a.agent == nil || state.hasSettled {
		return false
	}
	state.hasSettled = true
	return a.space.recovery.SettleEntries(ctx)
}

// waitForNewPool is for a pool that came in one file with its first pods. After a failed ADD the kubelet would warn, and
// wait for ten seconds.
func (a *adder) waitForNewPool(ctx context.Context, state *addState, err error) bool {
	if a.agent == nil || !errors.Is(err, problem.ErrPoolIsNew) || state.poolPause >= lastPoolPause {
		return false
	}
	state.poolPause = max(firstPoolPause, 2*state.poolPause)
	return a.agent.pause(ctx, state.poolPause)
}

// underHostLock calls do with the time limit of an attempt. If the agent does not get the host lock, do is not called.
func (a *adder) underHostLock(ctx context.Context, do func(context.Context)) {
	ctx, cancel := a.withTimeout(ctx, addTimeout)
	defer cancel()
	if a.agent != nil {
		leave, err := a.agent.lockHost(ctx)
		if err != nil {
			return
		}
		defer leave()
	}
	do(ctx)
}
