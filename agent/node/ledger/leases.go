// SPDX-License-Identifier: Apache-2.0

package ledger

// A guest can migrate away with an address, and then outlasts its launcher's entry and this node's boot. So such an entry
// has a copy in the state directory.

import (
	"path/filepath"
	"slices"
)

// LeaseDir returns the directory of the copies.
func LeaseDir(stateDir string) string { return filepath.Join(stateDir, "leases") }

// warnOfLeases only logs a failure, because pods must start and end with a full or read-only state directory.
func (l *Ledger) warnOfLeases(err error) {
	if err != nil {
		l.log.Warn("this node cannot keep the IP addresses of its VMs on the disk; make the directory writable, with free space", "dir", l.leaseDir, "err", err)
	}
}

func (l *Ledger) copyLeases(e Entry) {
	if len(e.asParted().Leases) > 0 {
		l.warnOfLeases(writeFile(l.leaseDir, e))
	}
}

// loadLeases takes each copy for a parted entry, until its entry is remembered.
func (l *Ledger) loadLeases() {
	copies, err := l.readFiles(l.leaseDir)
	l.warnOfLeases(err)
	for _, e := range copies {
		l.parted[e.Key] = e.asParted()
	}
}

// ListWithLeases returns the entries with a lease in an address space, also those that have ended. The guest's next
// launcher learns only of leases that are recorded at its ADD.
func (l *Ledger) ListWithLeases(space string) []Entry {
	hasLease := func(e Entry) bool {
		return slices.ContainsFunc(e.Leases, func(l Lease) bool { return l.Space == space })
	}
	found := l.Select(hasLease)
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range l.parted {
		if hasLease(e) {
			found = append(found, e)
		}
	}
	return found
}

// AddLeases adds the leases that an entry lacks, if it exists.
func (l *Ledger) AddLeases(k Key, leases []Lease) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	e := l.entries[k]
	if e == nil {
		return nil
	}
	added := slices.DeleteFunc(e.WithLeases(leases).Leases, func(lease Lease) bool {
		return slices.ContainsFunc(e.Leases, func(known Lease) bool { return known.Addr == lease.Addr && known.Space == lease.Space })
	})
	if len(added) == 0 {
		return nil
	}
	return l.write(e.WithLeases(slices.Concat(e.Leases, added)))
}

// EndLeases removes the leases of an entry, also after its end.
func (l *Ledger) EndLeases(k Key) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.endParted(k)
	if l.entries[k] == nil {
		return nil
	}
	e := *l.entries[k]
	e.Leases = nil
	return l.write(e)
}

func (l *Ledger) endParted(k Key) {
	l.warnOfLeases(removeFile(l.leaseDir, k))
	delete(l.parted, k)
}
