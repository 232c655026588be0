// SPDX-License-Identifier: Apache-2.0

package direct

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// spacePools are the pools of a store, as one address space sees them.
type spacePools struct{ own, others []pool.Pool }

// readPools reads the pools. It returns an error if space is not the default space and has none.
func (r *Router) readPools(ctx context.Context, space string) (spacePools, error) {
	for _, mayBeStale := range []bool{true, false} { // a stale list may lack a new pool
		entries, err := r.ListPools(ctx, datastore.Query{MayBeStale: mayBeStale})
		if err != nil {
			return spacePools{}, fmt.Errorf("list IP pools: %w", err)
		}
		var pools spacePools
		for _, e := range entries {
			if e.Value.Spec.AddressSpace == space {
				pools.own = append(pools.own, e.Value)
			} else {
				pools.others = append(pools.others, e.Value)
			}
		}
		if space == "" || len(pools.own) > 0 {
			return pools, nil
		}
	}
	return spacePools{}, fmt.Errorf("%w: address space %s has no pool; create an IPPool with spec.addressSpace: %[2]s, or correct ipam.addressSpace in the network's configuration",
		ipam.ErrNoPool, space)
}

// CheckHasPool returns the error of an ADD in an address space without a pool, or nil.
func (r *Router) CheckHasPool(ctx context.Context, space string) error {
	_, err := r.readPools(ctx, space)
	return err
}

// attachInSpace calls attach, unless the request's network is in the wrong address space. If attach finds no pool
// and one of another space may have been meant, the error says so.
func (s *Service) attachInSpace(ctx context.Context, r agentapi.AddRequest, attach func() (ipam.Assigned, error)) (ipam.Assigned, error) {
	if s.Router == nil {
		return attach()
	}
	pools, err := s.Router.readPools(ctx, s.AddressSpace)
	if err != nil {
		return ipam.Assigned{}, err
	}
	if err := s.checkNetworkHasNotMoved(ctx, r.Network, pools); err != nil {
		return ipam.Assigned{}, err
	}
	got, err := attach()
	for _, cause := range []error{ipam.ErrNoPool, ipam.ErrNotInPool} {
		if !errors.Is(err, cause) {
			continue
		}
		if reason := pools.explainWrongSpace(r); reason != "" {
			return got, fmt.Errorf("%w: %s", cause, reason)
		}
	}
	return got, err
}

// checkNetworkHasNotMoved returns an error if sandboxes of the network have addresses in another space, in a pool
// that overlaps one of this space. The network's addressSpace was then changed while it was in use, and this space
// would give the same addresses out again on the same segment.
//
// Only the records of an ADD count. An address that a pod reports may be recorded in several spaces, and then has
// no container ID.
func (s *Service) checkNetworkHasNotMoved(ctx context.Context, network string, pools spacePools) error {
	overlapping := slices.DeleteFunc(slices.Clone(pools.others), func(other pool.Pool) bool {
		hasBeenActive := other.Status.Finalizer
		return !hasBeenActive || !slices.ContainsFunc(pools.own, func(p pool.Pool) bool { return p.Spec.CIDR.Overlaps(other.Spec.CIDR) })
	})
	if len(overlapping) == 0 {
		return nil
	}
	isOnNetwork := func(slot block.Slot) bool {
		return slot.State == block.Allocated && slot.Active.Network == network && slot.Active.ContainerID != ""
	}
	held, err := s.Router.Open(s.AddressSpace).Client.OwnHoldings(ctx, s.Node.Name)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(held, func(h ipam.Holding) bool { return isOnNetwork(h.Slot) }) {
		return nil // An earlier ADD has passed this check.
	}
	for _, p := range overlapping {
		blocks, err := s.Router.Store.Open(p.Spec.AddressSpace).Blocks.List(ctx, datastore.Query{Pool: p.Name})
		if err != nil {
			return fmt.Errorf("list the blocks of pool %s: %w", p.Name, err)
		}
		for _, e := range blocks {
			for addr, slot := range e.Value.All() {
				if !isOnNetwork(slot) {
					continue
				}
				return &agentapi.Error{Code: agentapi.CodeBadConfig, Msg: fmt.Sprintf(
					"network %s still has IP addresses in %s, and %s would assign them again: %s of pool %s belongs to %s; "+
						"restore ipam.addressSpace, or first stop all pods and containers of the network; separate networks need different names",
					network, describeSpace(p.Spec.AddressSpace), describeSpace(s.AddressSpace), addr, p.Name, slot.DescribeOwner())}
			}
		}
	}
	return nil
}

func describeSpace(name string) string {
	if name == "" {
		return "the default address space"
	}
	return "address space " + name
}

// explainWrongSpace returns why a pool of another space does not serve r, if r can only have meant that pool.
// Otherwise it returns "".
func (p spacePools) explainWrongSpace(r agentapi.AddRequest) string {
	var meant []func(pool.Pool) bool
	for _, want := range slices.Concat(r.Pools4, r.Pools6) {
		meant = append(meant, func(candidate pool.Pool) bool { return candidate.Named([]string{want}) })
	}
	for _, addr := range r.Addrs {
		meant = append(meant, func(candidate pool.Pool) bool { return candidate.Spec.CIDR.Contains(addr) })
	}
	if len(meant) == 0 {
		meant = append(meant, func(pool.Pool) bool { return true })
	}
	for _, isMeant := range meant {
		i := slices.IndexFunc(p.others, isMeant)
		if i < 0 || slices.ContainsFunc(p.own, isMeant) {
			continue
		}
		other := p.others[i]
		sel := pool.Select([]pool.Pool{other}, pool.Request{Family: other.Family(), Requested: []string{other.Name}, AddressSpace: r.AddressSpace})
		return fmt.Sprintf("pool %s: %s", other.Name, sel.Skipped[0].Reason)
	}
	return ""
}
