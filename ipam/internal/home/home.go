// SPDX-License-Identifier: Apache-2.0

// Package home gives blocks to their homes and takes them away again. A home is a node, or a virtual home for owners
// without a node. The package takes no address, and knows nothing of requests. Begin with [Home.Acquire].
package home

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/internal/failure"
	"github.com/allod/allod/ipam/internal/records"
	"github.com/allod/allod/ipam/pool"
)

// These errors say that somebody else was faster. They never leave package ipam.
var (
	ErrOtherHome       = errors.New("block has another owner")
	ErrLimitReached    = errors.New("concurrent requests of this node have reached its block limit")
	ErrPoolClosed      = errors.New("IP pool was closed or changed meanwhile")
	errAffinityChanged = errors.New("the affinity was released during the claim")
)

// IsBlockChanged reports whether an attempt on one block has failed only because another request was
// faster. The caller should read the block again and repeat the attempt.
func IsBlockChanged(err error) bool {
	return errors.Is(err, ErrOtherHome) || errors.Is(err, ErrLimitReached) || errors.Is(err, datastore.ErrNotFound)
}

// Homes has what all homes of one client share. Its methods are safe for concurrent use.
type Homes struct {
	Store *records.Store
	Turns *Turns // nil without a cache
	// Continue is that of ipam.Warm, and may be nil.
	Continue func(finish func(context.Context) error)
}

// Terms are what a caller asks of the blocks of a home. Most callers ask nothing.
type Terms struct {
	// MaxBlocks, Reserved4, Reserved6 and EditReservation are as in ipam.AutoAssignRequest.
	MaxBlocks            int
	Reserved4, Reserved6 block.HostReserved
	EditReservation      func(pool.Reservation) pool.Reservation
	// ReadsAllBlocks is for a caller that looks for addresses which may be in the blocks of other homes.
	ReadsAllBlocks bool
}

// Home is a node or a virtual home, with the objects that one call has read for it. Only one goroutine may use it.
type Home struct {
	Homes
	Key   block.Affinity
	terms Terms

	View       *records.View
	Blocks     []records.BlockEntry    // with the home's affinity or one of its allocations, or all blocks
	Affinities []records.AffinityEntry // the home's

	all []records.AffinityEntry // the affinities of all homes; nil until they are read
	// unfinished, unless nil, completes the acquisition of a block that the end of the call has cut short.
	unfinished func(context.Context) error
}

// Open returns a Home that goes by v, and has read no block and no affinity yet.
func (c Homes) Open(key block.Affinity, terms Terms, v *records.View) *Home {
	h := &Home{Homes: c, Key: key, terms: terms}
	h.setView(v)
	return h
}

// Read returns a Home with the cached view, its blocks and its affinities. lacksBlock, unless nil, guesses whether
// the caller will need another block of a family. The affinities of all homes are then read right away, which saves a
// call. A client with a cache never does so, because that second call is cheap.
func (c Homes) Read(ctx context.Context, key block.Affinity, terms Terms, from records.Source, lacksBlock func(*Home, pool.Family) bool) (*Home, error) {
	v, err := c.Store.ReadCachedView(ctx)
	if err != nil {
		return nil, err
	}
	h := c.Open(key, terms, v)
	if err := h.ReadBlocks(ctx, from); err != nil {
		return nil, err
	}
	willAcquire := func(f pool.Family) bool {
		return lacksBlock(h, f) && v.Config.AutoAllocateBlocks && len(h.OwnBlocks(f)) < h.BlockLimit()
	}
	if lacksBlock != nil && !c.Store.HasCache && (willAcquire(pool.V4) || willAcquire(pool.V6)) {
		_, err = h.ReadAllAffinities(ctx, records.FromStore)
		return h, err
	}
	return h, h.ReadAffinities(ctx, c.Store.Fastest())
}

// ReadBlocks sets h.Blocks. The cache has every allocation of its host, and may also have some that are gone.
func (h *Home) ReadBlocks(ctx context.Context, from records.Source) error {
	var q datastore.Query
	if !h.terms.ReadsAllBlocks {
		q = h.Store.QueryForNode(h.Key.Name)
	}
	q.MayBeStale = from == records.FromCache
	blocks, err := h.Store.Blocks.List(ctx, q)
	if err != nil {
		return fmt.Errorf("list blocks of %s: %w", h.Key, err)
	}
	h.Blocks = blocks
	return nil
}

// ReadAffinities sets h.Affinities.
func (h *Home) ReadAffinities(ctx context.Context, from records.Source) error {
	own, err := h.Store.Affinities.List(ctx, datastore.Query{Owner: h.Key, MayBeStale: from == records.FromCache})
	if err != nil {
		return fmt.Errorf("list affinities of %s: %w", h, err)
	}
	h.Affinities = slices.Clone(own)
	return nil
}

