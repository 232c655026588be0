// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"fmt"
	"slices"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/agent/node/podrequest"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/pool"
)

// This file shows the MAC address of an interface, and compares it with the MAC reservations.

// findMAC returns the MAC address of an interface, or "". Only a fixed one finds its reservation.
func (k requestCase) findMAC(ifName string) (mac string, isFixed bool) {
	if mac := podrequest.FindMAC(ifName, k.Meta, k.VMI); mac != "" {
		return mac, true
	}
	return k.reportedMACs[ifName], false
}

// addMAC sets the MAC address in the row of an IP. The text mentions one that is not fixed only if there are MAC reservations.
func (k requestCase) addMAC(row *view.HolderRow, ifName string, at snapshot.Place) {
	mac, isFixed := k.findMAC(ifName)
	reservations := k.Records.In(at.AddressSpace).Reservations
	entries := pool.ListEntriesOfMAC(reservations, mac)
	row.InterfaceMAC = mac
	switch {
	case len(entries) > 0:
		e := entries[max(0, slices.IndexFunc(entries, func(e pool.MACEntry) bool { return e.Addr == at.Addr }))]
		row.MACDetails = fmt.Sprintf("matches %s, which reserves %s", e, e.Addr)
	case mac != "" && pool.HasMACReservations(k.Records.AllReservations()):
		row.MACDetails = "MAC address " + mac + " has no MAC reservation" + output.InSpace(at.AddressSpace)
	case isFixed:
		row.MACDetails = "MAC address " + mac
	}
}

// explainMAC returns a finding if an interface has the reserved IP of another MAC address, or if its own MAC reservation
// cannot apply. It returns the zero value otherwise.
func (k requestCase) explainMAC(ifName string, at snapshot.Place) Finding {
	mac, isFixed := k.findMAC(ifName)
	reservations := k.Records.In(at.AddressSpace).Reservations
	if entries := pool.ListEntriesOfMAC(reservations, mac); len(entries) > 0 && !isFixed {
		return Finding{
			What:   fmt.Sprintf("the reservation for %s does not apply to interface %s, because its MAC address is set where Allod cannot see it", entries[0], ifName),
			Action: `Set it as "mac" in the pod's annotation ` + multus.NetworksKey + ", and create the pod again.",
		}
	}
	other, exists := pool.FindOtherMAC(reservations, at.Addr, mac)
	if !exists {
		return Finding{}
	}
	own := "no fixed MAC address"
	if isFixed {
		own = "the MAC address " + mac
	}
	return Finding{
		What:   fmt.Sprintf("interface %s has %s and %s, but that IP is reserved for %s", k.NameInterface(ifName), at.Addr, own, other),
		Action: "If this is that machine, correct one of the two MAC addresses. Otherwise that machine cannot start until this one gives the IP up (docs/static-ips.md).",
	}
}
