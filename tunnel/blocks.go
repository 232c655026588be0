// SPDX-License-Identifier: Apache-2.0

package tunnel

import (
	"net/netip"
	"slices"
)

// BlocksByNode returns the blocks that a [Plan] routes to each node, sorted.
func (ps Pools) BlocksByNode(affinities []Affinity) map[string][]netip.Prefix {
	byNode := map[string][]netip.Prefix{}
	for cidr, o := range blockOwners(affinities, ps) {
		byNode[o.node] = append(byNode[o.node], cidr)
	}
	for _, blocks := range byNode {
		slices.SortFunc(blocks, netip.Prefix.Compare)
	}
	return byNode
}
