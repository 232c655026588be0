// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"fmt"
	"net/netip"

	"github.com/allod/allod/ipam/block"
)

// DetachRequest is the request of a CNI DEL. The pod fields may be empty: a DEL must complete without them
// (INV-10).
type DetachRequest struct {
	block.Attachment
	Namespace string
	Pod       string
	PodUID    string
	// Node narrows the search to the blocks that belong to this node or have one of its addresses. With ""
	// all blocks are searched.
	Node string
}

// Detach releases the addresses of one interface of one sandbox, and returns them. It also releases
// addresses that are recorded by pod name if their pod UID is that of the request. It succeeds if a
// consistent read shows no such address (INV-10). Sticky addresses and those of a VM stay allocated, and
// only the sandbox is removed from their record.
func (c *Client) Detach(ctx context.Context, r DetachRequest) ([]netip.Addr, error) {
	if r.ContainerID == "" || r.Network == "" || r.IfName == "" {
		return nil, fmt.Errorf("detach: %w: needs network, container ID and interface name, have %+v", ErrInvalid, r.Attachment)
	}
	// An address that was adopted from a running pod has no container ID, and is known by the pod's UID.
	isAdopted := func(o block.Owner) bool {
		// A pod reports the name of an interface, but not the name that the runtime has for its network.
		sameInterface := o.Network == r.Network || o.IfName == r.IfName
		return o.ContainerID == "" && r.PodUID != "" && r.PodUID == o.PodUID && sameInterface
	}
	match := releaseFilter{
		released: func(s block.Slot) bool {
			if RulesOf(s.Type).AtDEL != DELReleases {
				return false
			}
			return s.Holds(r.Attachment) || (isAdopted(s.Active) && s.Handle == WorkloadHandle(r.Namespace, r.Pod))
		},
		cleared:  func(o block.Owner) bool { return o.Attachment() == r.Attachment || isAdopted(o) },
		mayMatch: func(b block.Block) bool { return b.HasOwner("", r.ContainerID, r.PodUID) },
	}
	q := c.queryForNode(r.Node)
	if c.hasCache() && q.Node != "" {
		q.MayBeStale = true
		if released, err := c.releaseWhere(ctx, q, match); err != nil || len(released) > 0 {
			return released, err
		}
		q.MayBeStale = false // an address that is missing in the cache may exist
	}
	return c.releaseWhere(ctx, q, match)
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
	return c.releaseWhere(ctx, c.queryForNode(node), releaseFilter{
		released: func(s block.Slot) bool { return SandboxOwns(s) && isStale(s.Active) },
		cleared:  isStale,
	})
}
