// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// view has the objects that operators configure: settings, pools, reservations. It is read once per
// request and never written to the store (INV-12).
type view struct {
	config       datastore.Config
	pools        []pool.Pool
	reservations []pool.Reservation
	live         bool                         // read consistently
	granted      bool                         // admission has accepted all pools, and not stored that yet
	unassignable map[string]pool.Unassignable // by pool name, made on first use
}

// readCachedView is readView from the cache, if the store has one. An object that is missing in the view
// may exist (INV-10).
func (c *Client) readCachedView(ctx context.Context) (*view, error) {
	return c.readView(ctx, datastore.Query{MayBeStale: true})
}

// readView lists the configuration, the pools and the reservations with q. The pools are sorted by
// [pool.ByAdmission], and the gateways of the parts of a split count as reserved.
func (c *Client) readView(ctx context.Context, q datastore.Query) (*view, error) {
	v := &view{config: datastore.ConfigDefaults(), unassignable: make(map[string]pool.Unassignable)}
	configs, err := c.store.Config.List(ctx, q)
	if err != nil {
		return nil, fmt.Errorf("list IPAM configurations: %w", err)
	}
	for _, e := range configs { // there is one at most
		v.config = e.Value
	}
	pools, err := c.store.Pools.List(ctx, q)
	if err != nil {
		return nil, fmt.Errorf("list IP pools: %w", err)
	}
	for _, e := range pools {
		v.pools = append(v.pools, e.Value)
	}
	slices.SortStableFunc(v.pools, pool.ByAdmission)
	reservations, err := c.store.Reservations.List(ctx, q)
	if err != nil {
		return nil, fmt.Errorf("list IP reservations: %w", err)
	}
	for _, e := range reservations {
		v.reservations = append(v.reservations, e.Value)
	}
	v.reservations = append(v.reservations, pool.SuccessorGateways(v.pools))
	return v, nil
}

// unassignableIn returns the addresses of p that automatic assignment may not hand out to anybody (INV-13).
func (v *view) unassignableIn(p pool.Pool) pool.Unassignable {
	u, ok := v.unassignable[p.Name]
	if !ok {
		// A selected pool has only the ranges of one request.
		if i := slices.IndexFunc(v.pools, func(whole pool.Pool) bool { return whole.Name == p.Name }); i >= 0 {
			p.Spec.Ranges = v.pools[i].Spec.Ranges
		}
		u = pool.NewUnassignable(p, v.reservations)
		v.unassignable[p.Name] = u
	}
	return u
}

// isClosedByGuard reports whether p has the guard of ranges that it lacks.
func (v *view) isClosedByGuard(p pool.Pool) bool {
	return slices.ContainsFunc(v.reservations, func(r pool.Reservation) bool { return r.IsGuard() && r.AppliesTo(p) })
}

// poolOf returns the pool that a block or an affinity belongs to ([pool.OfBlock]). name is the pool that it
// names, or "" to go by the range alone. ok is false if no pool contains cidr.
func (v *view) poolOf(name string, cidr netip.Prefix) (p pool.Pool, ok bool) {
	i := pool.OfBlock(v.pools, name, cidr)
	if i < 0 {
		return pool.Pool{}, false
	}
	return v.pools[i], true
}

// withLabels returns b with its labels computed for pool p.
func (v *view) withLabels(b block.Block, p pool.Pool) block.Block {
	u := v.unassignableIn(p)
	return b.Relabel(p.Name, func(a netip.Addr) bool { return !u.Contains(a) })
}

// Config returns the stored configuration, or the defaults if there is none. If the stored one
// breaks a rule, its Validate names the field (see datastore.Config.Safe). Config never writes
// (INV-12).
func (c *Client) Config(ctx context.Context) (datastore.Config, error) {
	e, err := c.store.Config.Get(ctx, datastore.DefaultConfig)
	switch {
	case errors.Is(err, datastore.ErrNotFound):
		return datastore.ConfigDefaults(), nil
	case err != nil:
		return datastore.Config{}, fmt.Errorf("read IPAM configuration %q: %w", datastore.DefaultConfig, err)
	}
	return e.Value, nil
}

// blockOf returns the block that holds a, and the pool that contains it.
func (v *view) blockOf(a netip.Addr) (pool.Pool, netip.Prefix, error) {
	for _, p := range v.pools {
		if cidr, ok := p.BlockOf(a); ok {
			return p, cidr, nil
		}
	}
	return pool.Pool{}, netip.Prefix{}, fmt.Errorf("%w: no IPPool contains it", ErrNotInPool)
}

// findPool returns the pool of a name or CIDR.
func (v *view) findPool(want string) (pool.Pool, error) {
	_, rangeName := pool.SplitReference(want)
	for _, p := range v.pools {
		if rangeName == "" && p.Named([]string{want}) {
			return p, nil
		}
	}
	return pool.Pool{}, fmt.Errorf("%w: there is no IPPool with the name or CIDR %q", ErrNoPool, want)
}

// findPools returns the pools with the given names or CIDRs, each once. Without any it returns all pools,
// sorted by name.
func (v *view) findPools(wants []string) ([]pool.Pool, error) {
	if len(wants) == 0 {
		return slices.SortedFunc(slices.Values(v.pools), func(x, y pool.Pool) int { return strings.Compare(x.Name, y.Name) }), nil
	}
	var out []pool.Pool
	for _, w := range wants {
		p, err := v.findPool(w)
		if err != nil {
			return nil, err
		}
		if !slices.ContainsFunc(out, func(o pool.Pool) bool { return o.Name == p.Name }) {
			out = append(out, p)
		}
	}
	return out, nil
}
