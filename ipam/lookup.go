// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/internal/records"
)

// IPsByHandle returns every address of a handle, in address order, from a consistent read. With a node it
// looks only at the blocks that belong to the node or have one of its addresses; with "" it looks at all.
// It is no error if the handle has no address.
func (c *Client) IPsByHandle(ctx context.Context, h block.HandleID, node string) ([]Assignment, error) {
	return c.assignmentsWhere(ctx, c.store.QueryForNode(node), func(s block.Slot) bool { return s.Handle == h })
}

// AttachmentIPs returns the addresses one interface of a sandbox holds on a node.
// It never allocates (case R11).
func (c *Client) AttachmentIPs(ctx context.Context, a block.Attachment, node string) ([]Assignment, error) {
	match := func(s block.Slot) bool { return block.MayHold(s, a) }
	q := c.store.QueryForNode(node)
	if c.store.HasCache && q.Node != "" {
		if got, err := c.assignmentsInCachedBlocks(ctx, q, match); err != nil || len(got) > 0 {
			return got, err
		}
	}
	return c.assignmentsWhere(ctx, q, match)
}

// SandboxHas reports whether an interface of a sandbox on a node has an address, of any network. In
// the node agent this costs no call, because memory has every allocation of the node.
func (c *Client) SandboxHas(ctx context.Context, node, containerID, ifName string) (bool, error) {
	list, err := c.store.ListHostBlocks(ctx, node, c.store.Fastest())
	isSandbox := func(o block.Owner) bool { return o.ContainerID == containerID && o.IfName == ifName }
	match := func(s block.Slot) bool { return isSandbox(s.Active) || isSandbox(s.Alternate) }
	return slices.ContainsFunc(list, func(e blockEntry) bool {
		return e.Value.HasOwner("", containerID, "") && len(assignmentsIn(e, match)) > 0
	}), err
}

// Allocation is an allocated address with its record.
type Allocation struct {
	Addr netip.Addr
	Attributes
}

// HostAllocations returns the addresses that are allocated for a node, in address order, from a consistent
// list. Addresses whose owner cannot be read are left out.
func (c *Client) HostAllocations(ctx context.Context, node string) ([]Allocation, error) {
	return c.hostAllocations(ctx, node, records.FromStore)
}

// OwnAllocations is HostAllocations for the host that the client serves. In the node agent the cache answers.
// That answer lacks no address, but another node may have changed or released an allocation since.
func (c *Client) OwnAllocations(ctx context.Context, node string) ([]Allocation, error) {
	return c.hostAllocations(ctx, node, c.store.Fastest())
}

// HasOwnAllocation reports whether match accepts the record of one of the addresses that OwnAllocations would return.
// It stops at the first, and copies none of the others.
func (c *Client) HasOwnAllocation(ctx context.Context, node string, match func(block.Slot) bool) (bool, error) {
	list, err := c.store.ListHostBlocks(ctx, node, c.store.Fastest())
	for _, e := range list {
		for _, s := range e.Value.All() {
			if isHeldOn(s, node) && match(s) {
				return true, nil
			}
		}
	}
	return false, err
}

func (c *Client) hostAllocations(ctx context.Context, node string, from records.Source) ([]Allocation, error) {
	list, err := c.store.ListHostBlocks(ctx, node, from)
	var out []Allocation
	for _, e := range list {
		out = append(out, AllocationsIn(e, node)...)
	}
	return out, err
}

// isHeldOn reports whether s is allocated to a known owner on the node.
func isHeldOn(s block.Slot, node string) bool {
	return s.State == block.Allocated && !s.Unknown() && (s.Active.Node == node || s.Alternate.Node == node)
}

// AllocationsIn returns the addresses of one block that are allocated for a node.
func AllocationsIn(e datastore.Entry[netip.Prefix, block.Block], node string) []Allocation {
	var out []Allocation
	for a, s := range e.Value.All() {
		if isHeldOn(s, node) {
			out = append(out, Allocation{Addr: a, Attributes: Attributes{Slot: s, Block: e.Key, BlockUID: e.UID}})
		}
	}
	return out
}

// assignmentsWhere lists the blocks of q, and returns their allocated addresses that match.
func (c *Client) assignmentsWhere(
	ctx context.Context, q datastore.Query, match func(block.Slot) bool,
) ([]Assignment, error) {
	list, err := c.store.Blocks.List(ctx, q)
	if err != nil {
		return nil, fmt.Errorf("list blocks: %w", err)
	}
	var out []Assignment
	for _, e := range list {
		out = append(out, assignmentsIn(e, match)...)
	}
	return out, nil
}

func assignmentsIn(e blockEntry, match func(block.Slot) bool) []Assignment {
	var out []Assignment
	for a, s := range e.Value.All() {
		if s.State == block.Allocated && !s.Unknown() && match(s) {
			out = append(out, Assignment{Addr: a, Block: e.Key, BlockUID: e.UID, Seq: s.Seq})
		}
	}
	return out
}

// assignmentsInCachedBlocks reads from the store only those blocks that have a match in the cache, and
// returns their matching addresses. An empty result proves nothing, because the cache may lack a block.
func (c *Client) assignmentsInCachedBlocks(
	ctx context.Context, q datastore.Query, match func(block.Slot) bool,
) ([]Assignment, error) {
	q.MayBeStale = true
	list, err := c.store.Blocks.List(ctx, q)
	if err != nil {
		return nil, fmt.Errorf("list blocks: %w", err)
	}
	var out []Assignment
	for _, e := range list {
		if len(assignmentsIn(e, match)) == 0 {
			continue
		}
		current, err := c.store.Blocks.Get(ctx, e.Key)
		if err != nil && !errors.Is(err, datastore.ErrNotFound) {
			return nil, fmt.Errorf("read block %s: %w", e.Key, err)
		}
		out = append(out, assignmentsIn(current, match)...)
	}
	return out, nil
}

// BlockOf returns the block that has addr, or would have it. It returns ErrNotInPool if no pool contains addr.
func (c *Client) BlockOf(ctx context.Context, addr netip.Addr) (netip.Prefix, error) {
	_, _, cidr, err := c.store.FindBlock(ctx, addr)
	return cidr, err
}

// Attributes are the record of one address.
type Attributes struct {
	block.Slot
	Block    netip.Prefix
	BlockUID string
}

// AssignmentAttributes returns the record of addr with its owner, or with its last owner while addr cools
// down. It returns ErrNotAllocated if addr is free, and ErrNotInPool if no pool contains it.
func (c *Client) AssignmentAttributes(ctx context.Context, addr netip.Addr) (Attributes, error) {
	cidr, err := c.BlockOf(ctx, addr)
	if err != nil {
		return Attributes{}, fmt.Errorf("attributes of %s: %w", addr, err)
	}
	e, err := c.store.Blocks.Get(ctx, cidr)
	if err != nil && !errors.Is(err, datastore.ErrNotFound) {
		return Attributes{}, fmt.Errorf("read block %s: %w", cidr, err)
	}
	s, ok := e.Value.Slot(addr)
	if err != nil || !ok {
		return Attributes{}, fmt.Errorf("attributes of %s: %w", addr, ErrNotAllocated)
	}
	return Attributes{Slot: s, Block: e.Key, BlockUID: e.UID}, nil
}
