// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/internal/records"
)

// releaseWorkers is the number of blocks that are written at the same time.
const releaseWorkers = 8

// Release is one address to release, with its allocation as the caller read it.
type Release struct {
	block.Release
	// Block is the block in which the address was seen. If it is zero, the block is found from the pools.
	Block netip.Prefix
}

// Released has the outcome of each release. Partial success is normal.
type Released struct {
	Outcomes []block.Outcome // in the order of the request; 0 where the block failed
	Retry    []Release       // the releases whose block could not be written
}

// ReleaseIPs releases addresses. If an allocation has changed since the caller read it, the address is
// skipped, which is an outcome and no error (INV-8). Each block succeeds or fails by itself (case R14);
// the error joins the failures.
func (c *Client) ReleaseIPs(ctx context.Context, rs []Release) (Released, error) {
	out := Released{Outcomes: make([]block.Outcome, len(rs))}
	if len(rs) == 0 {
		return out, nil
	}
	groups, unplaced, err := c.groupByBlock(ctx, rs)
	for _, i := range unplaced {
		out.Retry = append(out.Retry, rs[i])
	}
	errs := make([]error, len(groups))
	var eg errgroup.Group
	eg.SetLimit(releaseWorkers)
	for i, g := range groups {
		eg.Go(func() error {
			errs[i] = c.releaseInBlock(ctx, rs, g, out.Outcomes)
			return nil
		})
	}
	_ = eg.Wait() // the errors are in errs, one per block
	for i, g := range groups {
		if errs[i] != nil {
			for _, j := range g.index {
				out.Outcomes[j] = 0
				out.Retry = append(out.Retry, rs[j])
			}
		}
	}
	return out, errors.Join(append(errs, err)...)
}

// blockGroup has the releases of one block, as indexes into the request.
type blockGroup struct {
	cidr  netip.Prefix
	index []int
}

// groupByBlock groups the releases by their blocks. unplaced has the indexes of those whose block cannot be
// found, and the error says why.
func (c *Client) groupByBlock(ctx context.Context, rs []Release) (groups []blockGroup, unplaced []int, err error) {
	var finder *records.BlockFinder // made when the first release needs it
	findBlock := func(r Release) (netip.Prefix, error) {
		if r.Block.IsValid() {
			return r.Block, nil
		}
		if finder == nil {
			v, err := c.store.ReadView(ctx, datastore.Query{}) // a cached list may lack the pool (INV-10)
			if err != nil {
				return netip.Prefix{}, err
			}
			finder = c.store.NewBlockFinder(v)
		}
		_, cidr, err := finder.BlockOf(ctx, r.Addr)
		return cidr, err
	}
	var errs []error
	for i, r := range rs {
		cidr, err := findBlock(r)
		if err != nil {
			unplaced = append(unplaced, i)
			errs = append(errs, fmt.Errorf("release %s: %w", r.Addr, err))
			continue
		}
		at := slices.IndexFunc(groups, func(g blockGroup) bool { return g.cidr == cidr })
		if at < 0 {
			at = len(groups)
			groups = append(groups, blockGroup{cidr: cidr})
		}
		groups[at].index = append(groups[at].index, i)
	}
	return groups, unplaced, errors.Join(errs...)
}

// releaseInBlock makes the releases of the group g in one block write, and stores their results in outcomes.
// It sets only the elements of its own group, so calls for several blocks may run at the same time (case
// D16).
func (c *Client) releaseInBlock(ctx context.Context, rs []Release, g blockGroup, outcomes []block.Outcome) error {
	_, err := c.store.ChangeBlock(ctx, g.cidr, nil, func(e blockEntry) (block.Block, bool, error) {
		if err := e.Value.Writable(); err != nil {
			return e.Value, false, err
		}
		next, write := e.Value, false
		for _, i := range g.index {
			if uid := rs[i].BlockUID; uid != "" && uid != e.UID { // the block was replaced
				outcomes[i] = block.StaleSeq
				continue
			}
			var got []block.Outcome
			next, got = next.Release([]block.Release{rs[i].Release}, c.store.Clock.Now())
			write = write || got[0] == block.Released
			// After a lost reply the next attempt finds the address free, and the outcome stays Released.
			wasOwnRelease := got[0] == block.AlreadyFree && outcomes[i] == block.Released
			if !wasOwnRelease {
				outcomes[i] = got[0]
			}
		}
		return next, write, nil
	})
	switch {
	case errors.Is(err, datastore.ErrNotFound):
		for _, i := range g.index {
			outcomes[i] = block.AlreadyFree
		}
		return nil
	case err != nil:
		return fmt.Errorf("release in block %s: %w", g.cidr, err)
	}
	return nil
}

// ReleaseByHandle releases every address of a handle and returns them. It succeeds if there is none. With a
// node it looks only at the blocks that belong to the node or have one of its addresses; with "" it looks
// at all. Every block is tried; the error joins the failures (case R14).
func (c *Client) ReleaseByHandle(ctx context.Context, h block.HandleID, node string) ([]netip.Addr, error) {
	if h == "" {
		return nil, fmt.Errorf("release by handle: %w: no handle", ErrInvalid)
	}
	return c.releaseWhere(ctx, c.store.QueryForNode(node), releaseFilter{released: func(s block.Slot) bool { return s.Handle == h }})
}

