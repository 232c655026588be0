// SPDX-License-Identifier: Apache-2.0

package permit

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/ipam/pool"
)

// ReservationFault says that interfaces will not get the IPs of their MAC reservations.
type ReservationFault struct {
	Reservation, What string
	// IsConflict says that their ADDs fail. Otherwise the IPs are in no pool, and the interfaces get others.
	IsConflict bool
}

// FindReservationFaults returns the faults that show without a look at the networks: each conflict, each address that no
// machine on a LAN may have, and each IP outside the pools. A link-local IP is no fault, because a guest makes it up itself.
func FindReservationFaults(reservations []pool.Reservation, pools []pool.Pool) (faults []ReservationFault) {
	firstOfAddr, index := map[netip.Addr]pool.MACEntry{}, pool.IndexReservations(reservations)
	for _, r := range reservations {
		for _, e := range pool.ListMACEntries(r) {
			if e.Addr.IsLinkLocalUnicast() {
				continue
			}
			i := slices.IndexFunc(pools, func(p pool.Pool) bool { return p.Spec.CIDR.Contains(e.Addr) && r.AppliesTo(p) })
			if i < 0 {
				faults = append(faults, ReservationFault{Reservation: r.Name, What: fmt.Sprintf("%s, the IP of %s, is in no pool", e.Addr, e)})
				continue
			}
			firstOfAddr[e.Addr] = cmp.Or(firstOfAddr[e.Addr], e)
			if err := cmp.Or(checkMAC(e), pool.CheckNoMACConflict(e, firstOfAddr[e.Addr]), CheckFitsLAN(e, pools[i], index.At(e.Addr))); err != nil {
				faults = append(faults, ReservationFault{Reservation: r.Name, What: err.Error(), IsConflict: true})
			}
		}
	}
	return faults
}

func checkMAC(e pool.MACEntry) error {
	if !pool.IsMACOfInterface(e.MAC) {
		return fmt.Errorf("no interface can have the %s, because it is multicast or zero; to keep %s unused, list it in spec.reservedCIDRs", e, e.Addr)
	}
	return nil
}

// CheckFitsLAN applies the rules that refuse a static address of p to every interface on a LAN.
func CheckFitsLAN(e pool.MACEntry, p pool.Pool, reservations []pool.Reservation) error {
	r := Request{Requester: pool.Requester{Link: pool.Link{Segment: true}}, Reservations: reservations}
	if why := cmp.Or(checkGateway(r, p, e.Addr), checkSegment(r, p, e.Addr), checkNodes(r, p, e.Addr)); why != "" {
		return fmt.Errorf("%s cannot be the IP of %s, because %s", e.Addr, e, why)
	}
	return nil
}
