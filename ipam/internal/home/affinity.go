// SPDX-License-Identifier: Apache-2.0

package home

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"time"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/internal/commit"
	"github.com/allod/allod/ipam/internal/records"
)

// ensurePendingAffinity makes sure that the host has an affinity for the block cidr (step 1 of
// Acquire). It writes a pending one if the affinity is missing, being deleted or abandoned. An affinity
// that the request has read already is not read again, because confirmAffinity notices if it is gone.
func (h *Home) ensurePendingAffinity(ctx context.Context, poolName string, cidr netip.Prefix) error {
	if e, ok := h.affinity(cidr); ok && e.Value.State != datastore.PendingDeletion && !h.isAbandoned(e.Value) {
		return nil
	}
	pending := datastore.Affinity{State: datastore.Pending, Pool: poolName, PendingSince: h.Store.Clock.Now().UTC().Round(0)}
	e, err := commit.CreateOrUpdate(ctx, h.Store.Backoff, h.Store.Affinities, h.affinityKey(cidr), nil, commit.Constant(pending),
		func(e records.AffinityEntry) (datastore.Affinity, bool, error) {
			next := pending
			next.BlockSeq = e.Value.BlockSeq
			mustRenew := e.Value.State == datastore.PendingDeletion || h.isAbandoned(e.Value)
			return next, mustRenew, nil
		})
	if err != nil {
		return fmt.Errorf("affinity of %s: %w", cidr, err)
	}
	h.rememberAffinity(e)
	return nil
}

// confirmAffinity changes the host's affinity for the block b from pending to confirmed (step 4 of
// Acquire). Only a confirmed affinity counts for routes and for taking addresses (INV-6). It returns
// errAffinityChanged if the pending affinity was released or replaced meanwhile.
func (h *Home) confirmAffinity(ctx context.Context, b records.BlockEntry, poolName string) error {
	pending, ok := h.affinity(b.Key)
	if !ok {
		return errAffinityChanged
	}
	e, err := commit.CompareAndSwap(ctx, h.Store.Backoff, h.Store.Affinities, pending.Key, &pending,
		func(e records.AffinityEntry) (datastore.Affinity, bool, error) {
			switch {
			case e.UID != pending.UID, e.Value.State == datastore.PendingDeletion:
				return e.Value, false, errAffinityChanged
			case e.Value.State == datastore.Confirmed && e.Value.BlockSeq >= b.Value.Seq:
				return e.Value, false, nil
			}
			return datastore.Affinity{State: datastore.Confirmed, Pool: poolName, BlockSeq: b.Value.Seq}, true, nil
		})
	switch {
	case errors.Is(err, errAffinityChanged), errors.Is(err, datastore.ErrNotFound):
		h.ForgetAffinity(b.Key)
		return errAffinityChanged
	case err != nil:
		return fmt.Errorf("confirm affinity of %s: %w", b.Key, err)
	}
	h.rememberAffinity(e)
	return nil
}

// noBlockSeq is the seq for withdrawAffinity if the block was not seen.
const noBlockSeq = 0

// withdrawAffinity deletes the host's affinity for a block that the host does not have. seq is the sequence
// at which the block was seen. A confirmed affinity with a higher sequence stays, because another request
// of the host has acquired the block since.
func (h *Home) withdrawAffinity(ctx context.Context, cidr netip.Prefix, seq uint64) {
	e, ok := h.affinity(cidr)
	isAcquiredSince := e.Value.State == datastore.Confirmed && e.Value.BlockSeq > seq
	if !ok || isAcquiredSince {
		return
	}
	h.ForgetAffinity(cidr)
	ctx, cancel := h.Store.CleanupContext(ctx)
	defer cancel()
	if err := h.Store.Affinities.Delete(ctx, e); err != nil && !commit.IsLostRace(err) {
		h.Store.Log.WarnContext(ctx, "an unused block affinity could not be deleted; the collector will delete it", "block", cidr, "node", h.Name(), "err", err)
	}
}

// PendingLifetime is the age at which a pending affinity counts as abandoned. It is longer than an ADD,
// which has 90 s and another 10 s to clean up.
const PendingLifetime = 2 * time.Minute

// isAbandoned reports whether the affinity has been pending for so long that the request which wrote it must
// have ended. If that request does still run, it will find its affinity changed and start again.
func (c Homes) isAbandoned(affinity datastore.Affinity) bool {
	now := c.Store.Clock.Now()
	isTooOld := affinity.PendingSince.Before(now.Add(-PendingLifetime))
	isFromWrongClock := affinity.PendingSince.After(now.Add(PendingLifetime))
	return affinity.State == datastore.Pending && (isTooOld || isFromWrongClock)
}
