// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"context"
	"slices"

	"github.com/allod/allod/agent/node/ledger"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

// This file has the Recorder's part in a DEL and in a CNI GC.

// IsStillUsed tells the DEL r whether it must keep a record. The kubelet repeats the DEL of a dead sandbox while the
// next one runs, and a record from a pod's report names neither.
func (rec *Recorder) IsStillUsed(ctx context.Context, r ipam.DetachRequest, h ipam.Allocation) bool {
	// Ledger.EndByDel has left only the entries of other networks. In their address spaces no record has the name in r.
	if rec.Ledger.HasHolder(h.Addr, func(e ledger.Entry) bool { return e.Space == rec.Space && e.IsOfInterface(r.Attachment) }) {
		return true
	}
	return rec.hidesEntry(h) || (!r.EndsSandboxOf(h.Slot) && rec.Sandboxes.HasOtherSandbox(ctx, r, h))
}

// hidesEntry reports whether a sandbox has the address of h, and h does not name it.
func (rec *Recorder) hidesEntry(h ipam.Allocation) bool {
	return rec.Ledger.HasHolder(h.Addr, func(e ledger.Entry) bool { return e.Space == rec.Space && !h.Holds(e.Attachment()) })
}

// BeginGC ends the entries that are not valid, and returns the attachments whose records must stay all the same.
func (rec *Recorder) BeginGC(ctx context.Context, r agentapi.GCRequest) (kept []block.Attachment, _ error) {
	if err := rec.Load(); err != nil {
		return nil, err
	}
	isStale := func(e ledger.Entry) bool {
		// A guessed network may be the wrong one, whose list would lack a valid sandbox.
		return e.Network == r.Network && !e.IsGuess && !slices.Contains(r.Valid, agentapi.Attachment(e.Attachment()))
	}
	if err := rec.Ledger.EndForGood(isStale); err != nil {
		return nil, err
	}
	held, err := rec.IPAM.HostAllocations(ctx, rec.Node)
	for _, h := range held {
		for _, o := range h.Sandboxes() {
			if rec.hidesEntry(h) {
				kept = append(kept, o.Attachment())
			}
		}
	}
	return kept, err
}
