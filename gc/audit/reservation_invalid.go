// SPDX-License-Identifier: Apache-2.0

package audit

import "github.com/allod/allod/internal/problem"

// checkReservations reports reservations that break their own rules.
func (a *audit) checkReservations() {
	for _, r := range a.Reservations {
		if err := r.Validate(); err != nil {
			a.add(ReservationInvalid, problem.About("reservation", r.Name), "%s", oneLine(err))
		}
	}
}
