// SPDX-License-Identifier: Apache-2.0

package whereabouts

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/agent/migrations"
)

// Status implements [migrations.Source]. Without the kinds of whereabouts it returns no parts, and needs no
// permission. Pods start and end between the reads, so a conflict counts only if a second look finds it too.
func (s *Source) Status(ctx context.Context) (migrations.Status, error) {
	status := migrations.Status{Source: migration.Whereabouts}
	if ok, err := s.isInstalled(ctx); !ok {
		return status, err
	}
	w, err := s.readWorld(ctx, withPods)
	if err != nil {
		return status, err
	}
	first := w.buildStatus()
	if !slices.ContainsFunc(first.Differences, func(d migrations.Difference) bool { return d.Conflict }) {
		return first, nil
	}
	if w, err = s.readWorld(ctx, withPods); err != nil {
		return status, err
	}
	status = w.buildStatus()
	status.Differences = filter(status.Differences, func(d migrations.Difference) bool { return !d.Conflict || slices.Contains(first.Differences, d) })
	return status, nil
}

func (w *world) buildStatus() migrations.Status {
	status := migrations.Status{Source: migration.Whereabouts, Direction: w.direction}
	for _, r := range w.ranges {
		c := w.compareRange(r)
		for _, p := range r.ipPools {
			if p.stage == open && r.isEnabled() {
				c.addDifference(p.cidr.Addr(), conflicting, "%s is open or missing, and Allod allocates the same addresses: run %q", p, migration.Forward.Command(migration.Whereabouts).For(w.program))
			}
		}
		part := migrations.Part{Name: r.String(), Ranges: []netip.Prefix{r.cidr}, InUse: c.inUse, Booked: c.booked}
		part.State, part.Detail = w.stateOf(r)
		for _, n := range w.listStranded(r) {
			part.Stranded = append(part.Stranded, n.String())
		}
		status.Parts = append(status.Parts, part)
		status.Differences = append(status.Differences, c.differences...)
	}
	for _, o := range w.unparsable {
		status.Parts = append(status.Parts, migrations.Part{Name: o.Object, State: migrations.Unknown, Detail: o.What})
	}
	return status
}

// stateOf says which allocator serves r. It goes by the stages of the IPPools, by Allod's pool, and by the
// networks that still name whereabouts.
func (w *world) stateOf(r *addrRange) (state migrations.State, detail string) {
	unmoved := filter(r.networks, func(n *network) bool { return !n.moved })
	isUntouched := len(unmoved) == len(r.networks) && !r.hasIPPoolAt(closed, booked, returned, finished)
	switch {
	case r.hasIPPoolAt(open) && r.isEnabled():
		return migrations.Unknown, "both sides allocate addresses"
	case r.hasIPPoolAt(open) && isUntouched:
		return migrations.Waiting, ""
	case r.hasIPPoolAt(open):
		return migrations.Closed, "only some networks or nodes get addresses from whereabouts"
	case !w.isServing(r):
		return migrations.Closed, fmt.Sprintf("pool %s allocates no addresses", r.poolName())
	case len(unmoved) > 0:
		return migrations.Closed, fmt.Sprintf("%s names whereabouts; if its rewrite was undone, %s", unmoved[0], w.describeEdit(unmoved[0]))
	case r.hasIPPoolAt(closed, returned):
		return migrations.Unknown, "an IPPool of whereabouts is not recorded"
	case r.hasIPPoolAt(booked):
		return migrations.Moved, ""
	}
	return migrations.Finished, ""
}
