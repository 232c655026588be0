// SPDX-License-Identifier: Apache-2.0

package home

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/internal/commit"
	"github.com/allod/allod/ipam/internal/failure"
	"github.com/allod/allod/ipam/internal/records"
)

// Names for the argument mustBeEmpty.
const (
	OnlyIfEmpty = true
	EvenIfInUse = false
)

// ReleaseAffinities tries to release all keys, and joins the errors (case R14). At the end it deletes the
// blocks that have become unused, together with those in unused, so that the number of lists does not grow with the keys.
func (c Homes) ReleaseAffinities(
	ctx context.Context, keys []datastore.AffinityKey, unused []records.BlockEntry, mustBeEmpty bool,
) error {
	v, err := c.Store.ReadCachedView(ctx)
	if err != nil {
		return err
	}
	var errs []error
	released := map[netip.Prefix]uint64{}
	for _, k := range keys {
		if ctx.Err() != nil {
			errs = append(errs, context.Cause(ctx))
			break
		}
		e, wasHome, err := c.releaseOneAffinity(ctx, v, k, mustBeEmpty)
		if wasHome {
			released[k.CIDR] = e.Value.Seq
		}
		switch {
		case err != nil:
			errs = append(errs, fmt.Errorf("release affinity of block %s from %s: %w", k.CIDR, k.Owner, err))
		case e.Key.IsValid() && c.IsUnused(v, e.Value):
			unused = append(unused, e)
		}
	}
	errs = append(errs, c.deleteFormerAffinities(ctx, released))
	_, err = c.DeleteUnusedBlocks(ctx, unused)
	return errors.Join(append(errs, err)...)
}

// deleteFormerAffinities deletes the affinities that earlier homes still have for the blocks which were released at these
// sequences. A host that takes over an empty block leaves one behind. Beside a block without a home it would count for
// routes again, and close the block as a lost one.
func (c Homes) deleteFormerAffinities(ctx context.Context, released map[netip.Prefix]uint64) error {
	if len(released) == 0 {
		return nil
	}
	all, err := c.Store.Affinities.List(ctx, datastore.Query{})
	for _, a := range all {
		if seq, ok := released[a.Key.CIDR]; ok && a.Value.State == datastore.Confirmed {
			err = errors.Join(err, c.deleteAffinity(ctx, a.Key, seq))
		}
	}
	if err != nil {
		return fmt.Errorf("delete the affinities of former homes: %w", err)
	}
	return nil
}

// releaseOneAffinity removes the home k.Owner from its block, and then deletes the affinity. A recent
// pending affinity stays if the block does not have that home yet. It returns the block as it is afterwards,
// or the zero entry if there is no block or the affinity stays for that reason. wasHome says that this call has removed the home.
func (c Homes) releaseOneAffinity(ctx context.Context, v *records.View, k datastore.AffinityKey, mustBeEmpty bool) (_ records.BlockEntry, wasHome bool, _ error) {
	seen, err := c.Store.Affinities.Get(ctx, k)
	if err != nil && !errors.Is(err, datastore.ErrNotFound) {
		return records.BlockEntry{}, false, fmt.Errorf("read affinity: %w", err)
	}
	namedHome := false // whether an attempt found the home's name in the block
	e, err := c.Store.ChangeBlock(ctx, k.CIDR, nil, func(e records.BlockEntry) (block.Block, bool, error) {
		if e.Value.Affinity != k.Owner {
			return e.Value, false, nil
		}
		namedHome = true
		if e.Value.Deleting {
			return e.Value, false, fmt.Errorf("%w: %w", failure.ErrBlockHeld, e.Value.CanAllocate())
		}
		b, _ := e.Value.Collect(c.Store.Clock.Now(), v.Config.IPCooldown)
		if mustBeEmpty && !b.Empty() {
			return e.Value, false, failure.ErrBlockNotEmpty
		}
		b = b.WithAffinity(block.Affinity{}, c.Store.Clock.Now())
		b, _ = b.Collect(c.Store.Clock.Now(), v.Config.IPCooldown) // the ordinals that the home had reserved need no cooldown
		if p, ok := v.PoolOf(b.Pool, k.CIDR); ok {
			b = v.WithLabels(b, p)
		}
		return b, true, e.Value.Writable()
	})
	seq := max(seen.Value.BlockSeq, e.Value.Seq)
	switch {
	case errors.Is(err, datastore.ErrNotFound):
		e = records.BlockEntry{}
	case err != nil:
		return e, false, err
	}
	if seen.Value.State == datastore.Pending && !namedHome && !c.isAbandoned(seen.Value) {
		return records.BlockEntry{}, false, nil // a request is about to create the block
	}
	return e, namedHome && e.Value.Affinity.IsZero(), c.deleteAffinity(ctx, k, seq)
}

