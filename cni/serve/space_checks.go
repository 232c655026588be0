// SPDX-License-Identifier: Apache-2.0

package serve

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/internal/rules/choice"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// SpaceAccess lets an ADD look at the other address spaces.
type SpaceAccess struct {
	// Store reads the records of other nodes.
	Store *datastore.Spaces
	// ListPools lists the pools of all spaces. Each ADD calls it with MayBeStale, which must not add a call to
	// the API server.
	ListPools func(context.Context, datastore.Query) ([]datastore.Entry[string, pool.Pool], error)
}

// spacePools are the pools of a store, as one address space sees them.
type spacePools struct{ own, others []pool.Pool }

// readPools reads the pools. It returns an error if space is not the default space and has none.
func (s SpaceAccess) readPools(ctx context.Context, space string) (spacePools, error) {
	for _, mayBeStale := range []bool{true, false} { // a stale list may lack a new pool
		entries, err := s.ListPools(ctx, datastore.Query{MayBeStale: mayBeStale})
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
func (s SpaceAccess) CheckHasPool(ctx context.Context, space string) error {
	_, err := s.readPools(ctx, space)
	return err
}

// checkAddressSpace returns an error if the request's network is in the wrong address space.
func (a *addAttempt) checkAddressSpace(ctx context.Context) (err error) {
	if a.node.Others == nil {
		return nil
	}
	if a.pools, err = a.node.Others.readPools(ctx, a.node.Name); err != nil {
		return err
	}
	if a.uncheckedPools, err = a.node.findUncheckedPools(ctx, a.request.Network, a.pools); err != nil {
		return err
	}
	return a.checkNetworkHasNotMoved(ctx)
}

// explainWrongSpace replaces the error of a request that has found no pool, if one of another space may have been meant.
func (a *addAttempt) explainWrongSpace(err error) error {
	for _, cause := range []error{ipam.ErrNoPool, ipam.ErrNotInPool} {
		if !errors.Is(err, cause) {
			continue
		}
		if reason := a.pools.describeMeantPool(a.request.Request); reason != "" {
			return fmt.Errorf("%w: %s", cause, reason)
		}
	}
	return err
}

// isOnNetwork reports whether an ADD of the network has allocated the slot.
func isOnNetwork(slot block.Slot, network string) bool {
	return slot.Active.Network == network && block.ProvesSpace(slot, slot.Active)
}

// findUncheckedPools returns the pools of other spaces that overlap a pool of this one. It returns none if this node
// has an address of the network here, because that ADD has passed checkNetworkHasNotMoved.
func (n *Space) findUncheckedPools(ctx context.Context, network string, pools spacePools) ([]pool.Pool, error) {
	overlapping := slices.DeleteFunc(slices.Clone(pools.others), func(other pool.Pool) bool {
		hasBeenActive := other.Status.Finalizer
		return !hasBeenActive || !slices.ContainsFunc(pools.own, func(p pool.Pool) bool { return p.Spec.CIDR.Overlaps(other.Spec.CIDR) })
	})
	if len(overlapping) == 0 {
		return nil, nil
	}
	hasAddress, err := n.IPAM.HasOwnAllocation(ctx, n.Self.Name, func(slot block.Slot) bool { return isOnNetwork(slot, network) })
	if err != nil || hasAddress {
		return nil, err
	}
	return overlapping, nil
}

// checkNetworkHasNotMoved returns an error if sandboxes of the network have addresses in one of the unchecked pools of other
// spaces. The network's addressSpace was then changed while it was in use, and this space would give the same
// addresses out again on the same segment.
func (a *addAttempt) checkNetworkHasNotMoved(ctx context.Context) error {
	network := a.request.Network
	for _, p := range a.uncheckedPools {
		blocks, err := a.node.Others.Store.Open(p.Spec.AddressSpace).Blocks.List(ctx, datastore.Query{Pool: p.Name})
		if err != nil {
			return fmt.Errorf("list the blocks of pool %s: %w", p.Name, err)
		}
		for _, e := range blocks {
			for addr, slot := range e.Value.All() {
				if !isOnNetwork(slot, network) {
					continue
				}
				return &agentapi.Error{Code: agentapi.CodeBadConfig, Msg: fmt.Sprintf(
					"network %s still has IP addresses in %s, and %s would assign them again: %s of pool %s belongs to %s; "+
						"restore ipam.addressSpace, or first stop all pods and containers of the network; separate networks need different names",
					network, describeSpace(p.Spec.AddressSpace), describeSpace(a.node.Name), addr, p.Name, slot.DescribeOwner())}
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

// describeMeantPool returns why a pool of another space does not serve r, if r can only have meant that pool.
// Otherwise it returns "".
func (p spacePools) describeMeantPool(r choice.Request) string {
	var meant []func(pool.Pool) bool
	for _, want := range r.ListPools() {
		meant = append(meant, func(candidate pool.Pool) bool { return candidate.Named([]string{want}) })
	}
	for _, addr := range r.ListFixed() {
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
		sel := pool.Select([]pool.Pool{other}, pool.Request{Requester: r.Requester, Family: other.Family(), Requested: []string{other.Name}})
		return fmt.Sprintf("pool %s: %s", other.Name, sel.Skipped[0].Reason)
	}
	return ""
}
