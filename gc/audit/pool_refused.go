// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

// poolRefused reports a pool for which the node agents build neither tunnel nor NAT (INV-13).
func (a *audit) poolRefused(p pool.Pool, occupied []pool.Occupied) {
	if a.Embedded || a.Settings().NodeNetwork != datastore.NetworkEnabled {
		return
	}
	if why := tunnel.Refusal(p, occupied); why != "" {
		a.add(PoolRefused, "pool "+p.Name, "%s", why)
	}
}
