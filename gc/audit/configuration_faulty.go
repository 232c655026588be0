// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/datastore"
)

// checkConfiguration reports a stored configuration that breaks its own rules.
func (a *audit) checkConfiguration() {
	if a.Config == nil {
		return
	}
	if err := a.Config.Validate(); err != nil {
		a.add(ConfigurationFaulty, problem.About("configuration", datastore.DefaultConfig), "%s", oneLine(err))
	}
}