// Reread reads the home's blocks and then its affinities.
func (h *Home) Reread(ctx context.Context, blocks, affinities records.Source) error {
	if err := h.ReadBlocks(ctx, blocks); err != nil {
		return err
	}
	return h.ReadAffinities(ctx, affinities)
}

// ReadAllAffinities returns the affinities of all homes, and sets h.Affinities from them.
func (h *Home) ReadAllAffinities(ctx context.Context, from records.Source) ([]records.AffinityEntry, error) {
	all, err := h.Store.Affinities.List(ctx, datastore.Query{MayBeStale: from == records.FromCache})
	if err != nil {
		return nil, fmt.Errorf("list affinities: %w", err)
	}
	h.RememberAllAffinities(all)
	h.Affinities = nil
	for _, e := range all {
		if e.Key.Owner == h.Key {
			h.Affinities = append(h.Affinities, e)
		}
	}
	return all, nil
}

// ListAllAffinities returns the affinities of all homes. It reads them only once, and prefers the cache.
func (h *Home) ListAllAffinities(ctx context.Context) ([]records.AffinityEntry, error) {
	if h.all == nil {
		all, err := h.Store.Affinities.List(ctx, datastore.Query{MayBeStale: true})
		if err != nil {
			return nil, fmt.Errorf("list affinities: %w", err)
		}
		h.RememberAllAffinities(all)
	}
	return h.all, nil
}

// RefreshAllAffinities is ListAllAffinities, but asks the cache again if there is one.
func (h *Home) RefreshAllAffinities(ctx context.Context) ([]records.AffinityEntry, error) {
	if h.Store.HasCache {
		h.all = nil
	}
	return h.ListAllAffinities(ctx)
}

// SeenAffinities returns the affinities of all homes as they were last read, or nil if they were not.
func (h *Home) SeenAffinities() []records.AffinityEntry { return h.all }

// RememberAllAffinities keeps the affinities of all homes as they were just read.
func (h *Home) RememberAllAffinities(all []records.AffinityEntry) {
	h.all = all
	if all == nil {
		h.all = []records.AffinityEntry{}
	}
}

// RefreshView reads configuration, pools and reservations again, consistently: an object that is missing in a
// cached list may exist (INV-10).
func (h *Home) RefreshView(ctx context.Context) error {
	v, err := h.Store.ReadView(ctx, datastore.Query{})
	if err != nil {
		return err
	}
	v.IsLive = true
	h.setView(v)
	return nil
}

// setView sets the configuration that the home goes by, as its terms change it. The limits for nodes do not
// apply to a virtual home, and a host that reserves ordinals never borrows.
func (h *Home) setView(v *records.View) {
	switch {
	case h.IsVirtual():
		v.Config.StrictAffinity, v.Config.AutoAllocateBlocks = false, true
	case !h.terms.Reserved4.IsZero() || !h.terms.Reserved6.IsZero():
		v.Config.StrictAffinity = true
	}
	if edit := h.terms.EditReservation; edit != nil {
		for i, r := range v.Reservations {
			v.Reservations[i] = edit(r)
		}
	}
	h.View = v
}

// CheckConfig returns ErrConfiguration, with the faulty fields, if the stored configuration breaks a rule.
// If the cached configuration is faulty, the store is read, because an operator may have corrected it a
// moment ago (INV-10).
func (h *Home) CheckConfig(ctx context.Context) error {
	if h.View.Config.Validate() == nil {
		return nil
	}
	if err := h.RefreshView(ctx); err != nil {
		return err
	}
	if err := h.View.Config.Validate(); err != nil {
		return problem.Errorf(`%w: %w (correct it with "%s" or "%s")`, failure.ErrConfiguration, err, problem.OwnCommand("configure"), problem.OwnCommand("apply"))
	}
	return nil
}

// IsVirtual reports whether the home is no node.
func (h *Home) IsVirtual() bool { return h.Key.Type == block.VirtualAffinity }

// Collect returns b without the addresses whose cooldown has passed.
func (h *Home) Collect(b block.Block) block.Block {
	b, _ = b.Collect(h.Store.Clock.Now(), h.View.Config.IPCooldown)
	return b
}

// Name returns the name of the node, or of the virtual home.
func (h *Home) Name() string { return h.Key.Name }

// String returns the host as messages name it.
func (h *Home) String() string {
	if h.Key.Type == block.VirtualAffinity {
		return h.Key.String()
	}
	return "node " + h.Key.Name
}

func (h *Home) affinityKey(cidr netip.Prefix) datastore.AffinityKey {
	return datastore.AffinityKey{Owner: h.Key, CIDR: cidr}
}

// OwnBlocks returns the blocks of one family that name the host.
func (h *Home) OwnBlocks(f pool.Family) []records.BlockEntry {
	var out []records.BlockEntry
	for _, e := range h.Blocks {
		if e.Value.Affinity == h.Key && pool.FamilyOf(e.Key.Addr()) == f {
			out = append(out, e)
		}
	}
	return out
}

