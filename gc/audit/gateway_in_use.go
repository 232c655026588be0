// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"net/netip"
	"slices"

	"github.com/allod/allod/internal/ownerlookup"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// checkGateway reports a gateway of p that is allocated in b.
func (a *audit) checkGateway(b snapshot.Block, p pool.Pool) {
	gateway := p.GatewayOf(b.CIDR)
	if s, ok := b.Slot(gateway); gateway.IsValid() && ok && s.State == block.Allocated && !s.IsForeign() {
		owner := s.Owner().String()
		if s.Active.Pod != "" {
			owner += ", handle " + string(s.Handle)
		}
		a.add(GatewayInUse, problem.AboutAddress(gateway), "it is the gateway of pool %s and allocated to %s", p.Name, owner)
	}
}

// addReportedGateway reports that a pod has the gateway of a pool, without a record. A router may run in a pod, and
// has the gateway on a further interface then.
func (a *audit) addReportedGateway(p ownerlookup.Pod, gateway netip.Addr, of pool.Pool) *Finding {
	found := a.add(GatewayInUse, problem.AboutAddress(gateway), "it is the gateway of pool %s and used by pod %s/%s", of.Name, p.Namespace, p.Name)
	if slices.Contains(p.Addrs[len(p.Addrs)-p.Annotated:], gateway) {
		found.Severity, found.Action = SeverityNotice, problem.Textf("nothing if the pod is the router of that network; otherwise %s", found.Action)
	}
	return found
}
