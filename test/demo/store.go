// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"
	"net/netip"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/boltstore"
	"github.com/allod/allod/ipam/datastore/kv"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/test/fixture"
)

// store is the embedded store that the plugin uses. An operator would use `allod-agent apply` and
// `allod-agent show` on it. The demonstration uses the library, because the agent takes minutes to compile.
type store struct{ datastore.Store }

// createStore creates a store with an IPv4 and an IPv6 pool.
func createStore(ctx context.Context, path string) (store, error) {
	if err := boltstore.Create(ctx, path); err != nil {
		return store{}, err
	}
	s, err := boltstore.OpenStore(ctx, path, boltstore.Options{}, kv.Options{})
	if err != nil {
		return store{}, err
	}
	for _, p := range []pool.Pool{newPool("demo-v4", "10.64.0.0/24"), newPool("demo-v6", "fd00:64::/120")} {
		if _, err := s.Pools.Create(ctx, p.Name, p); err != nil {
			return store{}, fmt.Errorf("create pool %s: %w", p.Name, err)
		}
		fmt.Printf("  %-7s %-14s gateway %s\n", p.Name, p.Spec.CIDR, p.Spec.Gateway.Addr)
	}
	return store{s}, nil
}

func newPool(name, cidr string) pool.Pool {
	prefix := netip.MustParsePrefix(cidr)
	spec := pool.Spec{CIDR: prefix, Gateway: pool.Gateway{Addr: prefix.Addr().Next()}}
	return pool.Pool{Name: name, Spec: spec.WithDefaults()}
}

// listAllocated returns the allocated addresses with their owners.
func (s store) listAllocated(ctx context.Context) ([]fixture.Allocation, error) {
	blocks, err := s.Blocks.List(ctx, datastore.Query{Strict: true})
	if err != nil {
		return nil, fmt.Errorf("list blocks: %w", err)
	}
	var allocations []fixture.Allocation
	for _, b := range blocks {
		for addr, slot := range b.Value.All() {
			if slot.State != block.Allocated {
				continue
			}
			owner := slot.Active
			allocations = append(allocations, fixture.Allocation{
				Address: addr, State: fixture.Allocated, Pod: owner.Pod, ContainerID: owner.ContainerID, IfName: owner.IfName,
			})
		}
	}
	return allocations, nil
}
