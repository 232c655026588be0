// SPDX-License-Identifier: Apache-2.0

package kv

import (
	"cmp"
	"encoding/json"
	"net/netip"
	"slices"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/internal/record"
	"github.com/allod/allod/ipam/pool"
)

// blockKind describes the table of blocks. A block of a newer format is never written. Unless activation
// is deferred, a block is checked and labelled before a write, and creating or deleting one can change
// the activation of pools.
func blockKind(e *engine) kind[netip.Prefix, block.Block] {
	return kind[netip.Prefix, block.Block]{
		table: Blocks, Codec: record.Blocks(),
		beforeWrite: func(tx Tx, o record.Object, old, changed *block.Block) error {
			if old != nil && old.Writable() != nil {
				return old.Writable()
			}
			if changed == nil || e.activateLater {
				return nil
			}
			return e.checkAndLabelBlock(tx, o, old, *changed)
		},
		afterWrite: func(tx Tx, k netip.Prefix, old, changed *block.Block) error {
			isUpdate := old != nil && changed != nil // The CIDR stays, so activation is not affected.
			if isUpdate || e.activateLater {
				return nil
			}
			return e.activateAgainIfAffected(tx, k)
		},
	}
}

func affinityKind(e *engine) kind[datastore.AffinityKey, datastore.Affinity] {
	return kind[datastore.AffinityKey, datastore.Affinity]{
		table: Affinities, Codec: record.Affinities(),
		afterWrite: func(tx Tx, k datastore.AffinityKey, old, changed *datastore.Affinity) error {
			isUpdate := old != nil && changed != nil // The CIDR stays, so activation is not affected.
			if isUpdate || e.activateLater {
				return nil
			}
			return e.activateAgainIfAffected(tx, k.CIDR)
		},
	}
}

func handleKind() kind[block.HandleID, datastore.Handle] {
	return kind[block.HandleID, datastore.Handle]{table: Handles, Codec: record.Handles()}
}

func poolKind(e *engine) kind[string, pool.Pool] {
	if e.activateLater {
		return kind[string, pool.Pool]{table: Pools, Codec: record.Pools(), beforeWrite: e.beforeDeferredPoolWrite}
	}
	return kind[string, pool.Pool]{table: Pools, Codec: record.Pools(), beforeWrite: e.beforePoolWrite, afterWrite: e.afterPoolWrite}
}

// reservationKind describes the table of reservations. After a write, the blocks in the old and the new
// CIDRs get their labels again, because the labels say whether a block has free addresses.
func reservationKind(e *engine) kind[string, pool.Reservation] {
	return kind[string, pool.Reservation]{
		table: Reservations, Codec: record.Reservations(),
		beforeWrite: func(_ Tx, _ record.Object, old, changed *pool.Reservation) error {
			if old == nil || changed == nil {
				return nil
			}
			return changed.ValidateChange(*old)
		},
		afterWrite: func(tx Tx, _ string, old, changed *pool.Reservation) error {
			if e.activateLater {
				return nil
			}
			var cidrs []netip.Prefix
			for _, r := range []*pool.Reservation{old, changed} {
				if r != nil {
					cidrs = append(cidrs, r.Prefixes()...)
				}
			}
			space := cmp.Or(changed, old).AddressSpace
			if e.batches != nil {
				b := e.batches.of(space)
				b.relabel = append(b.relabel, cidrs...)
				b.hasRangeCopy = b.hasRangeCopy || (changed != nil && changed.IsRangeCopy())
				return nil
			}
			return e.relabelBlocks(inSpace(tx, space), overlapsAny(cidrs), anyPool)
		},
	}
}

func overlapsAny(cidrs []netip.Prefix) func(netip.Prefix) bool {
	return func(b netip.Prefix) bool { return slices.ContainsFunc(cidrs, b.Overlaps) }
}

func configKind() kind[string, datastore.Config] {
	return kind[string, datastore.Config]{table: Config, Codec: record.Configs()}
}

func decodeReservation(raw []byte) (*record.Reservation, pool.Reservation, error) {
	var o record.Reservation
	if err := json.Unmarshal(raw, &o); err != nil {
		return nil, pool.Reservation{}, err
	}
	r, err := o.Reservation()
	return &o, r, err
}
