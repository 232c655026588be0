// SPDX-License-Identifier: Apache-2.0

package pool

import (
	"cmp"
	"net/netip"
	"strings"
)

// OfBlock returns the index of the pool that a block belongs to, or -1 if no pool contains
// the block. name is the pool that the block or affinity names, "" for none. The order of pools
// does not matter. The pool is, in this order:
//
//  1. the pool of that name, if it contains the block;
//  2. of the pools that contain the block, the first by [ByActivation] (case D10).
//
// A pool that is being deleted has given its blocks to its successors ([Pool.SuccessorOf]).
//
// No other code decides this, so that deletion, activation, labels and figures agree.
func OfBlock(pools []Pool, name string, block netip.Prefix) int {
	i := beforeSuccession(pools, name, block)
	if i < 0 || !pools[i].Deleting {
		return i
	}
	for j := range pools {
		if pools[j].SuccessorOf(pools[i]) && pools[j].contains(block) {
			return j
		}
	}
	return i
}

// beforeSuccession returns the index of the pool with this name if it contains the block, else of the first
// pool by [ByActivation] that does, else -1. Unlike [OfBlock] it does not pass the block of a deleted pool on
// to a successor.
func beforeSuccession(pools []Pool, name string, block netip.Prefix) int {
	first := -1
	for i := range pools {
		switch p := &pools[i]; {
		case !p.contains(block):
			continue
		case p.Name == name:
			return i
		case first < 0 || ByActivation(*p, pools[first]) < 0:
			first = i
		}
	}
	return first
}

// contains reports whether the whole block is in the pool's range, whatever its size.
func (p *Pool) contains(block netip.Prefix) bool {
	return p.Spec.CIDR.Contains(block.Addr()) && p.Spec.CIDR.Bits() <= block.Bits()
}

// ByActivation orders overlapping pools: first pools that hand out addresses, then pools that were
// granted their range before, then other pools. Of equals the larger pool goes first, so a pool
// comes before its successors, and then the order is by name.
func ByActivation(x, y Pool) int {
	return cmp.Or(
		cmp.Compare(activationRank(&x), activationRank(&y)), cmp.Compare(x.Spec.CIDR.Bits(), y.Spec.CIDR.Bits()), strings.Compare(x.Name, y.Name))
}

// activationRank ranks a pool by its status; lower goes first.
func activationRank(p *Pool) int {
	switch {
	case p.Status.Allocatable && !p.Deleting:
		return 0
	case p.Status.Finalizer:
		return 1
	}
	return 2
}
