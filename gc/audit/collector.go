// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"time"

	"github.com/allod/allod/gc/owner"
)

// WithCollector adjusts, in place, the findings that the collector corrects by itself. While a collector is
// Present they become notices, because some pod or node has always just gone on a busy cluster.
//
// grace is the configured grace period. 0 turns the collection off, and the action for a leaked address then
// says so. The collector still releases the addresses of VMs, Services, sticky pods and DRA devices, and those on
// nodes that are gone or out of service.
func WithCollector(found []Finding, collector owner.Presence, grace time.Duration) []Finding {
	for i, f := range found {
		action := kinds[f.Code].collected
		isReleasedWhileOff := f.Reason == owner.NodeGone || f.Reason == owner.NodeOutOfService || f.ownerKind().GraceIfOff > 0
		switch {
		case action.IsZero(): // the collector does not correct this fault
		case f.Code == LeakedAddress && f.ownerKind().NoGrace: // the address of a Service
			if collector == owner.Present {
				found[i].Severity, found[i].Action = SeverityNotice, withObjectName(serviceCollected, f.Subject)
			}
		case f.Code == LeakedAddress && grace == 0 && !isReleasedWhileOff:
			found[i].Action = withObjectName(collectionOff, f.Subject)
		case collector == owner.Present:
			found[i].Severity, found[i].Action = SeverityNotice, withObjectName(action, f.Subject)
		}
	}
	return found
}
