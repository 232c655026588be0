// SPDX-License-Identifier: Apache-2.0

// Package macreserved has the rules for MAC reservations: the entries in the field hosts of IPReservations, each of which
// pairs a MAC address with IPs.
// The reservations of one call must belong to one address space.
package macreserved

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/ipam/pool"
)

// The limits of the CRD.
const (
	MaxPerObject  = 4096 // MAC reservations in one IPReservation
	MaxAddrs      = 4    // IPs of one MAC reservation
	MaxNameLength = 253
)

// Entry is one IP of a MAC reservation.
type Entry struct {
	Reservation, Name, MAC string
	Addr                   netip.Addr
}

// String names the MAC reservation for people.
func (e Entry) String() string {
	if e.Name == "" {
		return fmt.Sprintf("MAC address %s in IPReservation %s", e.MAC, e.Reservation)
	}
	return fmt.Sprintf("MAC address %s (%q) in IPReservation %s", e.MAC, e.Name, e.Reservation)
}

// Exist reports whether there is any MAC reservation.
func Exist(reservations []pool.Reservation) bool {
	return slices.ContainsFunc(reservations, func(r pool.Reservation) bool { return len(r.Hosts) > 0 })
}

// ListAll returns the entries of all MAC reservations.
func ListAll(reservations ...pool.Reservation) []Entry {
	return selectEntries(reservations, func(*pool.Host, netip.Addr) bool { return true })
}

// WithMAC returns the entries of a MAC address.
func WithMAC(reservations []pool.Reservation, mac string) []Entry {
	return selectEntries(reservations, func(h *pool.Host, _ netip.Addr) bool { return h.MAC == mac })
}

// WithAddr returns the entries of an IP.
func WithAddr(reservations []pool.Reservation, addr netip.Addr) []Entry {
	return selectEntries(reservations, func(_ *pool.Host, listed netip.Addr) bool { return listed == addr })
}

func selectEntries(reservations []pool.Reservation, matches func(*pool.Host, netip.Addr) bool) (entries []Entry) {
	for _, r := range reservations {
		for i := range r.Hosts {
			h := &r.Hosts[i]
			for _, addr := range h.Addrs {
				if matches(h, addr) {
					entries = append(entries, Entry{r.Name, h.Name, h.MAC, addr})
				}
			}
		}
	}
	return entries
}

// FindOtherMAC returns an entry that reserves addr for another MAC address than mac.
func FindOtherMAC(reservations []pool.Reservation, addr netip.Addr, mac string) (_ Entry, exists bool) {
	others := selectEntries(reservations, func(h *pool.Host, listed netip.Addr) bool { return listed == addr && h.MAC != mac })
	if len(others) == 0 {
		return Entry{}, false
	}
	return others[0], true
}

// CheckNoConflict returns an error if the entries reserve one IP for two MAC addresses.
func CheckNoConflict(e, other Entry) error {
	if e.Addr != other.Addr || e.MAC == other.MAC {
		return nil
	}
	return fmt.Errorf("%s has two MAC addresses: it is listed for %s and for %s; remove one of them", e.Addr, other, e)
}

// IsStatic reports whether the addresses that a request names decide about this family. Reserved ones leave the other
// family to automatic assignment, as a DHCP reservation does.
func IsStatic(family pool.Family, named []netip.Addr, areReserved bool) bool {
	return slices.ContainsFunc(named, func(addr netip.Addr) bool { return !areReserved || pool.FamilyOf(addr) == family })
}
