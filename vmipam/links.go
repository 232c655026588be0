// SPDX-License-Identifier: Apache-2.0

package vmipam

import (
	"slices"

	"github.com/allod/allod/ipam"
)

// MayLeaveBehind reports whether the target of a migration gets a new address in place of s. Every launcher has a link
// on the pod network. If that network has a subnet for each node, no VM could migrate otherwise.
func (i Instance) MayLeaveBehind(s ipam.Located) bool {
	return s.Pool.Spec.NodeSubnets && i.LacksPodIP && interfaceOf(s.Active) == FirstInterface && s.StickyHandle() == ""
}

// isTarget reports whether the launcher, which is on this node, waits for the guest of a migration.
func (l Launcher) isTarget(vmi Instance, node string) bool {
	return l.MigrationUID != "" && !l.Arrived && vmi.Node != node
}

// GuestHasLink reports whether the launcher, which is on this node, waits for a guest that has the interface of this
// link already. It is false for an interface that the migration adds.
func (l Launcher) GuestHasLink(link string, vmi Instance, node string) bool {
	return l.isTarget(vmi, node) && (vmi.GuestLinks == nil || slices.Contains(vmi.GuestLinks, link))
}

// AwaitsGuestOn reports whether the launcher, which is on this node, waits for a guest that will take its link over.
// With any other binding the pod's kernel keeps the link and its addresses.
func (l Launcher) AwaitsGuestOn(link string, vmi Instance, node string) bool {
	return vmi.UID == l.VMIUID && l.isTarget(vmi, node) && slices.Contains(vmi.BridgedLinks, link)
}
