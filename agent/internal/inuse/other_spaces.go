// SPDX-License-Identifier: Apache-2.0

package inuse

import (
	"context"
	"fmt"
	"iter"
	"net/netip"
	"slices"
	"strings"

	"go4.org/netipx"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/allod/allod/gc"
	"github.com/allod/allod/internal/rebuilt"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
)

// podAddress is an address on one interface of a pod.
type podAddress struct {
	addr           netip.Addr
	podUID, ifName string
}

// withoutOtherSpaces returns those of the reported addresses in ranges that may belong to the address space, and
// the CIDRs of the other spaces' pools that overlap the ranges.
//
// A pod's report does not name the space. An address belongs to another space if that one has a record of it for the
// same pod and interface that an ADD has written. Every other address may belong to this space. A record too many is
// safe, and is released with its pod.
func withoutOtherSpaces(
	ctx context.Context, spaces *datastore.Spaces, space string, ranges *netipx.IPSet, reported iter.Seq[gc.Holder],
) (_ iter.Seq[gc.Holder], overlapping []netip.Prefix, _ error) {
	others, err := spaces.Pools.List(ctx, datastore.Query{})
	if err != nil {
		return nil, nil, fmt.Errorf("list IP pools: %w", err)
	}
	var holders []gc.Holder
	elsewhere := map[podAddress]bool{}
	for _, e := range others {
		p := e.Value
		if p.Spec.AddressSpace == space || !ranges.OverlapsPrefix(p.Spec.CIDR) {
			continue
		}
		if overlapping == nil { // The pods are read before the blocks, which then have the record of each pod.
			holders = slices.Collect(reported)
		}
		overlapping = append(overlapping, p.Spec.CIDR)
		ofBlocks, err := datastore.ListAs(ctx, spaces.Open(p.Spec.AddressSpace).Blocks, datastore.Query{Pool: p.Name}, findSandboxAddresses)
		if apierrors.IsForbidden(err) || apierrors.IsNotFound(err) {
			continue // A space that lacks its CRDs or permissions must not stop the others.
		}
		if err != nil {
			return nil, nil, fmt.Errorf("list the blocks of IP pool %s, which has the same addresses: %w", p.Name, err)
		}
		for _, addrs := range ofBlocks {
			for _, a := range addrs {
				elsewhere[a] = true
			}
		}
	}
	if overlapping == nil {
		return reported, nil, nil
	}
	holders = slices.DeleteFunc(holders, func(h gc.Holder) bool { return elsewhere[podAddress{h.Addr, h.PodUID, h.IfName}] })
	return slices.Values(holders), overlapping, nil
}

// findSandboxAddresses returns the addresses of a block that an ADD has recorded, and whether there are any.
func findSandboxAddresses(e datastore.Entry[netip.Prefix, block.Block]) (addrs []podAddress, hasAny bool) {
	for addr, slot := range e.Value.All() {
		for _, o := range []block.Owner{slot.Active, slot.Alternate} {
			if rebuilt.ProvesSpace(slot, o) {
				addrs = append(addrs, podAddress{addr, strings.Clone(o.PodUID), strings.Clone(o.IfName)}) // the text of the block can be freed
			}
		}
	}
	return addrs, len(addrs) > 0
}
