// SPDX-License-Identifier: Apache-2.0

package serve

import (
	"context"
	"fmt"
	"slices"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/journal"
	"github.com/allod/allod/ipam/block"
)

// GC implements agentapi.Backend. Attachments with a request in flight are kept, too: the runtime
// made its list before it sent these requests.
func (s *Server) GC(ctx context.Context, r agentapi.GCRequest) error {
	unlock, err := s.Locks.LockHost(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	if r.Valid == nil {
		return &agentapi.Error{Code: agentapi.CodeBadConfig, Msg: "GC: no list of valid attachments; if no attachment is valid, send an empty list"}
	}
	r.Valid = append(slices.Clip(r.Valid), s.Locks.ListInFlight(r.Network)...)
	err = ForEachUsed(ctx, s.Spaces, func(space *Space) error {
		kept, err := space.Ledger.BeginGC(ctx, r)
		if err != nil {
			return err
		}
		for _, a := range r.Valid {
			kept = append(kept, block.Attachment(a))
		}
		_, err = space.IPAM.DetachOthers(journal.WithCause(ctx, journal.ByGC), r.Network, s.Node, kept)
		return err
	})
	if err != nil {
		return Coded(fmt.Errorf("GC of network %s: %w", r.Network, err))
	}
	return nil
}
