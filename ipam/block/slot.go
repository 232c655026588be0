// SPDX-License-Identifier: Apache-2.0

package block

import "time"

// State is the state of an ordinal. Each ordinal has exactly one (INV-4).
type State uint8

// The states. Free is the zero value.
const (
	Free State = iota
	Allocated
	Cooling
)

func (s State) String() string {
	switch s {
	case Free:
		return "free"
	case Allocated:
		return "allocated"
	case Cooling:
		return "cooling"
	}
	return "unknown"
}

// Slot is the record of one ordinal that is not free. It is immutable once it is
// part of a Block.
type Slot struct {
	State  State
	Type   Type
	Handle HandleID // Allocated only; "" means the owner is unknown
	Seq    uint64   // identity of this allocation within its block object (INV-15)
	Since  time.Time

	Active    Owner
	Alternate Owner // the pod of a VM's migration that does not run the guest, else zero

	Released   time.Time // Cooling only
	LastHandle HandleID  // Cooling only

	// Extra holds the key=value fields this version does not know, verbatim and
	// space separated; an update keeps them.
	Extra string
	// Raw is a line that did not parse. It is written back verbatim; the ordinal
	// counts as Allocated with an unknown owner (INV-2) and no other field is set.
	Raw string
}

// Unknown reports whether the slot's owner could not be read.
func (s Slot) Unknown() bool { return s.Raw != "" || (s.State == Allocated && s.Handle == "") }

// ChangedAt returns when the address got its present owners. The sequence is never earlier than that write (INV-15).
func (s Slot) ChangedAt() time.Time { return time.Unix(0, int64(s.Seq)) }

// ServiceCooldown is the shortest cooldown of a Service's address. Clients and DNS caches still
// point to the address after its release.
const ServiceCooldown = time.Minute

// FreeAt returns the end of the cooldown of a released address. cooldown is the configured one.
func (s Slot) FreeAt(cooldown time.Duration) time.Time {
	if s.namesService() {
		cooldown = max(cooldown, ServiceCooldown)
	}
	return s.Released.Add(cooldown)
}

// Holds reports whether a, as active or alternate owner, holds this slot. An attachment without a
// container ID holds nothing.
func (s Slot) Holds(a Attachment) bool {
	return a.ContainerID != "" && s.State == Allocated && !s.Unknown() &&
		(s.Active.Attachment() == a || s.Alternate.Attachment() == a)
}
