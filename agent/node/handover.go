// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node

import (
	"cmp"
	"context"
	"time"

	"golang.org/x/time/rate"

	"github.com/allod/allod/cni/agentapi"
)

// account tells whether the API server refuses the agent; auth.Monitor implements it.
type account interface {
	IsCause(err error) bool
	Revoked() error
}

// handoverBackend is a backend that hands requests over to direct mode while the API server refuses the
// agent's token or one of its permissions.
//
// The agent tries each request first, so it serves again as soon as it is accepted. It never uses direct
// mode's credential itself: the plugin starts direct mode as it does without an agent, after the agent has
// released the host lock.
type handoverBackend struct {
	*backend
	account account
	warning rate.Sometimes
}

func newHandoverBackend(b *backend, a account) *handoverBackend {
	return &handoverBackend{backend: b, account: a, warning: rate.Sometimes{Interval: time.Minute}}
}

// Add implements agentapi.Backend.
func (h *handoverBackend) Add(ctx context.Context, r agentapi.AddRequest) (agentapi.AddReply, error) {
	reply, err := h.backend.Add(ctx, r)
	if err == nil {
		return reply, nil
	}
	if !h.account.IsCause(err) || h.suspectsLoss(r.AddressSpace) {
		h.History.Refused(ctx, h.Node.Name, r, err)
		return reply, err
	}
	h.dels.forget(r.Attachment, r.Pod.UID)
	return reply, h.handOver(ctx, err)
}

// suspectsLoss reports whether the store may lack addresses that are in use: the agent has read the store, but has
// yet to compare it with the running pods. Direct mode does not compare, so it must not allocate then. An agent
// that has never read the store knows no more than direct mode does.
func (h *handoverBackend) suspectsLoss(space string) bool {
	s := h.findSpace(space)
	return s != nil && s.recovery.Ready.IsShut() && !s.recovery.Cache.ReadAt().IsZero()
}

// Del implements agentapi.Backend. The DEL is queued before it is handed over, so it completes even if
// direct mode cannot run.
func (h *handoverBackend) Del(ctx context.Context, r agentapi.DelRequest) error {
	queuedBecause, err := h.releaseOrQueue(ctx, r)
	if err != nil || !h.account.IsCause(queuedBecause) {
		return err
	}
	r.AnyNetwork = true     // as direct mode will serve it
	const isCertain = false // nothing has been released yet; see servedDel
	h.dels.add(r, time.Now(), isCertain)
	return h.handOver(ctx, queuedBecause)
}

// Check implements agentapi.Backend.
func (h *handoverBackend) Check(ctx context.Context, r agentapi.CheckRequest) error {
	err := h.backend.Check(ctx, r)
	if !h.account.IsCause(err) || h.suspectsLoss(r.AddressSpace) {
		return err
	}
	return h.handOver(ctx, err)
}

// GC implements agentapi.Backend.
func (h *handoverBackend) GC(ctx context.Context, r agentapi.GCRequest) error {
	err := h.backend.GC(ctx, r)
	if !h.account.IsCause(err) {
		return err
	}
	return h.handOver(ctx, err)
}

// Status implements agentapi.Backend. Without the agent's token, direct mode's credential decides whether
// pods can start.
func (h *handoverBackend) Status(ctx context.Context) error {
	err := h.backend.Status(ctx)
	revoked := h.account.Revoked()
	if revoked == nil {
		return err
	}
	return h.handOver(ctx, cmp.Or(err, revoked))
}

// handOver returns why as an error that tells the plugin to use direct mode.
func (h *handoverBackend) handOver(ctx context.Context, why error) error {
	h.warning.Do(func() {
		h.log.WarnContext(ctx, "the API server refuses the agent, so direct mode serves the requests of this node", "err", why)
	})
	e := *agentapi.AsError(why)
	e.Handover = &agentapi.Handover{}
	return &e
}
