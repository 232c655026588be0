// SPDX-License-Identifier: Apache-2.0

package inuse

import (
	"context"
	"fmt"
	"iter"
	"net/netip"
	"slices"

	"go4.org/netipx"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/allod/allod/gc"
	"github.com/allod/allod/internal/usage"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// withoutOtherSpaces returns those of the reported addresses in ranges that may belong to the address space, and
// the other spaces' pools that overlap the ranges.
//
// A pod's report does not name the space. An address belongs to another space if a record there proves that
// ([usage.Use.IsProvenBy]). Every other address may belong to this space. A record too many is
// safe, and is released with its pod.
func withoutOtherSpaces(
	ctx context.Context, spaces *datastore.Spaces, space string, ranges *netipx.IPSet, reported iter.Seq[gc.Holder],
) (_ iter.Seq[gc.Holder], overlapping []pool.Pool, _ error) {
	others, err := spaces.Pools.List(ctx, datastore.Query{})
	if err != nil {
		return nil, nil, fmt.Errorf("list IP pools: %w", err)
	}
	var holders []gc.Holder
	byAddr, isElsewhere := map[netip.Addr][]int{}, map[int]bool{} // both have indexes of holders
	findProven := func(e datastore.Entry[netip.Prefix, block.Block]) (indexes []int, hasAny bool) {
		for addr, slot := range e.Value.All() {
			for _, i := range byAddr[addr] {
				if (usage.Use{Addr: addr, Owner: holders[i].Owner}).IsProvenBy(slot) {
					indexes = append(indexes, i)
				}
			}
		}
		return indexes, len(indexes) > 0
	}
	for _, e := range others {
		p := e.Value
		if p.Spec.AddressSpace == space || !ranges.OverlapsPrefix(p.Spec.CIDR) {
			continue
		}
		if overlapping == nil { // The pods are read before the blocks, which then have the record of each pod.
			holders = slices.Collect(reported)
			for i, h := range holders {
				byAddr[h.Addr] = append(byAddr[h.Addr], i)
			}
		}
		overlapping = append(overlapping, p)
		ofBlocks, err := datastore.ListAs(ctx, spaces.Open(p.Spec.AddressSpace).Blocks, datastore.Query{Pool: p.Name}, findProven)
		if apierrors.IsForbidden(err) || apierrors.IsNotFound(err) {
			continue // A space that lacks its CRDs or permissions must not stop the others.
		}
		if err != nil {
			return nil, nil, fmt.Errorf("list the blocks of IP pool %s, which has the same addresses: %w", p.Name, err)
		}
		for _, i := range slices.Concat(ofBlocks...) {
			isElsewhere[i] = true
		}
	}
	if overlapping == nil {
		return reported, nil, nil
	}
	var here []gc.Holder
	for i, h := range holders {
		if !isElsewhere[i] {
			here = append(here, h)
		}
	}
	return slices.Values(here), overlapping, nil
}
