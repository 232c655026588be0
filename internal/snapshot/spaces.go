// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/allod/allod/internal/rules/usage"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// In returns the snapshot of an address space of the same store. A space that does not exist is empty.
func (s Snapshot) In(space string) Snapshot {
	if space == s.AddressSpace {
		return s
	}
	own := s
	own.others = nil
	out, others := Snapshot{AddressSpace: space}, []Snapshot{own}
	for _, other := range s.others {
		if other.AddressSpace == space {
			out = other
		} else {
			others = append(others, other)
		}
	}
	out.Config, out.Unreadable, out.At, out.Embedded, out.others = s.Config, s.Unreadable, s.At, s.Embedded, others
	return out
}

// Spaces returns a snapshot of each address space of the store, by name. The default space comes first.
func (s Snapshot) Spaces() []Snapshot {
	spaces := s.sortRecordsBySpace()
	for i := range spaces {
		spaces[i] = s.In(spaces[i].AddressSpace)
	}
	return spaces
}

// sortRecordsBySpace is [Snapshot.Spaces] for a caller that needs only the records of each space. It saves giving
// each space a list of all others.
func (s Snapshot) sortRecordsBySpace() []Snapshot {
	spaces := append([]Snapshot{s}, s.others...)
	slices.SortFunc(spaces, func(a, b Snapshot) int { return strings.Compare(a.AddressSpace, b.AddressSpace) })
	return spaces
}

// Gather joins the results of list for all address spaces. For a store with one space it is list(s).
func Gather[T any](s Snapshot, list func(Snapshot) []T) []T { return join(s.Spaces(), list) }

func join[T any](spaces []Snapshot, list func(Snapshot) []T) []T {
	all := slices.Clip(list(spaces[0]))
	for _, space := range spaces[1:] {
		all = append(all, list(space)...)
	}
	return all
}

// AllPools returns the pools of all address spaces. Their names are unique.
func (s Snapshot) AllPools() []pool.Pool {
	return join(s.sortRecordsBySpace(), func(space Snapshot) []pool.Pool { return space.Pools })
}

// AllReservations returns the reservations of all address spaces. Their names are unique.
func (s Snapshot) AllReservations() []pool.Reservation {
	return join(s.sortRecordsBySpace(), func(space Snapshot) []pool.Reservation { return space.Reservations })
}

// AllBlocks returns the blocks of all address spaces. Several of them can have the same CIDR.
func (s Snapshot) AllBlocks() []Block {
	return join(s.sortRecordsBySpace(), func(space Snapshot) []Block { return space.Blocks })
}

// NewFinders returns a [Finder] for each address space, by its name.
func NewFinders(s Snapshot) map[string]Finder {
	finders := map[string]Finder{}
	for _, space := range s.Spaces() {
		finders[space.AddressSpace] = NewFinder(space)
	}
	return finders
}

// WithReservations returns s with these reservations in place of those of all address spaces.
func (s Snapshot) WithReservations(all []pool.Reservation) Snapshot {
	s.Reservations, s.others = nil, slices.Clone(s.others)
	for i := range s.others {
		s.others[i].Reservations = nil
	}
	for _, r := range all {
		s.addReservation(r)
	}
	return s
}

// OfPool returns the snapshot of the address space that has this pool, or s if no space has it.
func (s Snapshot) OfPool(name string) Snapshot {
	for _, other := range s.others {
		if _, exists := other.Pool(name); exists {
			return s.In(other.AddressSpace)
		}
	}
	return s
}

// WhereInAllSpaces is [Snapshot.Where] for all address spaces.
func (s Snapshot) WhereInAllSpaces(match func(block.Slot) bool) []Place {
	return Gather(s, func(space Snapshot) []Place { return space.Where(match) })
}

// FindInAllSpaces is [Snapshot.Find] for each address space in which a pool or a block contains addr. If
// there is none, it returns one place in the default space.
func (s Snapshot) FindInAllSpaces(addr netip.Addr) []Place {
	places := Gather(s, func(space Snapshot) []Place { return space.findOnce(addr) })
	if len(places) == 0 {
		return []Place{{Addr: addr}}
	}
	return places
}

// IsOfOtherSpace reports whether a pod that reports addr has it from another address space, and not from that of
// f. A report does not name the space, so only a record of the running pod can tell. That may be a rebuilt one: each
// space that has lost records makes such a guess, so a space without one has never had the address for this pod.
func (f Finder) IsOfOtherSpace(addr netip.Addr, pod block.Owner) bool {
	isPod := func(o block.Owner) bool {
		hasOnlyName := o.PodUID == "" && o.PodName() == pod.PodName()
		isRunning := o.ContainerID != "" || o.Node != ""
		return isRunning && (usage.Use{Owner: pod}.IsUser(o) || hasOnlyName)
	}
	isRecordOfPod := func(at Place) bool {
		return at.Slot.State == block.Allocated && slices.ContainsFunc([]block.Owner{at.Slot.Active, at.Slot.Alternate}, isPod)
	}
	hasRecord := func(in Finder) bool { return slices.ContainsFunc(in.Find(addr), isRecordOfPod) }
	return slices.ContainsFunc(f.others, hasRecord) && !hasRecord(f)
}

// space returns the address space with this name for a change, and adds it if necessary.
func (s *Snapshot) space(name string) *Snapshot {
	if name == s.AddressSpace {
		return s
	}
	i := slices.IndexFunc(s.others, func(other Snapshot) bool { return other.AddressSpace == name })
	if i < 0 {
		i, s.others = len(s.others), append(s.others, Snapshot{AddressSpace: name})
	}
	return &s.others[i]
}
