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
	// AnsweredBy is the MAC address of a machine that has answered the attachment's probe. A sticky address notes it until its
	// next pod, which must not assume that only the last pod could answer.
	AnsweredBy string
	// Checker may be nil. Netns, the path of the sandbox's network namespace, is only for the Checker.
	Checker DetachChecker
	Netns   string
}

// DetachChecker is asked about each record that a request would end, and with the answer true the record stays. A runtime
// repeats the DEL of a dead sandbox while the next one runs, and a rebuilt or restored record may not name that next sandbox.
// The node agent's implementation is recovery.Recorder.
type DetachChecker interface {
	IsStillUsed(context.Context, DetachRequest, Allocation) bool
}

// Ends reports whether the request ends an attachment. It is the one rule for records, for the entries of a node's ledger and
// for remembered DELs. A network that was guessed, as in a rebuilt record, is not compared.
func (r DetachRequest) Ends(a block.Attachment, isNetworkGuessed bool) bool {
	isSameInterface := a.ContainerID != "" && a.ContainerID == r.ContainerID && a.IfName == r.IfName
	return isSameInterface && (a.Network == r.Network || r.AnyNetwork || isNetworkGuessed)
}

// Among returns the request for an interface that is known on the given networks. If the request names one of them, the
// network was not renamed, and the request ends no attachment on another one.
func (r DetachRequest) Among(networks []string) DetachRequest {
	r.AnyNetwork = r.AnyNetwork && !slices.Contains(networks, r.Network)
	return r
}

// EndsSandboxOf reports whether a record names an attachment that the request ends.
func (r DetachRequest) EndsSandboxOf(s block.Slot) bool {
	isReadable := s.State == block.Allocated && !s.Unknown()
	return isReadable && (r.Ends(s.Active.Attachment(), block.IsRebuilt(s)) || r.Ends(s.Alternate.Attachment(), false))
}

// NamesPodOf reports whether o names no sandbox, but the pod of the request. Such a record was made from the pod's report.
func (r DetachRequest) NamesPodOf(o block.Owner) bool {
	return o.ContainerID == "" && r.PodUID != "" && o.PodUID == r.PodUID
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
	narrowed := r.Among(listNetworks(list, r.Attachment))
	isKnownByPod := func(o block.Owner) bool {
		if c.store.IsSoleHost && o.Network == r.Network { // no collector would release a record that the DEL leaves
			o.IfName = r.IfName
		}
		return r.NamesPodOf(o) && block.IsOfInterface(o, r.PodUID, r.Attachment)
	}
	filter := releaseFilter{
		released: func(s block.Slot) bool {
			endsWithPod := isKnownByPod(s.Active) && s.Handle == WorkloadHandle(r.Namespace, r.Pod)
			return RulesOf(s.Type).AtDEL == DELReleases && (endsWithPod || narrowed.EndsSandboxOf(s))
		},
		cleared:    func(o block.Owner) bool { return narrowed.Ends(o.Attachment(), false) || isKnownByPod(o) },
		kept:       map[netip.Addr]bool{},
		answeredBy: r.AnsweredBy,
	}
	for _, e := range list {
		for addr, s := range e.Value.All() {
			if r.Checker != nil && filter.selects(s) {
				filter.kept[addr] = r.Checker.IsStillUsed(ctx, r, Allocation{addr, Attributes{s, e.Key, e.UID}})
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

// listNetworks returns the networks on which the records in the blocks have the sandbox and the interface of a.
func listNetworks(list []blockEntry, a block.Attachment) (names []string) {
	for _, e := range list {
		for _, s := range e.Value.All() {
			for _, o := range []block.Owner{s.Active, s.Alternate} {
				if s.State == block.Allocated && o.ContainerID == a.ContainerID && o.IfName == a.IfName {
					names = append(names, o.Network)
				}
			}
		}
	}
	return names
}
