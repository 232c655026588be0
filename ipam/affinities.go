// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"fmt"
	"net/netip"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/internal/home"
	"github.com/allod/allod/ipam/internal/records"
	"github.com/allod/allod/ipam/pool"
)

// ClaimAffinity acquires every block of cidr for a host. It has nothing to do with IPAMClaims. cidr must be
// inside a pool that hands out addresses and selects the node. maxBlocksPerHost does not apply. A block
// that the host has already is returned as acquired, without a write. Blocks with another home are returned
// as failed, which is no error. With strictAffinity, so are blocks in which another host has addresses.
//
// All blocks are tried; err joins the other failures (case R14). If the pool changes meanwhile, it is read
// again and all blocks are tried again. After four rounds the error is ErrContention. ErrInvalid,
// ErrNotInPool and ErrNoPool come before anything is written, unless such a change causes them.
func (c *Client) ClaimAffinity(
	ctx context.Context, host pool.Node, cidr netip.Prefix,
) (acquired, failed []netip.Prefix, err error) {
	if host.Name == "" {
		return nil, nil, fmt.Errorf("claim %s: %w: no node name", cidr, ErrInvalid)
	}
	if err := records.ValidateOwnerNames(block.Owner{}, host.Name); err != nil {
		return nil, nil, fmt.Errorf("claim %s: %w", cidr, err)
	}
	h, err := c.homes.Read(ctx, block.Host(host.Name), home.Terms{}, records.FromStore, nil)
	if err != nil {
		return nil, nil, err
	}
	defer h.HandOver()
	return h.AcquireRange(ctx, host, cidr)
}

// RepairHostAffinities confirms a host's affinities for blocks that name it, after a request was cut short.
// Every request that needs another block does that first, so this call is only for a host without requests.
// It writes nothing if nothing is wrong. To delete affinities whose block is missing, use
// ReleaseAffinities.
func (c *Client) RepairHostAffinities(ctx context.Context, host string) error {
	if host == "" {
		return fmt.Errorf("repair affinities: %w: no node name", ErrInvalid)
	}
	h, err := c.homes.Read(ctx, block.Host(host), home.Terms{}, records.FromStore, nil)
	if err != nil {
		return err
	}
	if err := h.RepairAffinities(ctx); err != nil {
		return fmt.Errorf("repair affinities of node %s: %w", host, err)
	}
	return nil
}

// ReleaseAffinity takes a block away from its home, k.Owner.
//
// It first removes the home's name from the block. The home may be planning writes from its cache, and
// these fail from now on. Only then does the affinity become pendingDeletion, and is deleted (INV-6), like
// those of former homes. Last, the block is deleted if it is unused. A second call completes the work after a crash.
//
// With mustBeEmpty a block with allocated or cooling addresses stays as it is, and the error is
// ErrBlockNotEmpty. A block that is being deleted and has somebody's finalizer also stays, with
// ErrBlockHeld. ReleaseAffinity succeeds if the affinity does not exist, or if the home has acquired the
// block again meanwhile. It also succeeds if a request has begun to acquire the block within the last two
// minutes. Then the affinity stays, because that request is about to create the block.
func (c *Client) ReleaseAffinity(ctx context.Context, k datastore.AffinityKey, mustBeEmpty bool) error {
	return c.homes.ReleaseAffinities(ctx, []datastore.AffinityKey{k}, nil, mustBeEmpty)
}

// ReleaseAffinities is ReleaseAffinity for many affinities. It reads pools and configuration once. All
// affinities are tried, and the error joins the failures (case R14). With mustBeEmpty there is an
// ErrBlockNotEmpty for each block in use.
func (c *Client) ReleaseAffinities(ctx context.Context, keys []datastore.AffinityKey, mustBeEmpty bool) error {
	if len(keys) == 0 {
		return nil
	}
	return c.homes.ReleaseAffinities(ctx, keys, nil, mustBeEmpty)
}

