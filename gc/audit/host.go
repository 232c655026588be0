// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/rules/permit"
)

// checkMACReservations reports the hosts of reservations whose interfaces will not get their IPs.
func (a *audit) checkMACReservations() {
	for _, f := range permit.FindReservationFaults(a.Reservations, a.Pools) {
		if f.IsConflict {
			a.add(HostConflict, problem.About("reservation", f.Reservation), "%s", f.What)
		} else {
			a.add(HostOutsidePools, problem.About("reservation", f.Reservation), "%s", f.What)
		}
	}
}
