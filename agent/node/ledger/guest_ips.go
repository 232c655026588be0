// SPDX-License-Identifier: Apache-2.0

package ledger

// A guest can migrate away with an address, and then outlasts its launcher's entry and this node's boot. So such an entry
// has a copy in the state directory.

import (
	"path/filepath"
	"slices"
)

// GuestIPDir returns the directory of the copies.
func GuestIPDir(stateDir string) string { return filepath.Join(stateDir, "leases") }

// warnOfGuestIPs only logs a failure, because pods must start and end with a full or read-only state directory.
func (l *Ledger) warnOfGuestIPs(err error) {
	if err != nil {
		l.log.Warn("this node cannot keep the IP addresses of its VMs on the disk; make the directory writable, with free space", "dir", l.guestIPDir, "err", err)
	}
}

func (l *Ledger) copyGuestIPs(e Entry) {
	if len(e.asParted().GuestIPs) > 0 {
		l.warnOfGuestIPs(writeFile(l.guestIPDir, e))
	}
}

// loadGuestIPs takes each copy for a parted entry, until its entry is remembered.
func (l *Ledger) loadGuestIPs() {
	copies, err := l.readFiles(l.guestIPDir)
	l.warnOfGuestIPs(err)
	for _, e := range copies {
		l.parted[e.Key] = e.asParted()
	}
}

// ListWithGuestIPs returns the entries with a guest IP in an address space, also those that have ended. The guest's next
// launcher learns only of guest IPs that are recorded at its ADD.
func (l *Ledger) ListWithGuestIPs(space string) []Entry {
	hasGuestIP := func(e Entry) bool {
		return slices.ContainsFunc(e.GuestIPs, func(g GuestIP) bool { return g.Space == space })
	}
	found := l.Select(hasGuestIP)
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range l.parted {
		if hasGuestIP(e) {
			found = append(found, e)
		}
	}
	return found
}

// AddGuestIPs adds the guest IPs that an entry lacks, if it exists.
func (l *Ledger) AddGuestIPs(k Key, guestIPs []GuestIP) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	e := l.entries[k]
	if e == nil {
		return nil
	}
	added := slices.DeleteFunc(e.WithGuestIPs(guestIPs).GuestIPs, func(guestIP GuestIP) bool {
		return slices.ContainsFunc(e.GuestIPs, func(known GuestIP) bool { return known.Addr == guestIP.Addr && known.Space == guestIP.Space })
	})
	if len(added) == 0 {
		return nil
	}
	return l.write(e.WithGuestIPs(slices.Concat(e.GuestIPs, added)))
}

// EndGuestIPs removes the guest IPs of an entry, also after its end.
func (l *Ledger) EndGuestIPs(k Key) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.endParted(k)
	if l.entries[k] == nil {
		return nil
	}
	e := *l.entries[k]
	e.GuestIPs = nil
	return l.write(e)
}

func (l *Ledger) endParted(k Key) {
	l.warnOfGuestIPs(removeFile(l.guestIPDir, k))
	delete(l.parted, k)
}