// DeleteUnusedBlocks deletes blocks that were just seen empty and without a home, and returns the CIDRs of
// the deleted ones. A block stays if anybody has an affinity for it, because the block is the only proof
// that this affinity is out of date. It also stays if it was written meanwhile, if this version does not
// know its format, or if it is being deleted already.
func (c Homes) DeleteUnusedBlocks(ctx context.Context, blocks []records.BlockEntry) (gone []netip.Prefix, err error) {
	if len(blocks) == 0 {
		return nil, nil
	}
	all, err := c.Store.Affinities.List(ctx, datastore.Query{Strict: true}) // an affinity that cannot be read may be for any block (INV-2)
	if err != nil {
		return nil, fmt.Errorf("delete empty blocks: list affinities: %w", err)
	}
	hasAffinity := make(map[netip.Prefix]bool, len(all))
	for _, a := range all {
		hasAffinity[a.Key.CIDR] = true
	}
	var errs []error
	for _, e := range blocks {
		if hasAffinity[e.Key] || e.Value.Deleting || e.Value.Writable() != nil {
			continue
		}
		err := c.Store.Blocks.Delete(ctx, e)
		switch {
		case err == nil, errors.Is(err, datastore.ErrNotFound):
			gone = append(gone, e.Key)
		case !commit.IsLostRace(err):
			errs = append(errs, fmt.Errorf("delete empty block %s: %w", e.Key, err))
		}
	}
	return gone, errors.Join(errs...)
}

// deleteAffinity marks the affinity k as pendingDeletion and then deletes it. seq is a sequence of the block
// at which k.Owner was not its home. A confirmed affinity with a higher sequence stays, because k.Owner has
// acquired the block again since.
func (c Homes) deleteAffinity(ctx context.Context, k datastore.AffinityKey, seq uint64) error {
	e, err := commit.CompareAndSwap(ctx, c.Store.Backoff, c.Store.Affinities, k, nil,
		func(e records.AffinityEntry) (datastore.Affinity, bool, error) {
			next := e.Value
			if next.State == datastore.Confirmed && next.BlockSeq > seq {
				return next, false, nil
			}
			next.State = datastore.PendingDeletion
			return next, next != e.Value, nil
		})
	if err == nil && e.Value.State == datastore.PendingDeletion {
		err = c.Store.Affinities.Delete(ctx, e)
	}
	// A conflict means that the home is acquiring the block again, so the affinity has to stay.
	if errors.Is(err, datastore.ErrNotFound) || errors.Is(err, datastore.ErrConflict) {
		return nil
	}
	return err
}

// SortedKeys sorts keys in place by block and home, and removes duplicates.
func SortedKeys(keys []datastore.AffinityKey) []datastore.AffinityKey {
	slices.SortFunc(keys, func(x, y datastore.AffinityKey) int {
		return cmp.Or(x.CIDR.Addr().Compare(y.CIDR.Addr()), cmp.Compare(x.CIDR.Bits(), y.CIDR.Bits()),
			cmp.Compare(x.Owner.String(), y.Owner.String()))
	})
	return slices.Compact(keys)
}

// IsUnused reports whether b has no home, and no address in use or cooling down. An address whose cooldown
// has passed counts as free, because nobody would ever write such a block to free it.
func (c Homes) IsUnused(v *records.View, b block.Block) bool {
	next, _ := b.Collect(c.Store.Clock.Now(), v.Config.IPCooldown)
	return b.Affinity.IsZero() && next.Empty()
}

// giveUpBlock releases the host's affinity for a block that it has acquired and cannot use. A failure is
// only logged. A node may not delete blocks, so an empty one is left to the collector.
func (h *Home) giveUpBlock(ctx context.Context, cidr netip.Prefix, mustBeEmpty bool) {
	h.ForgetBlock(cidr)
	ctx, cancel := h.Store.CleanupContext(ctx)
	defer cancel()
	if _, _, err := h.releaseOneAffinity(ctx, h.View, h.affinityKey(cidr), mustBeEmpty); err != nil && !errors.Is(err, failure.ErrBlockNotEmpty) {
		h.Store.Log.WarnContext(ctx, "an unusable block could not be released; the collector will release it", "block", cidr, "node", h.Name(), "err", err)
	}
}
