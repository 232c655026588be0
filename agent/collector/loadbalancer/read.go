// SPDX-License-Identifier: Apache-2.0

package loadbalancer

import (
	"context"
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"time"

	"github.com/allod/allod/agent/collector/loadbalancer/plan"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// setup has the objects that concern all Services. A change of them needs a full pass.
type setup struct {
	cooldown     time.Duration
	pools        []pool.Pool
	reservations []pool.Reservation
}

func (c *Controller) readSetup(ctx context.Context) (s setup, err error) {
	configs, err := listValues(ctx, c.Store.Config)
	if err != nil {
		return s, fmt.Errorf("list IPAM configurations: %w", err)
	}
	for _, config := range configs { // there is one at most
		s.cooldown = config.IPCooldown
	}
	if s.pools, err = listValues(ctx, c.Store.Pools); err != nil {
		return s, fmt.Errorf("list IP pools: %w", err)
	}
	if s.reservations, err = listValues(ctx, c.Store.Reservations); err != nil {
		return s, fmt.Errorf("list IP reservations: %w", err)
	}
	return s, nil
}

// equal reports whether both lead to the same decisions.
func (s setup) equal(o setup) bool {
	if s.cooldown != o.cooldown || !reflect.DeepEqual(s.pools, o.pools) {
		return false
	}
	// DeepEqual does not look into two slices that share their array, so unchanged nodes cost nothing.
	return reflect.DeepEqual(s.reservations, o.reservations) || reflect.DeepEqual(s.reservationsForServices(), o.reservationsForServices())
}

// reservationsForServices returns the reservations without the addresses of nodes that are in no pool for Services.
func (s setup) reservationsForServices() []pool.Reservation {
	isElsewhere := func(cidr netip.Prefix) bool {
		return !slices.ContainsFunc(s.pools, func(p pool.Pool) bool { return p.Spec.CIDR.Overlaps(cidr) && plan.ForServices(p) })
	}
	out := slices.Clone(s.reservations)
	for i, r := range out {
		if r.IsPartOf(pool.ClusterReservation) {
			inPools := slices.DeleteFunc(slices.Clone(r.CIDRs), isElsewhere)
			out[i].CIDRs = slices.SortedFunc(slices.Values(inPools), netip.Prefix.Compare)
		}
	}
	return out
}

// readState returns the state for a full pass. Every list is consistent, so no decision rests on a cache that
// lags (INV-14, case L3).
func (c *Controller) readState(ctx context.Context, given setup) (s plan.State, err error) {
	s.Cooldown, s.Pools, s.Reservations = given.cooldown, given.pools, given.reservationsForServices()
	if s.Intents, err = c.Store.Handles.List(ctx, datastore.Query{}); err != nil {
		return s, fmt.Errorf("list IPAM handles: %w", err)
	}
	if s.Blocks, err = c.listBlocks(ctx, s.Pools); err != nil {
		return s, fmt.Errorf("list the blocks of Services: %w", err)
	}
	if s.Services, err = c.Client.Services(ctx); err != nil { // last, see plan.State
		return s, err
	}
	s.Settings, s.NamespaceLabels, s.Now, s.Released = c.Settings, c.Client.NamespaceLabels, c.Clock.Now(), c.released
	return s, nil
}

// listBlocks lists the blocks for [plan.State]. It selects them by the label that names their pool, because
// the blocks of pods are far more numerous and are not needed.
func (c *Controller) listBlocks(ctx context.Context, pools []pool.Pool) ([]plan.BlockEntry, error) {
	names := c.watch.poolNames()
	for _, p := range pools {
		if plan.ForServices(p) {
			names = append(names, p.Name)
		}
	}
	slices.Sort(names)
	switch {
	case len(names) == 0:
		return nil, nil
	case names[0] == "": // a block has lost its label, so only a list of all blocks finds it
		names = nil
	}
	return c.Store.Blocks.List(ctx, datastore.Query{Pools: slices.Compact(names), Strict: true})
}

func listValues[V any](ctx context.Context, t datastore.Table[string, V]) (out []V, err error) {
	list, err := t.List(ctx, datastore.Query{})
	for _, e := range list {
		out = append(out, e.Value)
	}
	return out, err
}
