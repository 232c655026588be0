// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node

import (
	"context"
	"fmt"
	"time"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/internal/problem"
)

// agentLocks is the serve.Locks of the agent. Requests of one attachment are served one after the other. All requests
// hold the host lock shared; direct mode holds it exclusively.
type agentLocks struct{ backend *backend }

func (l agentLocks) BeginAdd(ctx context.Context, r agentapi.AddRequest) (_ serve.AddLocks, err error) {
	add := &agentAdd{backend: l.backend, request: r, began: time.Now()}
	l.backend.metrics.FoundOtherMachines(len(r.Probe.NewOtherMachines()))
	if add.space, err = l.backend.openSpace(ctx, r.AddressSpace); err != nil {
		return nil, add.Finish(ctx, serve.Coded(fmt.Errorf("%w%s", err, problem.FormatDetails(r.Attachment))))
	}
	return add, nil
}

func (l agentLocks) TakeDelTurn(ctx context.Context, a agentapi.Attachment) (leave func(), err error) {
	ctx, cancel := context.WithTimeout(ctx, turnTimeout)
	defer cancel()
	return l.backend.turns.take(ctx, a)
}

// LockDel counts the wait for the host lock towards the DEL's time limit. For the runtime's DEL that limit does not grow with a
// slow store: the queue can wait for it, so the pod's deletion need not.
func (l agentLocks) LockDel(ctx context.Context, r agentapi.DelRequest) (context.Context, func(), error) {
	withTimeout := l.backend.server.WithTimeout
	if r.IsFromRuntime {
		withTimeout = context.WithTimeout
	}
	ctx, cancel := withTimeout(ctx, delTimeout)
	unlock, err := l.backend.lockHost(ctx)
	if err != nil {
		cancel()
		return nil, nil, err
	}
	return ctx, func() { unlock(); cancel() }, nil
}

func (l agentLocks) LockCheck(ctx context.Context, r agentapi.CheckRequest) (func(), error) {
	if _, err := l.backend.openSpace(ctx, r.AddressSpace); err != nil {
		return nil, serve.Coded(fmt.Errorf("%w (CHECK %s)", err, r.Attachment))
	}
	leave, err := l.backend.turns.take(ctx, r.Attachment)
	if err != nil {
		return nil, fmt.Errorf("%w (CHECK %s)", err, r.Attachment)
	}
	unlock, err := l.backend.lockHost(ctx)
	if err != nil {
		leave()
		return nil, err
	}
	return func() { unlock(); leave() }, nil
}

func (l agentLocks) LockHost(ctx context.Context) (func(), error) { return l.backend.lockHost(ctx) }

func (l agentLocks) ListInFlight(network string) []agentapi.Attachment {
	return l.backend.turns.listInFlight(network)
}

func (l agentLocks) IsComparing(space string) bool {
	return l.backend.findSpace(space).recovery.Compared.IsShut()
}

func (agentLocks) ServesOneRequest() bool { return false }

// lockHost takes the host lock, shared. If direct mode has written since the last call, lockHost
// invalidates the cache, and reads the ledger again.
func (s *backend) lockHost(ctx context.Context) (leave func(), err error) {
	gen, leave, err := s.lock.Shared(ctx)
	if err != nil {
		return nil, &agentapi.Error{Code: agentapi.CodeTryAgain, Msg: err.Error()}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.gen != gen {
		s.invalidateCache()
		s.dels.markAllUncertain()
		s.gen, s.isLoaded = gen, false
	}
	if !s.isLoaded {
		if err := s.ledger.Load(); err != nil {
			leave()
			return nil, &agentapi.Error{Code: agentapi.CodeTryAgain, Msg: err.Error()}
		}
		s.isLoaded = true
	}
	return leave, nil
}
