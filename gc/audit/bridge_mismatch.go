// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"cmp"

	"github.com/allod/allod/internal/problem"
)

// Bridge returns the finding for a bridge whose gateway does not fit the blocks of its node. Only that node can see it.
// The first sentence of description has the cause, and the rest says what to do.
func Bridge(host problem.Subject, description string) Finding {
	cause, action := problem.CutAdvice(description)
	found := *new(audit).add(BridgeMismatch, host, "%s", cause)
	found.Action = cmp.Or(problem.Plain(action), found.Action)
	return found
}
