// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/pool"
)

// checkPoolDeletion reports a pool that is being deleted. That is a problem if the stored status differs from
// want, because then nobody carries the deletion out. Otherwise it is a notice, which reveals a pool that was
// deleted by mistake.
func (a *audit) checkPoolDeletion(p pool.Pool, want pool.Status) {
	if !p.Deleting {
		return
	}
	if what := describeOutdatedStatus(p, want); what != "" {
		a.add(PoolTerminating, problem.AboutPool(p.Name), "%s", what)
		return
	}
	a.add(PoolTerminating, problem.AboutPool(p.Name), "it is being deleted, and allocates no new IP addresses").Severity = SeverityNotice
}
