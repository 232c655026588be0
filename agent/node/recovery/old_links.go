// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"slices"

	"github.com/allod/allod/cni/agentapi"
)

// This file is about sandboxes that the runtime has given up without a DEL, and whose interfaces may still have their addresses.

// ListOldLinks returns the interfaces that the plugin must delete before the applicant gets addresses: those of its
// pod's earlier sandboxes, on all networks, except for those that it has removed.
func (rec *Recorder) ListOldLinks(who Applicant, removed []agentapi.OldLink) (links []agentapi.OldLink) {
	for _, old := range rec.Ledger.Select(who.entry.IsInOtherNetnsOfPod) {
		if link := old.AsOldLink(); !slices.Contains(removed, link) {
			links = append(links, link)
		}
	}
	return links
}
