// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"errors"
	"fmt"
	"net/netip"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
)

// SetOwner changes the owner of an allocated address, if its record is as the caller read it. p must name
// the sequence, or both the active and the alternate owner. The allocation gets a new sequence (INV-15), so
// that a release which was planned before does nothing. If the record is as u demands already, SetOwner
// succeeds without a write.
//
// It returns ErrStale if the record has changed or the address is free; read the address again then. Its
// other errors are ErrInvalid, ErrNotInPool, ErrContention and ErrUnknownOutcome.
func (c *Client) SetOwner(
	ctx context.Context, addr netip.Addr, u block.OwnerUpdate, p block.OwnerPrecondition,
) (Assignment, error) {
	if err := validateOwnerUpdate(u, p); err != nil {
		return Assignment{}, fmt.Errorf("set owner of %s: %w", addr, err)
	}
	v, addrPool, cidr, err := c.store.FindBlock(ctx, addr)
	if err != nil {
		return Assignment{}, fmt.Errorf("set owner of %s: %w", addr, err)
	}
	var seq uint64
	e, err := c.store.ChangeBlock(ctx, cidr, nil, func(e blockEntry) (block.Block, bool, error) {
		if s, ok := e.Value.Slot(addr); ok && isAlreadyApplied(s, u, p) {
			seq = s.Seq
			return e.Value, false, nil
		}
		b, _ := e.Value.Collect(c.store.Clock.Now(), v.Config.IPCooldown)
		next, got, err := b.SetOwner(addr, u, p, c.store.Clock.Now())
		if err != nil {
			return e.Value, false, err
		}
		seq = got.Seq
		return v.WithLabels(next, addrPool), true, e.Value.Writable()
	})
	if errors.Is(err, datastore.ErrNotFound) {
		err = fmt.Errorf("block %s does not exist: %w", cidr, block.ErrStale)
	}
	if errors.Is(err, block.ErrStale) {
		err = fmt.Errorf("%w: %w", ErrStale, err)
	}
	if err != nil {
		return Assignment{}, fmt.Errorf("set owner of %s: %w", addr, err)
	}
	return Assignment{Addr: addr, Block: e.Key, BlockUID: e.UID, Seq: seq, Pool: addrPool}, nil
}

func validateOwnerUpdate(u block.OwnerUpdate, p block.OwnerPrecondition) error {
	switch {
	case u == block.OwnerUpdate{}:
		return fmt.Errorf("%w: nothing to change", ErrInvalid)
	case u.Handle != nil && *u.Handle == "":
		return fmt.Errorf("%w: an allocation without a handle has no owner; release it instead", ErrInvalid)
	case u.Type != nil && *u.Type == "":
		return fmt.Errorf("%w: the new allocation type is empty", ErrInvalid)
	case p.Seq == 0 && (p.Active == nil || p.Alternate == nil):
		return fmt.Errorf("%w: the precondition names neither the sequence nor both owners", ErrInvalid)
	}
	return nil
}

// isAlreadyApplied reports whether the slot s needs no write: it has the values that the update u sets, and
// its other fields meet the precondition p.
func isAlreadyApplied(s block.Slot, u block.OwnerUpdate, p block.OwnerPrecondition) bool {
	if s.State != block.Allocated || s.Unknown() {
		return false
	}
	if u.Type != nil && s.Type != *u.Type {
		return false
	}
	handleMatches := p.Handle == "" || s.Handle == p.Handle
	if u.Handle != nil {
		handleMatches = s.Handle == *u.Handle
	}
	return handleMatches && matchesOwner(s.Active, u.Active, p.Active) && matchesOwner(s.Alternate, u.Alternate, p.Alternate)
}

// matchesOwner reports whether have equals want, the owner that an update sets. If want is nil, it compares
// with before, the owner in the precondition. If both are nil, every owner matches.
func matchesOwner(have block.Owner, want, before *block.Owner) bool {
	if want == nil {
		want = before
	}
	return want == nil || have == *want
}
