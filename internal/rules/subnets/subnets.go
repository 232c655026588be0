// SPDX-License-Identifier: Apache-2.0

// Package subnets decides which empty block a node keeps as its subnet (INV-13). A node's bridge, or the port of its
// switch, has the gateway of one block, so the node's next pod works only with an address of that block.
package subnets

import (
	"cmp"
	"math"
	"net/netip"
	"slices"
	"time"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// HasGatewayPerBlock reports whether each block of p has a gateway of its own.
func HasGatewayPerBlock(p pool.Pool) bool { return p.Spec.Gateway.First || p.Spec.Gateway.Second }

// AreKeptIn reports whether each node that p selects keeps a block of p while the block is empty.
func AreKeptIn(p pool.Pool) bool {
	return (p.Spec.NodeSubnets || HasGatewayPerBlock(p)) && !p.Spec.Disabled && !p.Deleting
}

// Block is a block of a node.
type Block struct {
	CIDR      netip.Prefix
	ClaimedAt time.Time
	IsInUse   bool // an address is allocated
}

// Of returns the Block of a whole one.
func Of(b block.Block) Block {
	settled, _ := b.Collect(time.Unix(0, math.MaxInt64), 0) // all cooldowns have ended by then
	return Block{CIDR: b.CIDR, ClaimedAt: b.ClaimedAt, IsInUse: !settled.Empty()}
}

// CompareAge orders the blocks of a node, the oldest first. The node's bridge has got the gateway of that one.
func CompareAge(a, b Block) int {
	return cmp.Or(a.ClaimedAt.Compare(b.ClaimedAt), a.CIDR.Compare(b.CIDR))
}

// IsKept reports whether a node keeps its empty block b. all are the node's blocks in the pool, and may include b.
//
// If none is in use, the node keeps the oldest, whose gateway its bridge has got. The choice does not depend on who
// asks, so the collector and another node cannot each take one of the last two.
func IsKept(b Block, all []Block) bool {
	return !slices.ContainsFunc(all, func(other Block) bool {
		return other.CIDR != b.CIDR && (other.IsInUse || CompareAge(other, b) < 0)
	})
}
