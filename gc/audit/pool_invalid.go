// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/pool"
)

// checkPoolValid reports a pool that breaks the rules of pool.Validate.
func (a *audit) checkPoolValid(p pool.Pool) {
	if err := p.Validate(); err != nil {
		a.add(PoolInvalid, problem.AboutPool(p.Name), "%s", oneLine(err))
	}
}