// ReleaseHostAffinities calls ReleaseAffinity for every affinity of a host, and for blocks that name the
// host without an affinity, which a crash can leave. It succeeds if the host has none. All are tried; the
// error joins the failures (case R14). With mustBeEmpty it has an ErrBlockNotEmpty for each block in use.
func (c *Client) ReleaseHostAffinities(ctx context.Context, host string, mustBeEmpty bool) error {
	if host == "" {
		return fmt.Errorf("release affinities: %w: no node name", ErrInvalid)
	}
	blocks, err := c.store.ListHostBlocks(ctx, host, records.FromStore)
	if err != nil {
		return err
	}
	affinities, err := c.store.Affinities.List(ctx, datastore.Query{Owner: block.Host(host)})
	if err != nil {
		return fmt.Errorf("list affinities of %s: %w", block.Host(host), err)
	}
	var keys []datastore.AffinityKey
	for _, e := range affinities {
		keys = append(keys, e.Key)
	}
	for _, e := range blocks {
		if e.Value.Affinity == block.Host(host) {
			keys = append(keys, datastore.AffinityKey{Owner: e.Value.Affinity, CIDR: e.Key})
		}
	}
	return c.homes.ReleaseAffinities(ctx, home.SortedKeys(keys), nil, mustBeEmpty)
}

// ReleasePoolAffinities releases all affinities for blocks of the pool with this name or CIDR. Blocks in
// use stay, without a home, and unused blocks are deleted. All are tried; the error joins the failures
// (case R14). It returns ErrNoPool if the pool does not exist.
func (c *Client) ReleasePoolAffinities(ctx context.Context, name string) error {
	v, err := c.store.ReadView(ctx, datastore.Query{}) // a cached list may lack the pool (INV-10)
	if err != nil {
		return err
	}
	p, err := v.FindPool(name)
	if err != nil {
		return fmt.Errorf("release affinities: %w", err)
	}
	affinities, err := c.store.Affinities.List(ctx, datastore.Query{})
	if err != nil {
		return fmt.Errorf("list affinities: %w", err)
	}
	blocks, err := c.store.Blocks.List(ctx, datastore.Query{}) // all blocks, because a label may name a deleted pool
	if err != nil {
		return fmt.Errorf("list blocks: %w", err)
	}
	var keys []datastore.AffinityKey
	isInPool := func(label string, cidr netip.Prefix) bool {
		in, ok := v.PoolOf(label, cidr)
		return ok && in.Name == p.Name
	}
	for _, e := range affinities {
		if isInPool(e.Value.Pool, e.Key.CIDR) && !e.Key.Owner.IsZero() {
			keys = append(keys, e.Key)
		}
	}
	var unused []blockEntry // left by a release that was cut short
	for _, e := range blocks {
		if !isInPool(e.Value.Pool, e.Key) {
			continue
		}
		if !e.Value.Affinity.IsZero() {
			keys = append(keys, datastore.AffinityKey{Owner: e.Value.Affinity, CIDR: e.Key})
		}
		if c.homes.IsUnused(v, e.Value) {
			unused = append(unused, e)
		}
	}
	return c.homes.ReleaseAffinities(ctx, home.SortedKeys(keys), unused, home.EvenIfInUse)
}

// The request and the result of RenameNode.
type (
	// RenameNodeRequest asks for all records of a node to get a new node name. [home.RenameNodeRequest] has the fields.
	RenameNodeRequest = home.RenameNodeRequest
	// RenamedNode has the numbers of objects that RenameNode has changed, or would change. [home.RenamedNode] has the fields.
	RenamedNode = home.RenamedNode
)

// RenameNode gives the blocks, affinities, addresses and tunnel handles of a node to the node's new name.
// Nothing may run under the old name.
//
// One write renames everything in a block: its home, and the node of its allocations. But an affinity has
// the node's name in its key, so it has to be replaced. For each of the node's own blocks, RenameNode
// writes a pending affinity for the new name, renames the block, confirms the new affinity, and last
// deletes the old one (INV-6). The block has an affinity at every moment, and whatever is left to do still
// has the old name or a pending affinity. So the same call completes an earlier one that was cut short.
//
// All blocks are tried; the error joins the failures (case R14). RenameNode succeeds if the node has no
// records.
func (c *Client) RenameNode(ctx context.Context, r RenameNodeRequest) (RenamedNode, error) {
	if r.From == "" || r.To == "" || r.From == r.To {
		return RenamedNode{}, fmt.Errorf("rename node: %w: %q to %q: want two names", ErrInvalid, r.From, r.To)
	}
	if err := records.ValidateOwnerNames(block.Owner{}, r.To); err != nil {
		return RenamedNode{}, fmt.Errorf("rename node: %w", err)
	}
	handles := map[block.HandleID]block.HandleID{}
	for _, t := range listNodeTypes() {
		handles[TunnelHandle(t, r.From)] = TunnelHandle(t, r.To)
	}
	renamed, err := c.homes.RenameNode(ctx, r, handles)
	if err != nil {
		err = fmt.Errorf("rename node %s to %s: %w", r.From, r.To, err)
	}
	return renamed, err
}
