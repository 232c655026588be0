// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"maps"
	"slices"
	"strings"

	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/block"
)

// reportRetainedAddresses reports each keeper whose addresses wait for a pod, so that nobody takes them for leaks.
func (a *audit) reportRetainedAddresses(f ObjectLookup) {
	byKeeper := map[string][]string{}
	for _, at := range a.Where(block.Slot.Retained) {
		if _, ownerIs := gc.PresenceOf(f, at.Addr, at.Slot); ownerIs == owner.Waiting {
			keeper := at.Slot.Active.KeeperName()
			byKeeper[keeper] = append(byKeeper[keeper], at.Addr.String()+" ("+at.Slot.Active.Pod+")")
		}
	}
	const named = 5
	for _, keeper := range slices.Sorted(maps.Keys(byKeeper)) {
		addrs := byKeeper[keeper]
		more := ""
		if len(addrs) > named {
			more = ", …"
		}
		a.add(RetainedAddresses, problem.Subject{Name: keeper}, "keeps addresses that no pod has (%d): %s%s", len(addrs), strings.Join(addrs[:min(len(addrs), named)], ", "), more)
	}
}
