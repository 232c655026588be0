// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"fmt"
	"math/big"
	"net/netip"
	"slices"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// Utilization counts the addresses in use, by pool.
type Utilization struct {
	Pools []PoolUtilization // in the order asked for, else by name
	// Orphans are the blocks outside every pool. Nobody gets a new address of them, so their other
	// addresses count as Reserved. Empty when pools were named.
	Orphans []BlockUtilization
}

// PoolUtilization counts the addresses of one pool.
type PoolUtilization struct {
	Name string
	CIDR netip.Prefix
	pool.Usage
	Blocks []BlockUtilization // by address
	Ranges []RangeUtilization // in the order of the spec
}

// RangeUtilization counts the addresses of one range of a pool.
type RangeUtilization struct {
	Range pool.AddressRange
	pool.Usage
}

// BlockUtilization counts the addresses of one block.
type BlockUtilization struct {
	CIDR     netip.Prefix
	Affinity block.Affinity
	pool.Usage
}

// Utilization counts the addresses of the given pools, by name or CIDR. Without
// pools it counts all, and also reports the blocks that no pool contains.
// pool.Tally alone decides what an address counts as (INV-13). An address whose
// cooldown has passed is available. Utilization reads every block, and never
// writes. It returns ErrNoPool if a pool does not exist.
func (c *Client) Utilization(ctx context.Context, pools ...string) (Utilization, error) {
	v, err := c.store.ReadView(ctx, datastore.Query{}) // a pool missing in this list is reported as absent (INV-10)
	if err != nil {
		return Utilization{}, err
	}
	asked, err := v.FindPools(pools)
	if err != nil {
		return Utilization{}, fmt.Errorf("utilization: %w", err)
	}
	list, err := c.store.Blocks.List(ctx, datastore.Query{})
	if err != nil {
		return Utilization{}, fmt.Errorf("list blocks: %w", err)
	}
	blocks := make([]block.Block, len(list))
	for i, e := range list {
		blocks[i], _ = e.Value.Collect(c.store.Clock.Now(), v.Config.IPCooldown)
	}
	all := UtilizationOf(v.Pools, v.Reservations, blocks)
	var out Utilization
	for _, p := range asked {
		i := slices.IndexFunc(all.Pools, func(u PoolUtilization) bool { return u.Name == p.Name })
		out.Pools = append(out.Pools, all.Pools[i])
	}
	if len(pools) == 0 {
		out.Orphans = all.Orphans
	}
	return out, nil
}

// UtilizationOf counts the addresses of pools that are in use in blocks, and returns the pools
// in the given order. reserved has all reservations and [pool.SuccessorGateways]. An address whose
// cooldown has passed still counts as cooling, unless [block.Block.Collect] was called before.
// A pool that is not active has no available addresses. Those that are not in use count as reserved.
func UtilizationOf(pools []pool.Pool, reserved []pool.Reservation, blocks []block.Block) Utilization {
	var out Utilization
	unassignable := pool.IndexReservations(reserved).ListUnassignable(pools)
	tallies := make([]pool.Tally, len(pools))
	isActive := pool.AreActive(pools)
	for i, p := range pools {
		if !isActive[i] {
			unassignable[i] = allUnassignable(p.Spec.CIDR)
		}
		tallies[i] = pool.NewTally(p.Spec.CIDR, unassignable[i])
		out.Pools = append(out.Pools, PoolUtilization{Name: p.Name, CIDR: p.Spec.CIDR})
	}
	for _, b := range blocks {
		u := BlockUtilization{CIDR: b.CIDR, Affinity: b.Affinity}
		if i := pool.OfBlock(pools, b.Pool, b.CIDR); i >= 0 {
			u.Usage = tallyBlock(b, unassignable[i], &tallies[i])
			out.Pools[i].Blocks = append(out.Pools[i].Blocks, u)
			continue
		}
		u.Usage = tallyBlock(b, allUnassignable(b.CIDR), new(pool.Tally))
		out.Orphans = append(out.Orphans, u)
	}
	for i := range tallies {
		out.Pools[i].Usage = tallies[i].Usage()
		for _, r := range pools[i].Spec.Ranges {
			out.Pools[i].Ranges = append(out.Pools[i].Ranges, RangeUtilization{r, tallies[i].UsageIn(r)})
		}
	}
	return out
}

// tallyBlock counts the addresses of b, and adds them to the tally of its pool.
func tallyBlock(b block.Block, u pool.Unassignable, ofPool *pool.Tally) pool.Usage {
	own := pool.NewTally(b.CIDR, u)
	for a, s := range b.All() {
		if s.State == block.Cooling {
			own.Cooling(a)
			ofPool.Cooling(a)
		} else {
			own.Allocated(a)
			ofPool.Allocated(a)
		}
	}
	return own.Usage()
}

// allUnassignable returns the unassignable addresses of a block or a pool from which nothing is handed out:
// all of them.
func allUnassignable(cidr netip.Prefix) pool.Unassignable {
	return pool.NewUnassignable(pool.Pool{Spec: pool.Spec{CIDR: cidr, BlockSize: cidr.Bits()}},
		[]pool.Reservation{{CIDRs: []netip.Prefix{cidr}}})
}

// NumReservedIPsInCIDR is [pool.CountReserved] for the pools and reservations in the store. It returns
// ErrInvalid if cidr is not valid.
func (c *Client) NumReservedIPsInCIDR(ctx context.Context, cidr netip.Prefix) (*big.Int, error) {
	if !cidr.IsValid() || cidr.Addr().Is4In6() {
		return nil, fmt.Errorf("reserved addresses of %v: %w: not a CIDR", cidr, ErrInvalid)
	}
	v, err := c.store.ReadView(ctx, datastore.Query{})
	if err != nil {
		return nil, err
	}
	return pool.CountReserved(cidr, v.Pools, v.Reservations), nil
}
