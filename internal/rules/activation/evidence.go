// SPDX-License-Identifier: Apache-2.0

package activation

import (
	"net/netip"
	"slices"

	"github.com/allod/allod/ipam/pool"
)

// Lookup returns the block with a CIDR, or the zero Block. Activation asks only about the blocks of pools that change, so
// the others need not be summarized.
type Lookup func(netip.Prefix) Block

// NewEvidence returns the evidence of one address space. ranges has all its blocks and affinities.
func NewEvidence(ranges []pool.Range, find Lookup) pool.Evidence {
	explainSpread := func(of netip.Prefix) string {
		blocks := Blocks{}
		for _, r := range ranges {
			if r.CIDR.Overlaps(of) {
				blocks[r.CIDR] = find(r.CIDR)
			}
		}
		return blocks.explainSpread()
	}
	return pool.Evidence{Ranges: ranges, IsAllocated: find.isInUse, ExplainSpread: explainSpread}
}

// Foresee returns the evidence that activation will have once it has released the unused blocks that the edits of pools cut off.
// cidrs has all blocks and affinities.
func Foresee(pools []pool.Pool, cidrs []netip.Prefix, find Lookup) pool.Evidence {
	var staying []pool.Range
	for _, cidr := range cidrs {
		isCutOff := slices.ContainsFunc(pools, func(p pool.Pool) bool { return IsCutOff(p, cidr) })
		if !isCutOff || !find(cidr).canBeReleased() {
			staying = append(staying, pool.Range{CIDR: cidr})
		}
	}
	return NewEvidence(staying, find)
}

// MaxRounds limits the decisions of one activation.
const MaxRounds = 16

// Predict returns the pools as activation will leave them. Like activation it decides until nothing changes, because a
// refusal is withdrawn before its edit is accepted.
func Predict(pools []pool.Pool, ev pool.Evidence) []pool.Pool {
	for range MaxRounds {
		decided := pool.Decide(pools, ev)
		if slices.EqualFunc(pools, decided, pool.Pool.HasSameDecision) {
			return decided
		}
		pools = decided
	}
	return pools
}

// isInUse tries every block size, because a block may be left from a pool with another one.
func (find Lookup) isInUse(addr netip.Addr) bool {
	for bits := addr.BitLen(); bits > 0; bits-- {
		if slices.Contains(find(netip.PrefixFrom(addr, bits).Masked()).InUse, addr) {
			return true
		}
	}
	return false
}
