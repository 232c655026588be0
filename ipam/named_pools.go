// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/internal/commit"
	"github.com/allod/allod/ipam/internal/home"
	"github.com/allod/allod/ipam/internal/search"
	"github.com/allod/allod/ipam/pool"
)

// recordNamedPools notes the request's network in each pool that the request names, so that other networks
// leave these pools alone (see [pool.Select]). That costs one write for each network and pool, once. It is
// done only on a sole host. The nodes of a cluster may not write pools, and use assignmentMode Manual
// instead.
func recordNamedPools(ctx context.Context, h *home.Home, c search.Criteria) error {
	network := c.Network
	if !h.Store.IsSoleHost || network == "" {
		return nil
	}
	for i, p := range h.View.Pools {
		asked := c.Of(p.Family()).Pools
		isNamed := len(asked) > 0 && p.Named(asked)
		if !isNamed || slices.Contains(p.NamedBy, network) || p.Deleting || p.CheckFeatures() != nil {
			continue
		}
		e, err := commit.CompareAndSwap(ctx, h.Store.Backoff, h.Store.Pools, p.Name, nil, func(e poolEntry) (pool.Pool, bool, error) {
			next := e.Value
			if slices.Contains(next.NamedBy, network) {
				return next, false, nil
			}
			next.NamedBy = append(slices.Clone(next.NamedBy), network)
			slices.Sort(next.NamedBy)
			return next, true, nil
		})
		switch {
		case errors.Is(err, datastore.ErrNotFound):
			// The pool was deleted meanwhile.
		case err != nil:
			return fmt.Errorf("note that network %s names IP pool %s: %w", network, p.Name, err)
		default:
			h.View.Pools[i].NamedBy = e.Value.NamedBy
		}
	}
	return nil
}
