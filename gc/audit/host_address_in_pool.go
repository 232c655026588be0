// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"fmt"
	"strings"

	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/pool"
)

// checkHostAddresses reports a pool that hands out addresses of machines or Services. Its own
// gateway is no such address, even if a host has it on a bridge or on the host end of ptp.
func (a *audit) checkHostAddresses(p pool.Pool, occupied []pool.Occupied) {
	const most = 5
	var in []string
	for _, o := range p.Collisions(a.unassignable[p.Name], occupied) {
		in = append(in, o.String())
	}
	if len(in) == 0 {
		return
	}
	if len(in) > most {
		in = append(in[:most], fmt.Sprintf("and %d more", len(in)-most))
	}
	a.add(HostAddressInPool, problem.AboutPool(p.Name), "it contains %s", strings.Join(in, ", "))
}
