// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"github.com/allod/allod/gc/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// checkGateway reports a gateway of p that is allocated in b.
func (a *audit) checkGateway(b snapshot.Block, p pool.Pool) {
	gateway := p.GatewayOf(b.CIDR)
	if s, ok := b.Slot(gateway); gateway.IsValid() && ok && s.State == block.Allocated && !s.IsForeign() {
		owner := snapshot.OwnerOf(s)
		if s.Active.Pod != "" {
			owner += ", handle " + string(s.Handle)
		}
		a.add(GatewayInUse, "address "+gateway.String(), "it is the gateway of pool %s and allocated to %s", p.Name, owner)
	}
}
