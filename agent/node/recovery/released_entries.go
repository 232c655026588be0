// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"cmp"
	"context"
	"errors"
	"net/netip"
	"slices"
	"time"

	"github.com/allod/allod/agent/internal/beat"
	"github.com/allod/allod/agent/internal/ledger"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
)

// This file ends the entries whose DEL was lost, and whose addresses the collector or an operator has released. Otherwise
// they would keep these addresses from the node's pods, and claim them again after a loss.

// orphanInterval is the time between two reads of the node's blocks while an entry lacks its pod.
const orphanInterval = 10 * time.Second

// followReleases is the agent's part. Nodes do not watch blocks, so it reads them while an entry lacks its pod, until ctx ends.
func (s *Space) followReleases(ctx context.Context) error {
	for {
		select {
		case <-time.After(beat.UntilNext(orphanInterval)):
		case <-ctx.Done():
			return nil
		}
		if !s.hasOrphan() {
			continue
		}
		if err := s.Reread(ctx); err != nil {
			s.log.DebugContext(ctx, "this node's blocks are not read", "err", err)
		}
	}
}

// hasOrphan reports whether the pod of an entry is gone or has ended. It copies no pod, because an idle agent calls it.
func (s *Space) hasOrphan() bool {
	exists := map[string]bool{"": true} // by UID, of which an old runtime passes none
	s.node.agent.Host.SelectPods(func(p kube.PodState) bool {
		exists[cmp.Or(p.ConfigHash(), p.UID)] = !p.Terminal
		return false
	})
	return len(s.Books.Ledger.Select(func(e ledger.Entry) bool { return e.Space == s.name && !exists[e.PodUID] })) > 0
}

// BlockTable has the blocks of a store.
type BlockTable = datastore.Table[netip.Prefix, block.Block]

// EndReleasedEntries is direct mode's part, because on some nodes no agent ever runs. The table looks for such entries,
// and for outdated ones, whenever an ADD reads the node's blocks. look returns the addresses in the node's containers, and whether these are all.
func (b *Bookkeeper) EndReleasedEntries(blocks BlockTable, look func(context.Context) ([]netip.Addr, bool)) BlockTable {
	return comparedTable{blocks, b, look}
}

type comparedTable struct {
	BlockTable
	books *Bookkeeper
	look  func(context.Context) ([]netip.Addr, bool)
}

// List implements datastore.Table.
func (t comparedTable) List(ctx context.Context, q datastore.Query) ([]datastore.Entry[netip.Prefix, block.Block], error) {
	blocks, err := t.BlockTable.List(ctx, q)
	if err != nil || q.Node != t.books.Node || ctx.Value(applicantKey{}) == nil {
		return blocks, err
	}
	var held []ipam.Holding
	for _, b := range blocks {
		held = append(held, ipam.HoldingsIn(b, q.Node)...)
	}
	unrecorded := t.books.Ledger.Select(func(e ledger.Entry) bool { return e.Space == t.books.Space && lacksAllRecords(e, held) })
	if len(unrecorded) == 0 {
		return blocks, nil
	}
	onInterfaces, isComplete := t.look(ctx)
	for _, e := range unrecorded {
		successors := held
		if slices.ContainsFunc(onInterfaces, e.Has) { // it runs, unless a later sandbox has got that address
			successors = slices.DeleteFunc(slices.Clone(held), func(h ipam.Holding) bool { return !e.Has(h.Addr) })
		}
		if isOutdated(t.books.Ledger, q.Node, e, successors) || (isComplete && t.books.hasEnded(ctx, e, onInterfaces)) {
			err = errors.Join(err, t.books.Ledger.EndForGood(func(other ledger.Entry) bool { return other.Key == e.Key }))
		}
	}
	return blocks, err
}

// hasEnded reports whether no network namespace has an address of e, and its pod is gone or has ended.
func (b *Bookkeeper) hasEnded(ctx context.Context, e ledger.Entry, onInterfaces []netip.Addr) bool {
	if slices.ContainsFunc(onInterfaces, e.Has) {
		return false
	}
	pod, err := b.ReadPod(ctx, e.Namespace, e.Pod)
	return err == nil && (!isPodOf(e, pod) || pod.Terminal)
}
