// SPDX-License-Identifier: Apache-2.0

package collector

import (
	"context"
	"log/slog"
	"time"

	"github.com/allod/allod/gc/kubefacts"
	"github.com/allod/allod/ipam/pool"
)

// occupants lists the addresses of a cluster's nodes and Services. It is not safe for concurrent
// use.
type occupants struct {
	nodes    func() []kubefacts.Node
	services func(ctx context.Context) ([]pool.Occupied, error)
	log      *slog.Logger

	last []pool.Occupied // of the Services
	read time.Time       // time of the last successful read
}

// servicesTimeout limits the call for the Services' ranges, because the pools' statuses wait for
// the answer.
const servicesTimeout = 10 * time.Second

// all returns the addresses; nil while the nodes are not known. Every cluster has nodes, so an
// empty list of nodes means that they are not known.
func (o *occupants) all(ctx context.Context, now time.Time) []pool.Occupied {
	if now.Sub(o.read) >= checkEvery {
		limit, cancel := context.WithTimeout(ctx, servicesTimeout)
		last, err := o.services(limit)
		cancel()
		if err == nil {
			o.read = now
		} else {
			o.log.DebugContext(ctx, "ranges of the Services: not known", "err", err)
		}
		if err == nil || o.last == nil {
			o.last = last
		}
	}
	nodes := o.nodes()
	if len(nodes) == 0 {
		return nil
	}
	all := append([]pool.Occupied{}, o.last...) // not nil, even if no node has an address
	for _, n := range nodes {
		all = append(all, n.Occupied()...)
	}
	return all
}
