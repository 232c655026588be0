// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"slices"

	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

// checkPoolOccupants reports each node and each range of Services that takes addresses from a pool with a tunnel
// (INV-13). The finding is about the node or the range, because the pool works.
func (a *audit) checkPoolOccupants(p pool.Pool, occupied []pool.Occupied) {
	if a.Embedded || a.Settings().NodeNetwork != datastore.NetworkEnabled {
		return
	}
	inside := slices.DeleteFunc(slices.Clone(occupied), func(o pool.Occupied) bool { return !o.CIDR.Overlaps(p.Spec.CIDR) })
	slices.SortFunc(inside, compareOccupied)
	for _, o := range inside {
		if why := tunnel.Refusal(p, []pool.Occupied{o}); why != "" {
			a.add(PoolRefused, aboutOccupant(o), "%s", why)
		}
	}
}

func aboutOccupant(o pool.Occupied) problem.Subject {
	if o.Kind == "Node" {
		return problem.AboutNode(o.Name)
	}
	return problem.Subject{Name: o.By}
}
