// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"net/netip"

	"github.com/allod/allod/ipam/internal/pooladmin"
	"github.com/allod/allod/ipam/pool"
)

// The requests and results of SplitPool.
type (
	// SplitRequest asks for a pool to be replaced by smaller ones that together have its range. [pooladmin.SplitRequest] has the fields.
	SplitRequest = pooladmin.SplitRequest
	// Split is a pool that is split, or would be. [pooladmin.Split] has the fields.
	Split = pooladmin.Split
	// GatewayInUse is the error for an allocated address that is to become the gateway of a part. [pooladmin.GatewayInUse] has the fields.
	GatewayInUse = pooladmin.GatewayInUse
)

// ReconcilePools decides the activation of every pool ([pool.Decide]) and stores each changed status. It
// is for stores that do not decide activation with each write. A pool being deleted loses its finalizer, and
// disappears, when it has no block and no affinity left, not even a pending one. With [Options].InUse a
// pool becomes active only after the addresses in use are recorded in it. The same holds for the new part of
// a widened pool. Before a pool is narrowed, the empty blocks outside are released.
//
// Everything is read consistently, pools first. A host writes its affinity before it reads the pool from
// the store. So if these lists miss an affinity, its host finds the pool deleted or not active, and gives
// up. A pool's status is only written at the revision that was read. After the writes the pools are read
// again, because new ones may exist.
//
// All pools are tried; the error joins the failures (case R14). ReconcilePools returns the pools as it has
// left them. Several callers may run it at the same time.
func (c *Client) ReconcilePools(ctx context.Context) ([]pool.Pool, error) {
	return c.pools.ReconcilePools(ctx)
}

// SplitPool replaces a pool by parts of equal size with the same settings. No address changes, none is
// given twice (INV-1), and at every moment the pool or its parts hand out addresses.
//
// The parts have the same blocks as the pool, and each address is recorded in its block. So it does no harm
// if some nodes still use the pool while others use the parts. The split has three steps. First the parts
// are created and activated as successors of the pool ([pool.Pool.SuccessorOf]), and wait. Then one write
// marks the pool as deleted, and from then on the parts hand out addresses. Last, every block and affinity
// that names the pool gets the name of its part, and the pool disappears when nothing names it. A store
// without PoolStatus has no such mark, so there the whole call must be one transaction.
//
// The same call completes a split that was interrupted at any write, and changes nothing after a complete
// one. Before it writes anything, it returns datastore.ErrNotFound if the pool is missing, and ErrInvalid
// if the pool cannot be split. It returns ErrContention if nodes keep giving blocks the name of the old
// pool.
func (c *Client) SplitPool(ctx context.Context, r SplitRequest) (Split, error) {
	return c.pools.SplitPool(ctx, r)
}

// RelabelBlocks recomputes the labels of the blocks that overlap one of the CIDRs, and returns the blocks
// that it wrote. Call it after a change of a reservation, a gateway or a pool, which changes the assignable
// addresses of the blocks (INV-13). Embedded stores do that themselves. Blocks and affinities also get the
// name of the pool that they belong to ([pool.OfBlock]).
//
// Only changed labels are written. A block of a newer format is left to the version that wrote it. All
// blocks are tried; the error joins the failures (case R14).
func (c *Client) RelabelBlocks(ctx context.Context, within []netip.Prefix) ([]netip.Prefix, error) {
	return c.pools.RelabelBlocks(ctx, within)
}