// releaseFilter selects the allocations that a release is about.
type releaseFilter struct {
	released func(block.Slot) bool
	// cleared, unless nil, selects sandboxes to remove from the records of sticky and VM addresses. These
	// addresses stay allocated.
	cleared func(block.Owner) bool
	// kept are addresses that stay as they are, although the other two select them.
	kept map[netip.Addr]bool
	// answeredBy is DetachRequest.AnsweredBy.
	answeredBy string
}

// selects reports whether f would release s, or remove a sandbox from it.
func (f releaseFilter) selects(s block.Slot) bool {
	if s.State != block.Allocated || s.Unknown() {
		return false
	}
	return f.released(s) || (RulesOf(s.Type).AtDEL == DELKeeps && s.Without(f.cleared) != block.OwnerUpdate{})
}

// apply releases the addresses of b that f.released selects, and removes the sandboxes that f.cleared
// selects from sticky and VM addresses. listed is the same block as it was listed earlier; allocations and
// sandboxes that are newer than that stay (INV-8).
func (f releaseFilter) apply(b, listed block.Block, now time.Time) (next block.Block, released []netip.Addr, changed bool) {
	next, released = b.ReleaseWhere(func(a netip.Addr, s block.Slot) bool { return s.Seq <= listed.Seq && f.released(s) && !f.kept[a] }, now)
	changed = len(released) > 0
	if f.cleared == nil {
		return next, released, changed
	}
	for addr, s := range b.All() {
		if RulesOf(s.Type).AtDEL != DELKeeps || f.kept[addr] {
			continue
		}
		// Recognise a listed sandbox by its attachment and not by the sequence, which the other pod of a VM
		// migration changes too.
		listedSlot, _ := listed.Slot(addr)
		update := s.Without(func(o block.Owner) bool {
			if !f.cleared(o) {
				return false
			}
			return o == listedSlot.Active || listedSlot.Holds(o.Attachment())
		})
		if update == (block.OwnerUpdate{}) {
			continue
		}
		if s.IsSticky() && update.Active != nil {
			update.Active.MAC = f.answeredBy
		}
		var err error
		next, _, err = next.SetOwner(addr, update, block.OwnerPrecondition{}, now) // refuses a cooling address
		changed = changed || err == nil
	}
	return next, released, changed
}

// matches reports whether f selects anything in b.
func (f releaseFilter) matches(b block.Block, now time.Time) bool {
	_, _, changed := f.apply(b, b, now) // no allocation is too new, because b is its own listed state
	return changed
}

// releaseWhere applies filter to the blocks of q, and returns the released addresses. Blocks without a
// match are not written. Only if the list is consistent does an empty result prove that nothing is
// allocated (INV-10).
func (c *Client) releaseWhere(ctx context.Context, q datastore.Query, filter releaseFilter) ([]netip.Addr, error) {
	list, err := c.store.Blocks.List(ctx, q)
	if err != nil {
		return nil, fmt.Errorf("list blocks: %w", err)
	}
	return c.releaseListed(ctx, list, filter)
}

// releaseListed is releaseWhere for blocks that the caller has listed.
func (c *Client) releaseListed(ctx context.Context, list []blockEntry, filter releaseFilter) ([]netip.Addr, error) {
	var released []netip.Addr
	var errs []error
	for _, listed := range list {
		if !filter.matches(listed.Value, c.store.Clock.Now()) {
			continue
		}
		releasedHere, err := c.releaseMatching(ctx, listed, filter)
		if err != nil && !errors.Is(err, datastore.ErrNotFound) {
			errs = append(errs, fmt.Errorf("release in block %s: %w", listed.Key, err))
			continue
		}
		released = append(released, releasedHere...)
	}
	return released, errors.Join(errs...)
}

// releaseMatching applies filter to one listed block by compare-and-swap, and returns the released addresses.
func (c *Client) releaseMatching(ctx context.Context, listed blockEntry, filter releaseFilter) ([]netip.Addr, error) {
	var released []netip.Addr // kept from one attempt to the next
	hint := &listed
	if c.store.Commits.IsShared(listed.Key) {
		hint = nil
	}
	_, err := c.store.ChangeBlock(ctx, listed.Key, hint, func(e blockEntry) (block.Block, bool, error) {
		next, freed, changed := filter.apply(e.Value, listed.Value, c.store.Clock.Now())
		if !changed {
			// An earlier attempt may have released them and lost its reply. Report those that are still free.
			released = slices.DeleteFunc(released, func(a netip.Addr) bool {
				s, ok := e.Value.Slot(a)
				return ok && s.State == block.Allocated
			})
			return e.Value, false, nil
		}
		released = freed
		return next, true, e.Value.Writable()
	})
	return released, err
}
