// SPDX-License-Identifier: Apache-2.0

//go:build linux

package serve

import (
	"context"
	"errors"
	"time"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/delqueue"
	"github.com/allod/allod/cni/journal"
	"github.com/allod/allod/cni/plugin"
)

// drainTimeout limits the time that a request spends on queued DELs.
const drainTimeout = 2 * time.Second

// Locked is a Service that holds the host lock in ADD, DEL and GC, so that only one process of
// the host changes allocations at a time. If the store does not accept a DEL, the DEL is queued.
// The agent, a later DEL, or an ADD without a free address completes the queued DEL.
//
// The entry lock of a queued DEL (see delqueue.Queue.Complete) is always taken before the host lock.
type Locked struct {
	Lock  HostLock
	Queue *delqueue.Queue
	Service
	// AddUnderLock, unless nil, serves each ADD in place of Service.AddUnless.
	AddUnderLock func(ctx context.Context, r agentapi.AddRequest, abandoned func() error) (agentapi.AddReply, error)

	// BeforeDel, unless nil, runs under the host lock before the runtime's own DEL, and not before a queued one.
	BeforeDel func(context.Context, agentapi.DelRequest) error
}

// Add implements agentapi.Backend.
//
// A runtime that gives up an ADD sends a DEL. If the ADD took an address after this DEL, nobody
// would release the address. So Add checks for a reader of its answer while it holds the host
// lock, which the DEL needs too: before it takes an address, and after the last write
// (TestDelBeforeItsAdd, TestAddWithoutReader).
//
// If an ADD finds no free address, a queued DEL may release one. So after an error with
// CodeTryAgain, Add completes the queued DELs and tries once more.
func (d *Locked) Add(ctx context.Context, r agentapi.AddRequest) (reply agentapi.AddReply, err error) {
	defer func() {
		if err != nil {
			d.History.Refused(ctx, d.Node.Name, r, err)
		}
	}()
	if err := CompleteQueuedDel(ctx, d.Queue, r.Attachment, d.delUnderLock); err != nil {
		return agentapi.AddReply{}, err
	}
	reply, err = d.addUnderLock(ctx, r)
	if err == nil || agentapi.AsError(err).Code != agentapi.CodeTryAgain {
		return reply, err
	}
	if completedAny := d.drainQueue(ctx); !completedAny {
		return reply, err
	}
	return d.addUnderLock(ctx, r)
}

// addUnderLock makes one attempt at an ADD. It fails if the runtime has given the request up.
func (d *Locked) addUnderLock(ctx context.Context, r agentapi.AddRequest) (reply agentapi.AddReply, err error) {
	err = d.withHostLock(ctx, func() error {
		abandoned := func() error {
			if plugin.Unread(ctx) {
				return plugin.ErrUnread
			}
			return context.Cause(ctx)
		}
		if err := abandoned(); err != nil {
			return err
		}
		if d.AddUnderLock != nil {
			reply, err = d.AddUnderLock(ctx, r, abandoned)
			return err
		}
		service := d.Service
		service.IsDelQueued = d.Queue.Has
		reply, err = service.AddUnless(ctx, r, abandoned)
		return err
	})
	return reply, err
}

// errStoreSilent is the reason of a DEL that is queued without a request to the store.
var errStoreSilent = errors.New("the store did not answer the DEL of another sandbox just now")

// Del implements agentapi.Backend.
func (d *Locked) Del(ctx context.Context, r agentapi.DelRequest) error {
	return d.delOrQueue(ctx, r, time.Now())
}

// delOrQueue serves a DEL that arrived at the given time. If the store has not answered another DEL
// since then, this DEL is queued at once. Otherwise a hundred DELs with a silent store would
// each wait for it, one after another, because they share the host lock.
func (d *Locked) delOrQueue(ctx context.Context, r agentapi.DelRequest, arrived time.Time) error {
	err := d.withHostLock(ctx, func() error {
		if d.Checker != nil {
			r.Network = d.Checker.FindNetwork(r) // A queued DEL matches the name, so it needs that of the ADD.
		}
		if d.Queue.SilentSince(arrived) {
			return errStoreSilent
		}
		if d.BeforeDel != nil {
			if err := d.BeforeDel(ctx, r); err != nil {
				return err
			}
		}
		return d.Service.Del(ctx, r)
	})
	if err != nil {
		return QueueFailedDel(d.Queue, r, err)
	}
	d.drainQueue(ctx)
	return nil
}

// drainQueue completes queued DELs, and reports whether it completed any.
func (d *Locked) drainQueue(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, drainTimeout)
	defer cancel()
	return d.Queue.Drain(journal.WithCause(ctx, journal.ByQueuedDEL), d.delUnderLock)
}

// delUnderLock serves a queued DEL.
func (d *Locked) delUnderLock(ctx context.Context, r agentapi.DelRequest) error {
	return d.withHostLock(ctx, func() error {
		_, err := d.Release(ctx, r)
		return err
	})
}

// GC implements agentapi.Backend.
func (d *Locked) GC(ctx context.Context, r agentapi.GCRequest) error {
	return d.withHostLock(ctx, func() error { return d.Service.GC(ctx, r) })
}

func (d *Locked) withHostLock(ctx context.Context, fn func() error) error {
	release, err := d.Lock.Exclusive(ctx)
	if err != nil {
		return &agentapi.Error{Code: agentapi.CodeTryAgain, Msg: err.Error()}
	}
	defer release()
	return fn()
}
