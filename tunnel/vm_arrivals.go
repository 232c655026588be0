// SPDX-License-Identifier: Apache-2.0

package tunnel

import (
	"net/netip"
	"time"
)

// A guest can miss an announcement, and Linux ignores a new MAC address for a second after the last.
const (
	announcements = 3
	announceEvery = time.Second
)

// Arrivals tells when to announce the gateway to guests that have migrated to a node. The gateway has
// another MAC address in each pod, and a guest keeps the old one for up to a minute. The zero value is
// ready for use.
type Arrivals struct{ guests map[netip.Addr]arrival }

type arrival struct {
	left int // announcements
	next time.Time
}

// Due returns the addresses that need an announcement now, and whether more will follow. At the first
// call every VM counts as arrived, because it may have come while no agent ran.
func (s *Arrivals) Due(n NodeFacts, now time.Time) (due []netip.Addr, more bool) {
	before := s.guests // nil at the first call
	s.guests = map[netip.Addr]arrival{}
	for _, a := range n.Held {
		guest := before[a.Addr]
		isIdleHere := a.isAlternate(n.Name)
		mayArrive := isIdleHere || before == nil
		if a.Type.Migrates() && mayArrive {
			guest = arrival{left: announcements}
		}
		if guest.left == 0 {
			continue
		}
		if isIdleHere { // the announcements start when the VM runs on this node
			s.guests[a.Addr] = guest
			continue
		}
		if !now.Before(guest.next) {
			due = append(due, a.Addr)
			guest = arrival{left: guest.left - 1, next: now.Add(announceEvery)}
		}
		if guest.left > 0 {
			s.guests[a.Addr] = guest
			more = true
		}
	}
	return due, more
}
