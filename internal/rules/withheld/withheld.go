// SPDX-License-Identifier: Apache-2.0

// Package withheld has what the collector, the nodes and the commands share about withheld addresses. Such an address
// is not recorded for the pod that reports it. The report makes no owner, but nobody else gets the address for a time.
package withheld

import (
	"context"
	"net/netip"
	"slices"
	"strings"

	"github.com/allod/allod/internal/rules/usage"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// ReservationName returns the name of the IPReservation in which the collector keeps the withheld addresses of an
// address space. A full one continues in NAME-2 and so on.
func ReservationName(space string) string {
	return strings.TrimPrefix(space+".allod-withheld-addresses", ".")
}

// IsListedIn reports whether r is a reservation of withheld addresses, and has addr.
func IsListedIn(r pool.Reservation, addr netip.Addr) bool {
	return r.IsPartOf(ReservationName(r.AddressSpace)) && slices.Contains(r.CIDRs, netip.PrefixFrom(addr, addr.BitLen()))
}

// Without returns r without these withheld addresses. It leaves any other kind of reservation as it is.
func Without(r pool.Reservation, addrs []netip.Addr) pool.Reservation {
	r.CIDRs = slices.DeleteFunc(slices.Clone(r.CIDRs), func(cidr netip.Prefix) bool {
		return slices.Contains(addrs, cidr.Addr()) && IsListedIn(r, cidr.Addr())
	})
	return r
}

// Report is an address that a pod reports, and that is not recorded for that pod.
type Report struct {
	Addr netip.Addr
	Pod  block.Owner // with the interface and the node, and without a network or a sandbox
	// VMIUID names the instance of a VM, if the pod is its launcher.
	VMIUID string
	// HasOtherAddress says that another address of that family is recorded for the interface.
	HasOtherAddress bool
	// HasRecord says that Addr is recorded for another owner.
	HasRecord bool
}

// IsRecordedIn reports whether s, the record of the address, names the pod after all. A retained record names a pod
// that has given the address up.
func (r Report) IsRecordedIn(s block.Slot) bool {
	return usage.Use{Owner: r.Pod}.IsNamedIn(s) && !s.Retained()
}

// ReportID identifies a report, whatever the records say.
type ReportID struct {
	addr netip.Addr
	on   Interface
}

// ID returns the identity of r.
func (r Report) ID() ReportID { return ReportID{r.Addr, InterfaceOf(r.Pod, r.Addr)} }

// Interface identifies one address family on an interface of a pod, in any sandbox.
type Interface struct {
	podUID, name string
	is4          bool
}

// InterfaceOf returns the interface of o, in the family of addr.
func InterfaceOf(o block.Owner, addr netip.Addr) Interface {
	return Interface{o.PodUID, o.IfName, addr.Is4()}
}

// Findings are what the collector's watches show of one address space.
type Findings struct {
	Space        string
	Pools        []pool.Pool
	Reservations []pool.Reservation
	Reports      []Report
	// Certain are addresses of devices and tunnels that cannot be recorded yet. They are withheld in any case.
	Certain []netip.Addr
}

// Reserver decides which reports count, and makes the reservation list exactly their addresses.
type Reserver interface {
	Reserve(context.Context, Findings) error
}
