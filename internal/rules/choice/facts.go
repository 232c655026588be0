// SPDX-License-Identifier: Apache-2.0

package choice

import (
	"net/netip"
	"slices"

	"github.com/allod/allod/internal/rules/permit"
	"github.com/allod/allod/ipam/pool"
)

// InterfaceLookup describe one interface of a pod.
type InterfaceFacts struct {
	// Num4 and Num6 say how many IPs of each family its network gives to an interface.
	Num4, Num6 int
	// Named are the IPs that it asks for, by ipAddrs, replicaIPs or the ips of Multus.
	Named []netip.Addr
	// Reserved are the IPs in its network's pools that are reserved for its MAC address, as the reservations list them.
	Reserved []Reservation
	// GuestHasInterface says that the pod is the target of a migration, and that the running guest has this interface. It is
	// false for an interface that the migration adds.
	GuestHasInterface bool
	// Reported are the IPs in its network's pools that the source of the migration reports for it, although they are not
	// recorded. The guest has them from the network's earlier IPAM plugin, or their records are lost.
	Reported []netip.Addr
	// Held are the IPs that its owner has already, except those that stay with another interface of the pod. The best
	// comes first.
	Held []Held
}

// Reservation is one IP of a MAC reservation.
type Reservation struct {
	Addr netip.Addr
	// Conflict is not nil if the IP is reserved for another MAC address too.
	Conflict error
}

// Held is an IP that is recorded for the pod, for its VM, or for its sticky name or IPAMClaim.
type Held struct {
	Addr netip.Addr
	// IsOfInterface says that this same interface has had it last, perhaps under another name or on another network.
	// Otherwise it is a spare IP: the pod has no interface any more that has had it.
	IsOfInterface bool
	// IsSurelyOwn says that the record is certainly about this interface on this network. Only such an IP can the interface give up.
	IsSurelyOwn bool
	// IsInGuest says that the source of the migration has it, on this interface or on another.
	IsInGuest bool
	// IsInSandbox says that this same sandbox has it from an earlier ADD of this interface, and so may be using it.
	IsInSandbox bool
	// IsReservedForOtherMAC says that a reservation lists it for another MAC address than that of the interface.
	IsReservedForOtherMAC bool
	// IsForOtherInterface says that another interface of the pod is to get it: it is reserved for that interface's MAC
	// address, or it belongs on that interface's LAN.
	IsForOtherInterface bool
	// IsOfClaim says that the interface's IPAMClaim keeps it. Another interface can get it only after its release.
	IsOfClaim bool

	// Verdict says whether the request's pools and ranges allow it. It always grants what the guest has, unless the
	// interface has moved to a network with other pools.
	Verdict permit.Verdict
	// Obstacle says why a VM's IP does not work on this node, or is "". For a sticky pod, the library fails the ADD instead.
	Obstacle string
	// MayStayBehind says that a migration may replace it, because the guest is behind NAT and does not see it.
	MayStayBehind bool
}

// isGuestsOwn reports whether the running guest of a migration has h on this interface. It may have arrived since the
// target's earlier ADD.
func (f InterfaceFacts) isGuestsOwn(h Held) bool {
	return (h.IsInSandbox && f.GuestHasInterface) || (h.IsInGuest && h.IsOfInterface)
}

// WithRequest returns f with the IPs in a request to the library, which has either named IPs or reserved ones.
func (f InterfaceFacts) WithRequest(addrs []netip.Addr, areReserved bool) InterfaceFacts {
	if !areReserved {
		f.Named = addrs
		return f
	}
	for _, addr := range addrs {
		f.Reserved = append(f.Reserved, Reservation{Addr: addr})
	}
	return f
}

// Covers reports whether one of the prefixes contains addr.
func Covers(prefixes []netip.Prefix, addr netip.Addr) bool {
	return slices.ContainsFunc(prefixes, func(p netip.Prefix) bool { return p.Contains(addr) })
}

// ofFamily has the facts about one IP family.
type ofFamily struct {
	count           int // how many IPs the interface gets
	named, reported []netip.Addr
	reserved        []Reservation
	held            []Held
}

// selectFamily returns the facts about one family. Named IPs decide the count of both families.
func (f InterfaceFacts) selectFamily(family pool.Family) (of ofFamily) {
	isOfOther := func(addr netip.Addr) bool { return pool.FamilyOf(addr) != family }
	of.named, of.reported = slices.DeleteFunc(slices.Clone(f.Named), isOfOther), slices.DeleteFunc(slices.Clone(f.Reported), isOfOther)
	for _, r := range f.Reserved {
		if pool.FamilyOf(r.Addr) == family {
			of.reserved = append(of.reserved, r)
		}
	}
	for _, h := range f.Held {
		if pool.FamilyOf(h.Addr) == family {
			of.held = append(of.held, h)
		}
	}
	switch {
	case len(f.Named) > 0:
		of.count = len(of.named)
	case family == pool.V4:
		of.count = f.Num4
	default:
		of.count = f.Num6
	}
	return of
}
