// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"net/netip"
	"slices"

	"github.com/allod/allod/internal/problem"
)

// Move has the facts of a move from another allocator that is under way.
type Move struct {
	Source string
	// Foreign are the ranges in which the store is not the truth, because Allod does not serve them yet.
	Foreign []netip.Prefix
	// Waiting and Closed list the nodes or ranges that the old allocator serves, and that nobody serves.
	Waiting, Closed string
	Conflicts       []Conflict
	Unknown         string // why the old allocator's side was not read
}

// Conflict is an address that two live owners may have.
type Conflict struct {
	Addr netip.Addr
	What string
}

// WithMove returns found with the findings of a move. In the ranges of the old allocator a pod rightly has
// an address that the store lacks, so those findings are dropped.
func WithMove(found []Finding, m Move) []Finding {
	a := audit{findings: slices.DeleteFunc(slices.Clone(found), func(f Finding) bool {
		isAboutUse := f.Code == UsedNotAllocated || f.Code == UsedByAnother
		return isAboutUse && slices.ContainsFunc(m.Foreign, func(r netip.Prefix) bool { return r.Contains(f.Addr) })
	})}
	object := problem.About("move", "from "+m.Source)
	switch {
	case m.Unknown != "":
		a.add(MoveUnderWay, object, "the side of %s was not compared: %s", m.Source, m.Unknown)
	case m.Waiting != "":
		a.add(MoveUnderWay, object, "migration state unknown: %s", m.Waiting)
	default:
		a.add(MoveUnderWay, object, "it is not finished")
	}
	if m.Closed != "" {
		a.add(MoveInterrupted, object, "neither allocator assigns IPs for %s", m.Closed)
	}
	for _, c := range m.Conflicts {
		a.add(MoveConflict, problem.AboutAddress(c.Addr), "%s", c.What).Addr = c.Addr
	}
	return a.findings
}
