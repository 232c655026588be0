// SPDX-License-Identifier: Apache-2.0

package activation

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// CheckGatewayFree returns an error if a gateway of p is allocated in one of the blocks. Whoever has whole blocks calls it
// first, because the refusal of activation cannot name the owner.
func CheckGatewayFree(p pool.Pool, blocks []block.Block) error {
	summary := SummarizeAll(blocks)
	gateway, isUsed := p.FindUsedGateway(slices.Collect(maps.Keys(summary)), Lookup(summary.Find).isInUse)
	for _, b := range blocks {
		if s, _ := b.Slot(gateway); isUsed && HoldsUp(s) {
			return gatewayInUseError(gateway, s)
		}
	}
	return nil
}

// gatewayInUseError says who has the address of a gateway, and how to free it.
func gatewayInUseError(gateway netip.Addr, s block.Slot) error {
	switch {
	case s.IsSticky():
		return fmt.Errorf("spec.gateway: %s is kept for %s by %s; stop the pod and release the address, or choose another gateway", gateway, s.Owner(), s.KeeperName())
	case s.Outlives():
		return fmt.Errorf("spec.gateway: %s belongs to %s; stop the %s and release the address, or choose another gateway", gateway, s.Owner(), s.Owner().Kind)
	}
	return fmt.Errorf("spec.gateway: %s is in use by %s; stop it, or choose another gateway", gateway, s.DescribeOwner())
}
