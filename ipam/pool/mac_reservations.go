// SPDX-License-Identifier: Apache-2.0

package pool

import (
	"fmt"
	"net/netip"
	"slices"
)

// This file has the rules for MAC reservations: the entries in the field hosts of IPReservations, each of which
// pairs a MAC address with IPs.
// The reservations of one call must belong to one address space.

// The limits of the CRD.
const (
	MaxMACReservations    = 4096 // MAC reservations in one IPReservation
	MaxAddrsPerMAC        = 4    // IPs of one MAC reservation
	MaxMACReservationName = 253
)

// MACEntry is one IP of a MAC reservation.
type MACEntry struct {
	Reservation, Name, MAC string
	Addr                   netip.Addr
	NamespaceSelector      string // of the reservation
}

// String names the MAC reservation for people.
func (e MACEntry) String() string {
	if e.Name == "" {
		return fmt.Sprintf("MAC address %s in IPReservation %s", e.MAC, e.Reservation)
	}
	return fmt.Sprintf("MAC address %s (%q) in IPReservation %s", e.MAC, e.Name, e.Reservation)
}

// ExcludesNamespace returns why the namespaceSelector of e does not select a namespace, or "".
func (e MACEntry) ExcludesNamespace(n Namespace) string {
	reason, _ := checkSelector("spec.namespaceSelector", e.NamespaceSelector, "namespace", n.Name, n.Labels)
	return reason
}

// HasMACReservations reports whether there is any MAC reservation.
func HasMACReservations(reservations []Reservation) bool {
	return slices.ContainsFunc(reservations, func(r Reservation) bool { return len(r.Hosts) > 0 })
}

// ListMACEntries returns the entries of all MAC reservations.
func ListMACEntries(reservations ...Reservation) []MACEntry {
	return selectEntries(reservations, func(*MACReservation, netip.Addr) bool { return true })
}

// ListEntriesOfMAC returns the entries of a MAC address.
func ListEntriesOfMAC(reservations []Reservation, mac string) []MACEntry {
	return selectEntries(reservations, func(m *MACReservation, _ netip.Addr) bool { return m.MAC == mac })
}

// ListEntriesOfAddr returns the entries of an IP.
func ListEntriesOfAddr(reservations []Reservation, addr netip.Addr) []MACEntry {
	return selectEntries(reservations, func(_ *MACReservation, listed netip.Addr) bool { return listed == addr })
}

func selectEntries(reservations []Reservation, matches func(*MACReservation, netip.Addr) bool) (entries []MACEntry) {
	for _, r := range reservations {
		for i := range r.Hosts {
			m := &r.Hosts[i]
			for _, addr := range m.Addrs {
				if matches(m, addr) {
					entries = append(entries, MACEntry{r.Name, m.Name, m.MAC, addr, r.NamespaceSelector})
				}
			}
		}
	}
	return entries
}

// FindOtherMAC returns an entry that reserves addr for another MAC address than mac.
func FindOtherMAC(reservations []Reservation, addr netip.Addr, mac string) (_ MACEntry, exists bool) {
	others := selectEntries(reservations, func(m *MACReservation, listed netip.Addr) bool { return listed == addr && m.MAC != mac })
	if len(others) == 0 {
		return MACEntry{}, false
	}
	return others[0], true
}

// CheckNoMACConflict returns an error if the entries reserve one IP for two MAC addresses.
func CheckNoMACConflict(e, other MACEntry) error {
	if e.Addr != other.Addr || e.MAC == other.MAC {
		return nil
	}
	return fmt.Errorf("%s has two MAC addresses: it is listed for %s and for %s; remove one of them", e.Addr, other, e)
}
