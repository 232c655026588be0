// SPDX-License-Identifier: Apache-2.0

package view

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/rules/choice"
)

// InterfaceRow is an interface of a pod or a VM.
type InterfaceRow struct {
	Namespace string `json:"namespace"`
	Pod       string `json:"pod,omitempty"`
	VM        string `json:"vm,omitempty"`
	// State is that of the pod or the VM, in the words of [owners.VMRunning] and its siblings.
	State     string             `json:"state"`
	Interface string             `json:"interfaceName"`
	MAC       string             `json:"mac"`
	Addresses []InterfaceAddress `json:"addresses,omitempty"`
}

// InterfaceAddress is an IP that is recorded for an interface.
type InterfaceAddress struct {
	Address      netip.Addr    `json:"address"`
	AddressSpace string        `json:"addressSpace,omitempty"`
	Source       choice.Source `json:"source,omitempty"`
}

// OwnerName names the pod or the VM for a table.
func (r InterfaceRow) OwnerName() string {
	return AddressRow{Namespace: r.Namespace, Pod: r.Pod, VM: r.VM}.OwnerName()
}

func (r InterfaceRow) describeOwner() string {
	return HolderRow{AddressRow: AddressRow{Namespace: r.Namespace, Pod: r.Pod, VM: r.VM}}.describeOwner()
}

// ListIPs names the IPs of the interface, each with its source.
func (r InterfaceRow) ListIPs() (texts []string) {
	for _, a := range r.Addresses {
		text := a.Address.String() + output.InSpace(a.AddressSpace)
		if source := (AddressRow{VM: r.VM, Source: a.Source}).SourceName(); source != "" {
			text += " (" + source + ")"
		}
		texts = append(texts, text)
	}
	return texts
}

// SourceName returns the manual's word for the source of an address, or "" if that is unknown.
func (r AddressRow) SourceName() string {
	switch r.Source {
	case choice.Named:
		return "static"
	case choice.Reserved:
		return "reserved"
	case choice.Automatic:
		return "automatic"
	case choice.Guest, choice.Kept, choice.Spare:
		return "sticky"
	}
	return ""
}

// MACRow is a MAC address in the output of who-has.
type MACRow struct {
	MAC string `json:"mac"`
	// Hosts has a row for each IP that is reserved for it.
	Hosts []MACReservationRow `json:"hosts,omitempty"`
	// Interfaces are those that have it. If IsIncomplete, some pods or VMs could not be read.
	Interfaces   []InterfaceRow `json:"interfaces,omitempty"`
	IsIncomplete bool           `json:"incomplete,omitempty"`
	// Probed are the IPs for which a machine with this MAC address has answered a probe.
	Probed []AddressRow `json:"probed,omitempty"`
}

func (p paragraphs) writeMAC(r MACRow) {
	var names []string
	for _, i := range r.Interfaces {
		names = append(names, i.describeOwner())
	}
	switch {
	case len(names) > 0:
		p.writeSentences("", r.MAC+" is the MAC address of "+plaintext.FirstFew(slices.Compact(names))+".")
	case len(r.Probed) > 0:
		p.writeSentences("", r.MAC+" is the MAC address of a machine that Allod does not manage.")
	case r.IsIncomplete:
		p.writeSentences("", "It is not known whether a pod or VM has the MAC address "+r.MAC+".")
	default:
		p.writeSentences("", "No pod or VM has the MAC address "+r.MAC+".")
	}
	for _, i := range r.Interfaces {
		has := "no IP from Allod"
		if len(i.Addresses) > 0 {
			has = strings.Join(i.ListIPs(), " and ")
		}
		p.writeDetail("Holder", i.describeOwner()+", "+i.State+": interface "+i.Interface+" has "+has)
	}
	for _, a := range r.Probed {
		p.writeDetail("Seen", "with "+HolderRow{AddressRow: a}.name()+", by a probe from node "+a.SeenFrom+" at "+a.Since)
	}
	for _, h := range r.Hosts {
		text := h.Address.String() + output.InSpace(h.AddressSpace) + output.Prefixed(" for ", h.Name) + " in IPReservation " + h.Reservation
		if h.NamespaceSelector != "" {
			text += fmt.Sprintf(", only for namespaces that match %q", h.NamespaceSelector)
		}
		isHolder := func(i InterfaceRow) bool { return i.OwnerName() == h.Holder && i.State == h.State }
		if h.Holder != "" && !slices.ContainsFunc(r.Interfaces, isHolder) {
			text += "; it is allocated to " + h.Holder + output.Prefixed(", ", h.State)
		}
		p.writeDetail("Reserved", text)
	}
	if len(r.Hosts) == 0 {
		p.writeDetail("Reserved", "nothing: it has no MAC reservation")
	}
}
