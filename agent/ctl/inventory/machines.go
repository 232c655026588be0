// SPDX-License-Identifier: Apache-2.0

package inventory

import (
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/allod/allod/agent/ctl/owners"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
)

// This file finds the holders of MAC reservations.

// Machine is one IP of a MAC reservation in an address space.
type Machine struct {
	*view.MACReservationRow
	Space string
}

// AskAbout returns the question for [Inventory.AddHolders].
func AskAbout(machines []Machine) Question {
	q := Question{Addresses: sets.New[Address](), MACs: sets.New[string]()}
	for _, m := range machines {
		q.Addresses.Insert(Address{m.Space, m.Address})
		q.MACs.Insert(m.MAC)
	}
	return q
}

// AddHolders sets the holder in the row of each machine: the owner of its IP, or else a pod or VM with its MAC address.
func (inv Inventory) AddHolders(s snapshot.Snapshot, machines []Machine) {
	finders := newFinders(s)
	for _, m := range machines {
		places := finders[m.Space].Find(m.Address)
		interfaces, isComplete := inv.ListInterfaces(m.MAC)
		var held view.InterfaceRow // zero unless the holder exists
		switch i := slices.IndexFunc(places, func(at snapshot.Place) bool { return at.Slot.State == block.Allocated }); {
		case i >= 0:
			held = inv.setOwner(m, view.PlaceRow(s, places[i]))
		case len(interfaces) > 0:
			held = interfaces[0]
			m.Holder, m.Namespace, m.State = held.OwnerName(), held.Namespace, held.State
			m.Remark = "does not have this IP"
			if len(held.Addresses) > 0 {
				m.Remark += ", but " + strings.Join(held.ListIPs(), " and ")
			}
		case isComplete:
			m.State = owners.VMAbsent
		default:
			m.State = owners.VMUnknown
		}
		m.noteOthers(held, interfaces)
	}
}

// setOwner makes the owner of the IP the holder, and returns its interface. A Service, or a machine outside the cluster,
// has no state.
func (inv Inventory) setOwner(m Machine, row view.AddressRow) view.InterfaceRow {
	m.Holder, m.Namespace = row.OwnerName(), row.Namespace
	i := inv.findInterface(row)
	if i == nil {
		return view.InterfaceRow{}
	}
	m.State = i.State
	if i.MAC != "" && i.MAC != m.MAC {
		m.Remark = "has another MAC address, " + i.MAC
	} else if i.MAC == "" && i.Interface != "" {
		m.Remark = "has no fixed MAC address"
	}
	return *i
}

// noteOthers names the pods and VMs that have the machine's MAC address, and are not its holder.
func (m Machine) noteOthers(held view.InterfaceRow, interfaces []view.InterfaceRow) {
	var names []string
	for _, i := range interfaces {
		if i.OwnerName() != held.OwnerName() {
			names = append(names, i.OwnerName())
		}
	}
	if len(names) > 0 {
		m.Remark = strings.TrimPrefix(m.Remark+"; the reserved MAC address is set on "+plaintext.FirstFew(slices.Compact(names)), "; ")
	}
}
