// SPDX-License-Identifier: Apache-2.0

package whereabouts

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/agent/move"
)

// Status implements [move.Source]. Without the kinds of whereabouts it returns no parts, and needs no
// permission. Pods start and end between the reads, so a conflict counts only if a second look finds it too.
func (s *Source) Status(ctx context.Context) (move.Status, error) {
	status := move.Status{Source: move.Whereabouts}
	if ok, err := s.installed(ctx); !ok {
		return status, err
	}
	w, err := s.look(ctx, withPods)
	if err != nil {
		return status, err
	}
	first := w.status()
	if !slices.ContainsFunc(first.Differences, func(d move.Difference) bool { return d.Conflict }) {
		return first, nil
	}
	if w, err = s.look(ctx, withPods); err != nil {
		return status, err
	}
	status = w.status()
	status.Differences = where(status.Differences, func(d move.Difference) bool { return !d.Conflict || slices.Contains(first.Differences, d) })
	return status, nil
}

func (w *world) status() move.Status {
	status := move.Status{Source: move.Whereabouts, Direction: w.direction}
	for _, r := range w.ranges {
		c := w.compare(r)
		for _, p := range r.ipPools {
			if p.stage == open && r.enabled() {
				c.differ(p.cidr.Addr(), true, "%s is open or missing, and Allod hands out the same addresses: run %q", p, move.Forward.Command(move.Whereabouts))
			}
		}
		part := move.Part{Name: r.cidr.String(), Ranges: []netip.Prefix{r.cidr}, InUse: c.inUse, Booked: c.booked}
		part.State, part.Detail = w.stateOf(r)
		status.Parts, status.Differences = append(status.Parts, part), append(status.Differences, c.differences...)
	}
	for _, o := range w.faults {
		status.Parts = append(status.Parts, move.Part{Name: o.Object, State: move.Unknown, Detail: o.What})
	}
	return status
}

func (w *world) stateOf(r *addrRange) (state move.State, detail string) {
	old := where(r.networks, func(n *network) bool { return !n.moved })
	switch {
	case r.has(open) && r.enabled():
		return move.Unknown, "both sides hand out addresses"
	case len(old) == len(r.networks) && r.has(open) && !r.has(closed, booked, returned, finished):
		return move.Waiting, ""
	case r.has(open):
		return move.Closed, "only some networks or nodes get addresses from whereabouts"
	case !w.serves(r):
		return move.Closed, fmt.Sprintf("pool %s hands out no addresses", r.name())
	case len(old) > 0:
		return move.Closed, fmt.Sprintf("%s names whereabouts", old[0])
	case r.has(closed, returned):
		return move.Unknown, "an IPPool of whereabouts is not booked"
	case r.has(booked):
		return move.Moved, ""
	}
	return move.Finished, ""
}
