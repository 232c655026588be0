// SPDX-License-Identifier: Apache-2.0

package inuse

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/allod/allod/internal/rules/withheld"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// maxNodeQueries is the number of nodes above which one list of all blocks is cheaper than one for each node.
const maxNodeQueries = 8

// ListOtherSpaces returns the address spaces of the pools, except for one.
func ListOtherSpaces(pools []pool.Pool, except string) (names []string) {
	for _, p := range pools {
		if name := p.Spec.AddressSpace; name != except && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// CompareElsewhere compares reports with the records of other address spaces, because a report does not name its
// space. It leaves out those that a record proves to belong there, and completes HasOtherAddress.
func CompareElsewhere(ctx context.Context, store *datastore.Spaces, spaces []string, reports []withheld.Report) (here []withheld.Report, _ error) {
	added := map[withheld.Interface][]netip.Addr{} // by an ADD in one of the spaces
	nodes := map[string]bool{}
	for _, r := range reports {
		added[withheld.InterfaceOf(r.Pod, r.Addr)], nodes[r.Pod.Node] = nil, true
	}
	if len(nodes) > maxNodeQueries {
		nodes = map[string]bool{"": true}
	}
	noteBlock := func(e datastore.Entry[netip.Prefix, block.Block]) {
		for addr, slot := range e.Value.All() {
			for _, o := range slot.Sandboxes() {
				if addrs, isWanted := added[withheld.InterfaceOf(o, addr)]; isWanted && block.ProvesSpace(slot, o) {
					added[withheld.InterfaceOf(o, addr)] = append(addrs, addr)
				}
			}
		}
	}
	for _, space := range spaces {
		for node := range nodes {
			err := datastore.Scan(ctx, store.Open(space).Blocks, datastore.Query{Node: node}, func() {}, noteBlock)
			// A space that lacks its CRDs or permissions must not stop the others.
			if err != nil && !apierrors.IsForbidden(err) && !apierrors.IsNotFound(err) {
				return nil, fmt.Errorf("list the blocks of another address space: %w", err)
			}
		}
	}
	for _, r := range reports {
		if addrs := added[withheld.InterfaceOf(r.Pod, r.Addr)]; !slices.Contains(addrs, r.Addr) {
			r.HasOtherAddress = r.HasOtherAddress || len(addrs) > 0
			here = append(here, r)
		}
	}
	return here, nil
}
