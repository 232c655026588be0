// SPDX-License-Identifier: Apache-2.0

package hostlocal

import (
	"cmp"
	"slices"

	"github.com/allod/allod/ipam"
)

// This file finds the records that have outlived their sandbox. CRI-O sends the DEL of a sandbox from before the
// migration to host-local. That removes the lease and leaves Allod's record, and the runtime lists the stopped sandbox
// for some time. A rollback must not write the lease again, because no second DEL would remove it (INV-3).

// withoutEndedSandboxes returns f without those records. So none of them hides a running sandbox with the same address.
func (f NetworkFacts) withoutEndedSandboxes() NetworkFacts {
	uses := f.Compare().Uses
	f.Held = slices.DeleteFunc(slices.Clone(f.Held), func(h ipam.Allocation) bool { return f.hasEnded(Use{h.Addr, h.Active}, uses) })
	return f
}

// hasEnded reports whether the sandbox of u no longer runs and expects no DEL. uses has all addresses in use.
func (f NetworkFacts) hasEnded(u Use, uses []Use) bool {
	s, listed := f.Sandboxes[u.Owner.ContainerID]
	podUID := cmp.Or(u.Owner.PodUID, s.PodUID) // the record names no pod if the sandbox was starting during the migration
	isOfKnownPod := podUID != "" && !f.Complete
	if s.Ready || !isOfKnownPod || f.hasLease(u) { // a DEL would have removed the lease
		return false
	}
	isOfRunningSandbox := func(l Lease) bool {
		return l.Addr == u.Addr && l.Network == f.Network.Name && f.Sandboxes[l.ContainerID].Ready
	}
	if listed && slices.ContainsFunc(f.Leases, isOfRunningSandbox) { // the record is outdated, as after a restored backup
		return true
	}
	if ready := f.readySandboxOf(podUID); ready != "" {
		// The pod's running sandbox may have this address, unless it is known to have another.
		return slices.ContainsFunc(uses, func(o Use) bool { return o.Owner.ContainerID == ready && o.Addr.Is4() == u.Addr.Is4() })
	}
	i := slices.IndexFunc(f.Pods, func(p Pod) bool { return p.UID == podUID })
	if i < 0 || f.Pods[i].HasEnded {
		return true
	}
	// CRI-O sends the DEL before it stops a sandbox, and containerd afterwards.
	return f.Pods[i].IsTerminating && listed && f.HasCRIO
}

// readySandboxOf returns the container ID of a pod's running sandbox, or "".
func (f NetworkFacts) readySandboxOf(podUID string) (containerID string) {
	for id, s := range f.Sandboxes {
		if s.Ready && podUID != "" && s.PodUID == podUID {
			containerID = max(containerID, id) // the same choice in every run, if a pod has two
		}
	}
	return containerID
}
