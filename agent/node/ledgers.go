// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node

import (
	"context"
	"net/netip"
	"time"

	"github.com/allod/allod/agent/node/ledger"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/ipam/block"
)

// agentLedger is the serve.Ledger of the agent, which loads the entries when it takes the host lock. It also remembers
// the DELs, so that a repeated one needs no call.
type agentLedger struct {
	entries *ledger.Ledger
	dels    *servedDels
}

// FindNetwork keeps the name, because backend.Del has looked it up, and the DEL has the turn of that name.
func (agentLedger) FindNetwork(r agentapi.DelRequest) string { return r.Network }

func (l agentLedger) BeginDel(_ context.Context, r agentapi.DelRequest) (isComplete bool, err error) {
	if l.dels.isComplete(r) {
		return true, nil
	}
	return false, l.entries.EndByDel(serve.ToDetachRequest(r))
}

func (l agentLedger) FinishDel(r agentapi.DelRequest, released []netip.Addr, err error) {
	l.entries.NoteEnded(block.Attachment(r.Attachment))
	if err != nil {
		return
	}
	// If the interface is still on another network, this DEL must not pass for that network's. So it counts like a queued one.
	r.IsFromRuntime = r.IsFromRuntime && len(l.entries.ListNetworks(block.Attachment(r.Attachment))) == 0
	isCertain := len(released) > 0 // see servedDel
	l.dels.add(r, time.Now(), isCertain)
}

// directLedger is the serve.Ledger of direct mode, which reads the files for each DEL.
type directLedger struct{ entries *ledger.Ledger }

func (l directLedger) FindNetwork(r agentapi.DelRequest) string {
	_ = l.entries.Load() // BeginDel reports the error
	return l.entries.FindNetwork(block.Attachment(r.Attachment))
}

func (l directLedger) BeginDel(_ context.Context, r agentapi.DelRequest) (isComplete bool, err error) {
	if err := l.entries.Load(); err != nil {
		return false, err
	}
	return false, l.entries.EndByDel(serve.ToDetachRequest(r))
}

func (l directLedger) FinishDel(r agentapi.DelRequest, _ []netip.Addr, _ error) {
	l.entries.NoteEnded(block.Attachment(r.Attachment))
}
