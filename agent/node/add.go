// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/allod/allod/agent/node/recovery"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/internal/problem"
)

// agentAdd is the serve.AddLocks of the agent. Its waits are in add_wait.go.
type agentAdd struct {
	backend *backend
	space   *space
	request agentapi.AddRequest
	began   time.Time
	// delsBefore is the count of the agent's DELs at the last attempt, and nil before the first.
	delsBefore *uint64

	// Each wait keeps a note here, which limits how often it applies.
	hasSettled bool
	poolPause  time.Duration
	holderWait holderWait
}

// TakeTurn waits for the gate first, because recovery may need the turn to open the gate.
func (a *agentAdd) TakeTurn(ctx context.Context) (leave func(), err error) {
	if err := a.space.recovery.Ready.Wait(ctx, recovery.ReadyTimeout); err != nil {
		return nil, a.tryAgain(err)
	}
	if leave, err = a.backend.turns.take(ctx, a.request.Attachment); err != nil {
		return nil, fmt.Errorf("%w%s", err, problem.FormatDetails(a.request.Attachment))
	}
	return leave, nil
}

func (a *agentAdd) LockAttempt(ctx context.Context) (func(), error) {
	r := a.request
	if a.hadDelMeanwhile() { // no further DEL would release the addresses
		return nil, a.tryAgain(errDelMeanwhile)
	}
	a.delsBefore = new(a.backend.dels.count())
	// The ADD of a forgotten sandbox may still be running. The next sandbox must see its entry, or be seen by it.
	leavePod, err := a.backend.podTurns.take(ctx, agentapi.Attachment{ContainerID: cmp.Or(r.Pod.UID, r.ContainerID), IfName: r.IfName})
	if err != nil {
		return nil, fmt.Errorf("%w%s", err, problem.FormatDetails(r.Attachment))
	}
	unlock, err := a.backend.lockHost(ctx)
	if err != nil {
		leavePod()
		return nil, err
	}
	endWatch := a.space.recovery.WatchAdd()
	return func() { endWatch(); unlock(); leavePod() }, nil
}

func (a *agentAdd) CheckWanted(ctx context.Context) error {
	if a.space.recovery.Ready.IsShut() {
		return recovery.ErrRestored
	}
	return context.Cause(ctx)
}

func (a *agentAdd) EndAttempt(ctx context.Context, reply agentapi.AddReply, err error) (agentapi.AddReply, error) {
	if err != nil {
		// The address may have been taken over from an older sandbox of the pod, and is given back
		// to it. That sandbox may have had its DEL meanwhile, and then needs another one (case S1).
		a.backend.dels.markAllUncertain()
		return a.space.repeatInOutage(ctx, a.request, err)
	}
	if len(reply.OldLinks) > 0 {
		return reply, nil
	}
	a.backend.dels.forget(a.request.Attachment, a.request.Pod.UID)
	if a.space.awaitNetwork == nil {
		return reply, nil
	}
	// The wait fails only for sticky addresses. They need no release here, because they stay with the pod.
	if err := a.space.awaitNetwork(ctx, reply.Addresses); err != nil {
		return agentapi.AddReply{}, a.tryAgain(err)
	}
	return reply, nil
}

// Finish counts the ADD, and hands it over to direct mode if the API server refuses the agent.
func (a *agentAdd) Finish(ctx context.Context, err error) error {
	b, r := a.backend, a.request
	b.metrics.Assigned(resultOf(ctx, err), time.Since(a.began)-a.holderWait.spent)
	if !b.account.IsCause(err) || b.suspectsLoss(r.AddressSpace) {
		return err
	}
	b.dels.forget(r.Attachment, r.Pod.UID)
	return b.handOver(ctx, err)
}

// hadDelMeanwhile reports whether the attachment has had a DEL since the last attempt began.
func (a *agentAdd) hadDelMeanwhile() bool {
	return a.delsBefore != nil && a.backend.dels.hadDelAfter(a.request.Attachment, *a.delsBefore)
}

func (a *agentAdd) tryAgain(why error) error {
	return &agentapi.Error{Code: agentapi.CodeTryAgain, Msg: fmt.Sprintf("%v%s", why, problem.FormatDetails(a.request.Attachment))}
}
