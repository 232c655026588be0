// SPDX-License-Identifier: Apache-2.0

package vmipam

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strconv"

	"github.com/allod/allod/ipam"
)

// instanceSpec is the part of a VMI's spec that says how the guest is connected.
type instanceSpec struct {
	Networks []struct {
		Name   string
		Multus *struct{ Default bool }
	}
	Domain struct {
		Devices struct {
			Interfaces             []guestInterface
			AutoattachPodInterface *bool
		}
	}
}

type guestInterface struct {
	Name               string
	Bridge, Masquerade *struct{}
}

// listBridgedLinks returns the names that the launcher's links with the binding "bridge" can have. KubeVirt names the
// link of a secondary network after a hash. A VM that an old version of KubeVirt has started keeps net1, net2 and so on.
func (s instanceSpec) listBridgedLinks() (links []string) {
	ordinal := 0
	for _, network := range s.Networks {
		names := []string{FirstInterface}
		if network.Multus != nil && !network.Multus.Default {
			ordinal++
			hash := sha256.Sum256([]byte(network.Name))
			names = []string{"pod" + hex.EncodeToString(hash[:])[:11], "net" + strconv.Itoa(ordinal)}
		}
		isBridged := func(i guestInterface) bool { return i.Name == network.Name && i.Bridge != nil }
		if slices.ContainsFunc(s.Domain.Devices.Interfaces, isBridged) {
			links = append(links, names...)
		}
	}
	return links
}

// lacksPodIP reports whether the guest does not have the address of the launcher's first link: it is not on that
// network, or behind NAT. A VMI without any network gets that one by default.
func (s instanceSpec) lacksPodIP() bool {
	devices := s.Domain.Devices
	for _, network := range s.Networks {
		if network.Multus == nil || network.Multus.Default {
			return slices.ContainsFunc(devices.Interfaces, func(i guestInterface) bool { return i.Name == network.Name && i.Masquerade != nil })
		}
	}
	return len(s.Networks) > 0 || (devices.AutoattachPodInterface != nil && !*devices.AutoattachPodInterface)
}

// MayLeaveBehind reports whether the target of a migration gets a new address in place of s. Every launcher has a link
// on the pod network. If that network has a subnet for each node, no VM could migrate otherwise.
func (i Instance) MayLeaveBehind(s ipam.Located) bool {
	return s.Pool.Spec.NodeSubnets && i.LacksPodIP && interfaceOf(s.Active) == FirstInterface && s.StickyHandle() == ""
}

// isTarget reports whether the launcher, which is on this node, waits for the guest of a migration.
func (l Launcher) isTarget(vmi Instance, node string) bool {
	return l.MigrationUID != "" && !l.Arrived && vmi.Node != node
}

// AwaitsGuestOn reports whether the launcher, which is on this node, waits for a guest that will take its link over.
// With any other binding the pod's kernel keeps the link and its addresses.
func (l Launcher) AwaitsGuestOn(link string, vmi Instance, node string) bool {
	return vmi.UID == l.VMIUID && l.isTarget(vmi, node) && slices.Contains(vmi.BridgedLinks, link)
}
