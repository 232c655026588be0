// SPDX-License-Identifier: Apache-2.0

package pooladmin

import (
	"context"
	"net/netip"
	"slices"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/internal/home"
	"github.com/allod/allod/ipam/internal/records"
)

// releaseCutOffBlocks releases the blocks that a narrower CIDR would leave outside their pool, if none of
// them has an address in use. Nodes keep empty blocks, so the edit would otherwise wait for ever. It reports
// whether it has tried to release any. A block that stays is an obstacle, which the pool's condition names.
func (c Admin) releaseCutOffBlocks(ctx context.Context, r *activationState) bool {
	var cutOff []netip.Prefix
	for _, p := range r.pools() {
		cutOff = append(cutOff, r.blocks.FindUnusedCutOff(p)...)
	}
	if len(cutOff) == 0 {
		return false
	}
	var keys []datastore.AffinityKey
	for _, k := range r.affinities {
		if slices.Contains(cutOff, k.CIDR) {
			keys = append(keys, k)
		}
	}
	var unused []records.BlockEntry
	for _, cidr := range cutOff {
		e, err := c.Store.Blocks.Get(ctx, cidr)
		switch {
		case err != nil: // it is gone, or the next decision finds it
		case !e.Value.Affinity.IsZero():
			keys = append(keys, datastore.AffinityKey{Owner: e.Value.Affinity, CIDR: cidr})
		case e.Value.Empty():
			unused = append(unused, e)
		}
	}
	if err := c.ReleaseAffinities(ctx, home.SortedKeys(keys), unused, home.OnlyIfEmpty); err != nil {
		c.Store.Log.InfoContext(ctx, "a block outside the new CIDR of its pool is not released yet", "err", err)
	}
	return true
}
