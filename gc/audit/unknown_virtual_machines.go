// SPDX-License-Identifier: Apache-2.0

package audit

import "github.com/allod/allod/internal/problem"

// reportUnknownVMs reports that VMs have addresses and cannot be read. Such VMs never count as deleted
// (INV-2).
func (a *audit) reportUnknownVMs(f ObjectLookup) {
	if err := f.VMFault(); err != nil && len(a.vms) > 0 {
		a.add(UnknownVirtualMachines, problem.About("group", "kubevirt.io"), "VMs have addresses (%d), and cannot be read: %s", len(a.vms), oneLine(err))
	}
}
