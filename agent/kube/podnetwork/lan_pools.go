// SPDX-License-Identifier: Apache-2.0

package podnetwork

import (
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/internal/rules/subnets"
	"github.com/allod/allod/ipam/pool"
)

// This file recognizes LAN pools. The gateway of such a pool is a router, so no node may take it, and a tunnel for the pool
// would cut the nodes off from the LAN.

// IsLANPool reports whether p may be a LAN pool, and one of the definitions names it for a shared segment. A typo
// elsewhere in that definition does not matter. definitions is the result of [ListDefinitions].
func IsLANPool(p pool.Pool, definitions map[string]Network) bool {
	if !subnets.MayBeLANPool(p) {
		return false
	}
	for _, n := range definitions {
		if IsOnSharedSegment(n.meant) && NamesPool(n.meant, p) {
			return true
		}
	}
	return false
}

// IsOnSharedSegment reports whether the interface of r is on a segment whose gateway is not the node, such as macvlan or a
// plain bridge.
func IsOnSharedSegment(r agentapi.AddRequest) bool { return r.Segment && !r.NeedGateway }

// NamesPool reports whether r names p, or one of its ranges. A network in an address space needs not name the pools there.
func NamesPool(r agentapi.AddRequest, p pool.Pool) bool {
	named := r.Pools6
	if p.Family() == pool.V4 {
		named = r.Pools4
	}
	return r.AddressSpace == p.Spec.AddressSpace && (len(named) > 0 || r.AddressSpace != "") && p.Named(named)
}
