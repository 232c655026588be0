// SPDX-License-Identifier: Apache-2.0

// Package guest reads from the spec of a KubeVirt VirtualMachineInstance how its guest is connected.
package guest

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strconv"
	"strings"
)

// FirstLink is the launcher's link on the pod network.
const FirstLink = "eth0"

// InstanceLabel is the label of a launcher that has the UID of its instance.
const InstanceLabel = "kubevirt.io/created-by"

// Spec is a part of the spec of an instance, for encoding/json.
type Spec struct {
	Networks []Network
	Domain   struct {
		Devices struct {
			Interfaces             []Interface
			AutoattachPodInterface *bool
		}
	}
}

// Network is a network of the guest. It has neither Pod nor Multus if it is of another kind, such as a resourceClaim.
type Network struct {
	Name   string
	Pod    *struct{}
	Multus *struct {
		Default     bool
		NetworkName string // of the NetworkAttachmentDefinition
	}
}

func (n Network) isOnFirstLink() bool { return n.Pod != nil || (n.Multus != nil && n.Multus.Default) }

// Interface is an interface of the guest.
type Interface struct {
	Name, State        string
	MACAddress         string
	Bridge, Masquerade *struct{}
	Binding            struct{ Name string } // a binding plugin, which the object KubeVirt describes
}

// IsBridged reports whether the binding is "bridge", and the interface is plugged in.
func (i Interface) IsBridged() bool { return i.Bridge != nil && i.MayHaveAddress() }

// MayHaveAddress reports whether the guest may have the address of the launcher's link: it is neither unplugged nor behind NAT.
func (i Interface) MayHaveAddress() bool { return i.State != "absent" && i.Masquerade == nil }

// ListLinks returns the names that the launcher's links of the matching interfaces can have. KubeVirt names the link of a
// secondary network after a hash. A VM that an old version of KubeVirt has started keeps net1, net2 and so on.
func (s Spec) ListLinks(matches func(Interface) bool) (links []string) {
	ordinal := 0
	for _, network := range s.Networks {
		var names []string
		if network.isOnFirstLink() {
			names = []string{FirstLink}
		} else if network.Multus != nil {
			ordinal++
			hash := sha256.Sum256([]byte(network.Name))
			names = []string{"pod" + hex.EncodeToString(hash[:])[:11], ordinalPrefix + strconv.Itoa(ordinal)}
		}
		if slices.ContainsFunc(s.Domain.Devices.Interfaces, func(i Interface) bool { return i.Name == network.Name && matches(i) }) {
			links = append(links, names...)
		}
	}
	return links
}

// ListFirstLinks returns the names that the link of the guest's first network can have. That is the pod network if the guest
// is on it, and otherwise the first one that is plugged in. An instance without any network has none.
func (s Spec) ListFirstLinks() []string {
	if slices.ContainsFunc(s.Networks, Network.isOnFirstLink) {
		return []string{FirstLink}
	}
	for _, network := range s.Networks {
		isPluggedIn := func(i Interface) bool { return i.Name == network.Name && i.State != "absent" }
		if slices.ContainsFunc(s.Domain.Devices.Interfaces, isPluggedIn) {
			return s.ListLinks(isPluggedIn)
		}
	}
	return nil
}

// MapMACs returns the macAddress of each interface that has one, by the names that its link can have.
func (s Spec) MapMACs() map[string]string {
	return s.mapByLink(func(i Interface) string { return i.MACAddress })
}

// MapNames returns the name that the VM's author has given each interface, by the names that its link can have.
func (s Spec) MapNames() map[string]string {
	return s.mapByLink(func(i Interface) string { return i.Name })
}

// mapByLink leaves out the interfaces whose value is "".
func (s Spec) mapByLink(valueOf func(Interface) string) (values map[string]string) {
	for _, i := range s.Domain.Devices.Interfaces {
		for _, link := range s.ListLinks(func(other Interface) bool { return other.Name == i.Name && valueOf(other) != "" }) {
			if values == nil {
				values = map[string]string{}
			}
			values[link] = valueOf(i)
		}
	}
	return values
}

const ordinalPrefix = "net"

// IsOrdinal reports whether a link is named after its position, which another interface may have after a restart.
func IsOrdinal(link string) bool { return strings.HasPrefix(link, ordinalPrefix) }

// MayBeSameLink reports whether a link of a migration's source and one of its target may carry the same interface. KubeVirt
// renames only links that are named after their position.
func MayBeSameLink(ofSource, ofTarget string) bool {
	return ofSource == ofTarget || IsOrdinal(ofSource)
}

// IsOrdinalNameOf reports whether ordinal and hashed are the two names of one link. links is a result of [Spec.ListLinks],
// which has them side by side.
func IsOrdinalNameOf(ordinal, hashed string, links []string) bool {
	i := slices.Index(links, ordinal)
	return IsOrdinal(ordinal) && i > 0 && links[i-1] == hashed
}

// LacksPodIP reports whether the guest does not have the address of the launcher's first link: it is not on that
// network, or behind NAT. An instance without any network gets that one by default.
func (s Spec) LacksPodIP() bool {
	devices := s.Domain.Devices
	for _, network := range s.Networks {
		if network.isOnFirstLink() {
			return slices.ContainsFunc(devices.Interfaces, func(i Interface) bool { return i.Name == network.Name && i.Masquerade != nil })
		}
	}
	return len(s.Networks) > 0 || (devices.AutoattachPodInterface != nil && !*devices.AutoattachPodInterface)
}
