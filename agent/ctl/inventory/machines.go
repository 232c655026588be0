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
	"github.com/allod/allod/ipam/pool"
)

// This file finds the holders of MAC reservations.

// Machine is one IP of a MAC reservation.
type Machine struct{ *view.MACReservationRow }

// AskAbout returns the question for [Inventory.AddHolders].
func AskAbout(machines []Machine) Question {
	q := Question{Addresses: sets.New[Address](), MACs: sets.New[string]()}
	for _, m := range machines {
		q.Addresses.Insert(Address{m.AddressSpace, m.Address})
		q.MACs.Insert(m.MAC)
	}
	return q
}

// AddHolders sets the holder in the row of each machine: the owner of its IP, or else a pod or VM with its MAC address.
func (inv Inventory) AddHolders(s snapshot.Snapshot, machines []Machine) {
	finders := snapshot.NewFinders(s)
	for _, m := range machines {
		places := finders[m.AddressSpace].Find(m.Address)
		interfaces, isComplete := inv.listCandidates(m), inv.hasAll
		var held view.InterfaceRow // zero unless the holder exists
		switch i := slices.IndexFunc(places, func(at snapshot.Place) bool { return at.Slot.State == block.Allocated }); {
		case i >= 0:
			held = inv.setOwner(m, view.PlaceRow(s, places[i]))
		case len(interfaces) > 0 && !inv.isExcluded(m, interfaces[0]): // A copy that cannot start is not the machine.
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
		if inv.isExcluded(m, held) {
			m.addRemark("the namespaceSelector excludes its namespace")
		}
		inv.noteOthers(m, held, interfaces)
	}
}

// listCandidates returns the interfaces with the machine's MAC address, those in excluded namespaces last. It leaves out other
// address spaces, whose tenants may use the same MAC address, unless the reservation seems to lack its addressSpace.
func (inv Inventory) listCandidates(m Machine) []view.InterfaceRow {
	var selected, excluded []view.InterfaceRow
	mayLackSpace := m.AddressSpace == "" && m.Pool == ""
	for _, i := range inv.byMAC[m.MAC] {
		switch space, isKnown := inv.spaces[i]; {
		case isKnown && space != m.AddressSpace && !mayLackSpace:
		case inv.isExcluded(m, *i):
			excluded = append(excluded, *i)
		default:
			selected = append(selected, *i)
		}
	}
	return append(selected, excluded...)
}

// isExcluded reports whether the namespace of an interface has been read, and the machine's reservation does not select it.
func (inv Inventory) isExcluded(m Machine, i view.InterfaceRow) bool {
	ns, isRead := inv.namespaceMetas[i.Namespace]
	e := pool.MACEntry{NamespaceSelector: m.NamespaceSelector}
	return isRead && ns.err == nil && e.ExcludesNamespace(pool.Namespace{Name: i.Namespace, Labels: ns.value.Labels}) != ""
}

func (m Machine) addRemark(text string) { m.Remark = strings.TrimPrefix(m.Remark+"; "+text, "; ") }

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
func (inv Inventory) noteOthers(m Machine, held view.InterfaceRow, interfaces []view.InterfaceRow) {
	var names []string
	for _, i := range interfaces {
		switch {
		case i.OwnerName() == held.OwnerName():
		case inv.isExcluded(m, i):
			names = append(names, i.OwnerName()+" (in an excluded namespace)")
		default:
			names = append(names, i.OwnerName())
		}
	}
	if len(names) > 0 {
		m.addRemark("the reserved MAC address is set on " + plaintext.FirstFew(slices.Compact(names)))
	}
}
