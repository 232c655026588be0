// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"slices"

	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
)

// checkHandles reports each address of a VM that is missing in the VM's IPAMHandle, unless that object is
// unreadable. An address too many in an IPAMHandle is no finding, because every reader ignores it.
func (a *audit) checkHandles() {
	for _, at := range a.vms {
		id := at.Slot.Handle
		intent, exists := a.Handles[id]
		unreadable := func(u snapshot.Unreadable) bool { return u.Object == a.HandleObject(id) }
		if slices.Contains(intent.Addrs, at.Addr) || slices.ContainsFunc(a.Unreadable, unreadable) {
			continue
		}
		fault := "does not list it"
		if !exists {
			fault = "does not exist"
		}
		found := a.add(HandleIncomplete, problem.AboutAddress(at.Addr), "allocated to %s, and the IPAMHandle of %s %s", at.Slot.Owner().String(), id, fault)
		found.Addr, found.Allocation = at.Addr, &at
	}
}