// Block returns one of h.Blocks.
func (h *Home) Block(cidr netip.Prefix) (e records.BlockEntry, ok bool) {
	i := slices.IndexFunc(h.Blocks, func(e records.BlockEntry) bool { return e.Key == cidr })
	if i < 0 {
		return records.BlockEntry{}, false
	}
	return h.Blocks[i], true
}

func (h *Home) affinity(cidr netip.Prefix) (e records.AffinityEntry, ok bool) {
	i := slices.IndexFunc(h.Affinities, func(e records.AffinityEntry) bool { return e.Key.CIDR == cidr })
	if i < 0 {
		return records.AffinityEntry{}, false
	}
	return h.Affinities[i], true
}

// HasAcquired reports whether b is the host's: it names the host, whose affinity for it is confirmed.
func (h *Home) HasAcquired(b records.BlockEntry) bool {
	a, ok := h.affinity(b.Key)
	return ok && b.Value.Affinity == h.Key && isConfirmedFor(a, b)
}

// HasAcquiredAllIn reports whether the host has acquired each block of the pools that names it or that it has an affinity for.
func (h *Home) HasAcquiredAllIn(pools []pool.Pool) bool {
	isUnfinished := func(cidr netip.Prefix) bool {
		e, exists := h.Block(cidr)
		return isBlockOfAny(pools, cidr) && (!exists || !h.HasAcquired(e))
	}
	return !slices.ContainsFunc(h.Affinities, func(e records.AffinityEntry) bool { return isUnfinished(e.Key.CIDR) }) &&
		!slices.ContainsFunc(h.Blocks, func(e records.BlockEntry) bool { return e.Value.Affinity == h.Key && isUnfinished(e.Key) })
}

// isConfirmedFor reports whether the affinity is confirmed and belongs to the block b and its present home.
// An affinity with a higher sequence than b does not count: it is for a later state of the block, or for a
// block that has replaced b (INV-15).
func isConfirmedFor(affinity records.AffinityEntry, b records.BlockEntry) bool {
	isOfHome := affinity.Key == datastore.AffinityKey{Owner: b.Value.Affinity, CIDR: b.Key}
	return isOfHome && affinity.Value.State == datastore.Confirmed && affinity.Value.BlockSeq <= b.Value.Seq
}

// RememberBlock keeps a block as it was just read or written.
func (h *Home) RememberBlock(e records.BlockEntry) {
	if i := slices.IndexFunc(h.Blocks, func(b records.BlockEntry) bool { return b.Key == e.Key }); i >= 0 {
		h.Blocks[i] = e
		return
	}
	h.Blocks = append(h.Blocks, e)
}

// ForgetBlock drops a block that is gone.
func (h *Home) ForgetBlock(cidr netip.Prefix) {
	h.Blocks = slices.DeleteFunc(h.Blocks, func(e records.BlockEntry) bool { return e.Key == cidr })
}

// rememberAffinity keeps an affinity as it was just read or written.
func (h *Home) rememberAffinity(e records.AffinityEntry) {
	h.ForgetAffinity(e.Key.CIDR)
	h.Affinities = append(h.Affinities, e)
}

// ForgetAffinity drops an affinity that is gone.
func (h *Home) ForgetAffinity(cidr netip.Prefix) {
	h.Affinities = slices.DeleteFunc(h.Affinities, func(e records.AffinityEntry) bool { return e.Key.CIDR == cidr })
}

// ObserveBlock remembers a block that was just read or written. If the block does not name the host, it was
// released or another host has acquired it, and the host's affinity for it is deleted.
func (h *Home) ObserveBlock(ctx context.Context, e records.BlockEntry) {
	h.RememberBlock(e)
	if e.Value.Affinity != h.Key {
		h.withdrawAffinity(ctx, e.Key, e.Value.Seq)
	}
}

// ReadAffinity reads the affinity for the block cidr. That is for a virtual home, which may have any
// number of blocks, so its other affinities do not matter.
func (h *Home) ReadAffinity(ctx context.Context, cidr netip.Prefix) error {
	e, err := h.Store.Affinities.Get(ctx, h.affinityKey(cidr))
	switch {
	case errors.Is(err, datastore.ErrNotFound):
		return nil
	case err != nil:
		return fmt.Errorf("read the affinity of %s: %w", h, err)
	}
	h.rememberAffinity(e)
	return nil
}

// RereadBlock reads one block from the store.
func (h *Home) RereadBlock(ctx context.Context, cidr netip.Prefix) error {
	e, err := h.Store.Blocks.Get(ctx, cidr)
	switch {
	case errors.Is(err, datastore.ErrNotFound):
		h.ForgetBlock(cidr)
	case err != nil:
		return fmt.Errorf("read block %s: %w", cidr, err)
	default:
		h.RememberBlock(e)
	}
	return nil
}
