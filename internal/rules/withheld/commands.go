// SPDX-License-Identifier: Apache-2.0

package withheld

import (
	"net/netip"
	"slices"

	"github.com/allod/allod/ipam/pool"
)

// List returns the withheld addresses among the reservations of one address space.
func List(reservations []pool.Reservation) (addrs []netip.Addr) {
	for _, r := range reservations {
		if r.IsPartOf(ReservationName(r.AddressSpace)) {
			for _, cidr := range r.CIDRs {
				addrs = append(addrs, cidr.Addr())
			}
		}
	}
	return addrs
}

// Has reports whether addr is withheld by the reservations of its address space.
func Has(reservations []pool.Reservation, addr netip.Addr) bool {
	return slices.ContainsFunc(reservations, func(r pool.Reservation) bool { return IsListedIn(r, addr) })
}

// DescribeEnd tells an operator what ends the wait for an address that a pod on node reports.
func DescribeEnd(node string) string {
	return "until the agent of node " + node + " records it, or that pod ends or stops reporting it. " + AdviceForDeadNode
}

// AdviceForDeadNode tells an operator how to end the reports of a node's pods.
const AdviceForDeadNode = "If the machine is off, delete the Node or give it the taint node.kubernetes.io/out-of-service"
