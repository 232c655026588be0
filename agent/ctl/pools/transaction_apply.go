// SPDX-License-Identifier: Apache-2.0

package pools

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/agent/ctl/cli"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/kv"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// ApplyInTransaction writes the objects in tx. The error names every refused object; the caller must then
// end the transaction without a write.
func ApplyInTransaction(ctx context.Context, tx kv.Tx, objects []v1alpha1.Object) ([]Applied, error) {
	done := make([]Applied, 0, len(objects))
	before := snapshot.Read(tx)
	was := poolsByName(before)
	err := kv.Batch(tx, kv.Options{}, func(store datastore.Store) error {
		var errs []error
		for _, o := range objects {
			a, err := applyObject(ctx, store, o)
			if err != nil {
				errs = append(errs, cli.PrefixErrors(a.Ref.String(), err))
				continue
			}
			done = append(done, a)
		}
		if len(errs) > 0 {
			return errors.Join(errs...)
		}
		return forgetUnusedNetworks(ctx, store, poolsAmong(objects), was)
	})
	if err != nil {
		return done, err
	}
	pools, err := listAllPools(ctx, kv.New(kv.Within(tx), kv.Options{}))
	if err != nil {
		return done, err
	}
	warnOfSelectors(done, pools)
	describeOutcome(done, before, objects, pools)
	return done, errors.Join(checkBlockSizeChanges(pools, was), checkSharedSubnetsStay(pools, was), checkNoMACReservations(objects))
}

// checkSharedSubnetsStay refuses a new CIDR for a pool that shares its subnet with a network of host-local. Their
// bridge would get the new prefix length, and every ADD of that network would fail.
func checkSharedSubnetsStay(pools []pool.Pool, was map[string]pool.Pool) error {
	var errs []error
	for _, p := range pools {
		old, existed := was[p.Name]
		i := slices.IndexFunc(old.Spec.Ranges, migration.IsLocked)
		if existed && i >= 0 && old.Spec.CIDR != p.Spec.CIDR && migration.SourceOf(old) == migration.HostLocal {
			errs = append(errs, fmt.Errorf("%s: spec.cidr: cannot change while the network of range %v uses host-local; migrate that network first, or remove it and its range",
				store.Ref{Kind: store.KindPool, Name: p.Name}, old.Spec.Ranges[i]))
		}
	}
	return errors.Join(errs...)
}

// listAllPools returns the pools of all address spaces.
func listAllPools(ctx context.Context, s datastore.Store) (pools []pool.Pool, err error) {
	entries, err := s.Spaces.Pools.List(ctx, datastore.Query{})
	for _, e := range entries {
		pools = append(pools, e.Value)
	}
	return pools, err
}

// forgetUnusedNetworks removes a network from an applied pool's NamedBy if the network has no allocated address in that
// pool. Such a network was deleted, or names another pool now, and must not keep other networks out for ever.
func forgetUnusedNetworks(ctx context.Context, s datastore.Store, applied []pool.Pool, was map[string]pool.Pool) error {
	for _, p := range applied {
		if len(was[p.Name].NamedBy) == 0 {
			continue
		}
		blocks, err := s.Spaces.Open(p.Spec.AddressSpace).Blocks.List(ctx, datastore.Query{Strict: true})
		if err != nil {
			return err
		}
		isUsed := map[string]bool{}
		for _, e := range blocks {
			for _, slot := range e.Value.All() {
				if e.Value.Pool == p.Name && slot.State == block.Allocated {
					isUsed[slot.Active.Network] = true
				}
			}
		}
		_, err = createOrUpdate(ctx, s.Pools, p.Name, func(p pool.Pool, _ bool) (pool.Pool, error) {
			p.NamedBy = slices.DeleteFunc(slices.Clone(p.NamedBy), func(network string) bool { return !isUsed[network] })
			return p, nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// checkNoMACReservations refuses hosts in the embedded store, because no container would ever get their addresses.
func checkNoMACReservations(objects []v1alpha1.Object) error {
	for _, o := range objects {
		if r, ok := o.(*v1alpha1.IPReservation); ok && len(r.Spec.Hosts) > 0 {
			return fmt.Errorf("%s: spec.hosts works only on a cluster; on one host, list the IPs in spec.reservedCIDRs, and give each container a static IP", r.Ref())
		}
	}
	return nil
}
