// SPDX-License-Identifier: Apache-2.0

//go:build linux

package serve

import (
	"context"
	"net/netip"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/plugin"
)

// Exclusive is the Locks of a process that serves one request. It takes the host lock exclusively, so that only one process
// of the host changes allocations at a time. Therefore it needs no turns, and a CHECK, which changes nothing, takes no lock.
type Exclusive struct{ Host HostLock }

// LockHost implements Locks.
func (e Exclusive) LockHost(ctx context.Context) (unlock func(), err error) {
	if unlock, err = e.Host.Exclusive(ctx); err != nil {
		return nil, &agentapi.Error{Code: agentapi.CodeTryAgain, Msg: err.Error()}
	}
	return unlock, nil
}

// LockDel implements Locks.
func (e Exclusive) LockDel(ctx context.Context, _ agentapi.DelRequest) (context.Context, func(), error) {
	unlock, err := e.LockHost(ctx)
	return ctx, unlock, err
}

// BeginAdd implements Locks.
func (e Exclusive) BeginAdd(context.Context, agentapi.AddRequest) (AddLocks, error) {
	return exclusiveAdd{e}, nil
}

// TakeDelTurn implements Locks.
func (Exclusive) TakeDelTurn(context.Context, agentapi.Attachment) (func(), error) {
	return func() {}, nil
}

// LockCheck implements Locks.
func (Exclusive) LockCheck(context.Context, agentapi.CheckRequest) (func(), error) {
	return func() {}, nil
}

// ListInFlight implements Locks.
func (Exclusive) ListInFlight(string) []agentapi.Attachment { return nil }

// IsComparing implements Locks.
func (Exclusive) IsComparing(string) bool { return false }

// ServesOneRequest implements Locks.
func (Exclusive) ServesOneRequest() bool { return true }

// exclusiveAdd is the AddLocks of Exclusive. It never waits.
//
// A runtime that gives up an ADD sends a DEL. If the ADD took an address after this DEL, nobody would release the
// address. So the ADD checks for a reader of its answer while it holds the host lock, which the DEL needs too: before it
// takes an address, and after the last write (TestDelBeforeItsAdd, TestAddWithoutReader).
type exclusiveAdd struct{ locks Exclusive }

func (a exclusiveAdd) LockAttempt(ctx context.Context) (unlock func(), err error) {
	if unlock, err = a.locks.LockHost(ctx); err != nil {
		return nil, err
	}
	if err := a.CheckWanted(ctx); err != nil {
		unlock()
		return nil, err
	}
	return unlock, nil
}

func (exclusiveAdd) CheckWanted(ctx context.Context) error {
	if plugin.Unread(ctx) {
		return plugin.ErrUnread
	}
	return context.Cause(ctx)
}

func (exclusiveAdd) EndAttempt(_ context.Context, reply agentapi.AddReply, err error) (agentapi.AddReply, error) {
	return reply, err
}

func (exclusiveAdd) TakeTurn(context.Context) (func(), error)   { return func() {}, nil }
func (exclusiveAdd) WaitForLedger(context.Context, error) bool  { return false }
func (exclusiveAdd) WaitForNewPool(context.Context, error) bool { return false }
func (exclusiveAdd) WaitForEndingHolder(context.Context, error) ([]netip.Addr, bool) {
	return nil, false
}
func (exclusiveAdd) Finish(_ context.Context, err error) error { return err }
