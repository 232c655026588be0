// SPDX-License-Identifier: Apache-2.0

package whereabouts

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/agent/move"
)

// Status implements [move.Source]. Without the kinds of whereabouts it returns no parts, and needs no
// permission. Pods start and end between the reads, so a conflict counts only if a second look finds it too.
func (s *Source) Status(ctx context.Context) (move.Status, error) {
	status := move.Status{Source: migration.Whereabouts}
	if ok, err := s.isInstalled(ctx); !ok {
		return status, err
	}
	w, err := s.readWorld(ctx, withPods)
	if err != nil {
		return status, err
	}
	first := w.buildStatus()
	if !slices.ContainsFunc(first.Differences, func(d move.Difference) bool { return d.Conflict }) {
		return first, nil
	}
	if w, err = s.readWorld(ctx, withPods); err != nil {
		return status, err
	}
	status = w.buildStatus()
	status.Differences = filter(status.Differences, func(d move.Difference) bool { return !d.Conflict || slices.Contains(first.Differences, d) })
	return status, nil
}

func (w *world) buildStatus() move.Status {
	status := move.Status{Source: migration.Whereabouts, Direction: w.direction}
	for _, r := range w.ranges {
		c := w.compareRange(r)
		for _, p := range r.ipPools {
			if p.stage == open && r.isEnabled() {
				c.addDifference(p.cidr.Addr(), conflicting, "%s is open or missing, and Allod allocates the same addresses: run %q", p, migration.Forward.Command(migration.Whereabouts))
			}
		}
		part := move.Part{Name: r.String(), Ranges: []netip.Prefix{r.cidr}, InUse: c.inUse, Booked: c.booked}
		part.State, part.Detail = w.stateOf(r)
		for _, n := range w.listStranded(r) {
			part.Stranded = append(part.Stranded, n.String())
		}
		status.Parts = append(status.Parts, part)
		status.Differences = append(status.Differences, c.differences...)
	}
	for _, o := range w.unparsable {
		status.Parts = append(status.Parts, move.Part{Name: o.Object, State: move.Unknown, Detail: o.What})
	}
	return status
}

// stateOf says which allocator serves r. It goes by the stages of the IPPools, by Allod's pool, and by the
// networks that still name whereabouts.
func (w *world) stateOf(r *addrRange) (state move.State, detail string) {
	unmoved := filter(r.networks, func(n *network) bool { return !n.moved })
	isUntouched := len(unmoved) == len(r.networks) && !r.hasIPPoolAt(closed, booked, returned, finished)
	switch {
	case r.hasIPPoolAt(open) && r.isEnabled():
		return move.Unknown, "both sides allocate addresses"
	case r.hasIPPoolAt(open) && isUntouched:
		return move.Waiting, ""
	case r.hasIPPoolAt(open):
		return move.Closed, "only some networks or nodes get addresses from whereabouts"
	case !w.isServing(r):
		return move.Closed, fmt.Sprintf("pool %s allocates no addresses", r.poolName())
	case len(unmoved) > 0:
		return move.Closed, fmt.Sprintf("%s names whereabouts; if its rewrite was undone, %s", unmoved[0], w.describeEdit(unmoved[0]))
	case r.hasIPPoolAt(closed, returned):
		return move.Unknown, "an IPPool of whereabouts is not recorded"
	case r.hasIPPoolAt(booked):
		return move.Moved, ""
	}
	return move.Finished, ""
}
