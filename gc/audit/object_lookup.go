// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"iter"
	"time"

	"github.com/allod/allod/gc"
	"github.com/allod/allod/internal/ownerlookup"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/vmipam"
)

// ObjectLookup answer questions about pods, nodes and VMs.
type ObjectLookup interface {
	gc.OwnerLookup
	gc.VMLookup
	// Instance returns the instance with the name of the VM that o names. It returns the zero value if
	// there is none, or if it was not read. Instances must be read after the store.
	Instance(o block.Owner) vmipam.Instance
	// VMFault returns why VMs could not be read, or nil.
	VMFault() error
	// Used yields the pods that report addresses.
	Used() iter.Seq[ownerlookup.Pod]
}

// softenIfRecent makes a finding a notice if it may be younger than the grace period: the collector or
// the node agent may be about to correct it. seen is the last time at which nothing was wrong.
func (a *audit) softenIfRecent(f *Finding, seen time.Time) {
	if a.At.Sub(seen) < graceOf(a.Snapshot) {
		f.Severity = SeverityNotice
	}
}
