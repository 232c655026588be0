// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
)

// DetachRequest is the request of a CNI DEL. The pod fields may be empty: a DEL must complete without them
// (INV-10).
type DetachRequest struct {
	block.Attachment
	Namespace string
	Pod       string
	PodUID    string
	// AnyNetwork finds the attachment by sandbox and interface alone, because the network may have been renamed.
	// It has no effect if a record has the given name.
	AnyNetwork bool
	// Node narrows the search to the blocks that belong to this node or have one of its addresses. With ""
	// all blocks are searched.
	Node string
	// Checker, unless nil, is asked about each record that the request would end. If it returns true, the record
	// stays. A runtime repeats the DEL of a dead sandbox while the next one runs, and a rebuilt or restored record
	// may not name that next sandbox.
	Checker interface {
		IsStillUsed(context.Context, Allocation) bool
	}
}

// Detach releases the addresses of one interface of one sandbox, and returns them. It also releases
// addresses that are recorded by pod name if they have the pod UID and the interface of the request. It succeeds if a
// consistent read shows no such address (INV-10). Sticky addresses and those of a VM stay allocated, and
// only the sandbox is removed from their record.
func (c *Client) Detach(ctx context.Context, r DetachRequest) ([]netip.Addr, error) {
	if r.ContainerID == "" || r.Network == "" || r.IfName == "" {
		return nil, fmt.Errorf("detach: %w: needs network, container ID and interface name, have %+v", ErrInvalid, r.Attachment)
	}
	q := c.store.QueryForNode(r.Node)
	if c.store.HasCache && q.Node != "" {
		q.MayBeStale = true
		if released, err := c.detachIn(ctx, q, r); err != nil || len(released) > 0 {
			return released, err
		}
		q.MayBeStale = false // an address that is missing in the cache may exist
	}
	return c.detachIn(ctx, q, r)
}

// detachIn is Detach for the blocks of q.
func (c *Client) detachIn(ctx context.Context, q datastore.Query, r DetachRequest) ([]netip.Addr, error) {
	list, err := c.store.Blocks.List(ctx, q)
	if err != nil {
		return nil, fmt.Errorf("list blocks: %w", err)
	}
	list = slices.DeleteFunc(list, func(e blockEntry) bool { return !e.Value.HasOwner("", r.ContainerID, r.PodUID) })
	r.AnyNetwork = r.AnyNetwork && !hasAttachment(list, r.Attachment)
	isKnownByPod := func(o block.Owner) bool {
		if c.store.IsSoleHost && o.Network == r.Network { // no collector would release a record that the DEL leaves
			o.IfName = r.IfName
		}
		return o.ContainerID == "" && block.IsOfInterface(o, r.PodUID, r.Attachment)
	}
	filter := releaseFilter{
		released: func(s block.Slot) bool {
			endsWithPod := isKnownByPod(s.Active) && s.Handle == WorkloadHandle(r.Namespace, r.Pod)
			return RulesOf(s.Type).AtDEL == DELReleases && (endsWithPod || block.MayHoldForDel(s, r.Attachment, r.AnyNetwork))
		},
		cleared: func(o block.Owner) bool {
			isSameInterface := o.ContainerID == r.ContainerID && o.IfName == r.IfName
			return (isSameInterface && (r.AnyNetwork || o.Network == r.Network)) || isKnownByPod(o)
		},
		kept: map[netip.Addr]bool{},
	}
	for _, e := range list {
		for addr, s := range e.Value.All() {
			if r.Checker != nil && filter.selects(s) {
				filter.kept[addr] = r.Checker.IsStillUsed(ctx, Allocation{addr, Attributes{s, e.Key, e.UID}})
			}
		}
	}
	return c.releaseListed(ctx, list, filter)
}

// DetachOthers releases the addresses of this node's sandboxes on a network (CNI GC). Addresses of valid
// attachments, and addresses without a container ID, stay. Sticky addresses and those of a VM stay as with
// Detach.
func (c *Client) DetachOthers(ctx context.Context, network, node string, valid []block.Attachment) ([]netip.Addr, error) {
	if network == "" || node == "" {
		return nil, fmt.Errorf("detach others: %w: needs a network and a node", ErrInvalid)
	}
	keep := make(map[block.Attachment]bool, len(valid))
	for _, a := range valid {
		keep[a] = true
	}
	isStale := func(o block.Owner) bool {
		return o.ContainerID != "" && o.Node == node && o.Network == network && !keep[o.Attachment()]
	}
	return c.releaseWhere(ctx, c.store.QueryForNode(node), releaseFilter{
		released: func(s block.Slot) bool { return SandboxOwns(s) && isStale(s.Active) },
		cleared:  isStale,
	})
}

// hasAttachment reports whether a record in the blocks names a.
func hasAttachment(list []blockEntry, a block.Attachment) bool {
	for _, e := range list {
		for _, s := range e.Value.All() {
			if s.State == block.Allocated && (s.Active.Attachment() == a || s.Alternate.Attachment() == a) {
				return true
			}
		}
	}
	return false
}
