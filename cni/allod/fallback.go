// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/allod/allod/cni/agentapi"
)

// delTimeout limits the agent's time for a DEL. After that, direct mode serves the DEL.
const delTimeout = 30 * time.Second

// fallback sends a request to the agent. If no agent listens, or if the agent hands the request over,
// direct mode serves it.
//
// If the agent got the request and sent no reply, the agent may still work on it. A second ADD
// could then give the pod two addresses. So only a DEL goes to direct mode after that: a DEL may
// run twice (INV-10).
type fallback struct {
	agent agentapi.Backend
	// direct returns the backend of direct mode. It does not return if it replaces this process by
	// another program. agentGone is the agent's error, for messages.
	direct func(agentGone error) (agentapi.Backend, error)
}

var _ agentapi.Backend = fallback{}

func (f fallback) Add(ctx context.Context, r agentapi.AddRequest) (agentapi.AddReply, error) {
	reply, err := f.agent.Add(ctx, r)
	err = f.fallBackIfUnserved(err, func(b agentapi.Backend) (err error) {
		reply, err = b.Add(ctx, r)
		return err
	})
	return reply, err
}

func (f fallback) Check(ctx context.Context, r agentapi.CheckRequest) error {
	return f.fallBackIfUnserved(f.agent.Check(ctx, r), func(b agentapi.Backend) error { return b.Check(ctx, r) })
}

func (f fallback) GC(ctx context.Context, r agentapi.GCRequest) error {
	return f.fallBackIfUnserved(f.agent.GC(ctx, r), func(b agentapi.Backend) error { return b.GC(ctx, r) })
}

func (f fallback) Status(ctx context.Context) error {
	return f.fallBackIfUnserved(f.agent.Status(ctx), func(b agentapi.Backend) error { return b.Status(ctx) })
}

// Del uses direct mode if the agent sends no reply. An error in the agent's reply is final unless it
// hands the DEL over, because the agent knows more about the store than direct mode does.
func (f fallback) Del(ctx context.Context, r agentapi.DelRequest) error {
	limit, cancel := context.WithTimeout(ctx, delTimeout)
	defer cancel()
	err := f.agent.Del(limit, r)
	del := func(b agentapi.Backend) error { return b.Del(ctx, r) }
	if errors.Is(err, agentapi.ErrNoAnswer) {
		return f.serveDirectly(err, del)
	}
	if agentapi.HandoverOf(err) != nil {
		_ = f.fallBackIfUnserved(err, del) // the agent has queued the DEL, so it has succeeded in any case
		return nil
	}
	return f.fallBackIfUnserved(err, del)
}

// fallBackIfUnserved takes the result of a call to the agent. If the agent has handed the request over
// or never received it, do serves the request in direct mode. Any other result is final.
func (f fallback) fallBackIfUnserved(err error, do func(agentapi.Backend) error) error {
	if agentapi.HandoverOf(err) != nil {
		slog.Warn("the node agent hands the request over to direct mode", "err", err)
		return f.serveDirectly(err, do)
	}
	if errors.Is(err, agentapi.ErrNotConnected) {
		return f.serveDirectly(err, do)
	}
	return err
}

func (f fallback) serveDirectly(agentGone error, do func(agentapi.Backend) error) error {
	b, err := f.direct(agentGone)
	if err != nil {
		return err
	}
	return do(b)
}
