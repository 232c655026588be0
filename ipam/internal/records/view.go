// SPDX-License-Identifier: Apache-2.0

package records

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/internal/failure"
	"github.com/allod/allod/ipam/pool"
)

// View has the objects that operators configure: settings, pools, reservations. It is read once per
// request and never written to the store (INV-12).
type View struct {
	Config       datastore.Config
	Pools        []pool.Pool
	Reservations []pool.Reservation
	IsLive       bool // read consistently

	granted      bool                         // see Granted
	unassignable map[string]pool.Unassignable // by pool name, made on first use
}

// ReadCachedView is ReadView from the cache, if the store has one. An object that is missing in the view
// may exist (INV-10).
func (c *Store) ReadCachedView(ctx context.Context) (*View, error) {
	return c.ReadView(ctx, datastore.Query{MayBeStale: true})
}

// ReadView lists the configuration, the pools and the reservations with q. The pools are sorted by
// [pool.ByActivation], and the gateways of the parts of a split count as reserved.
func (c *Store) ReadView(ctx context.Context, q datastore.Query) (*View, error) {
	v := &View{Config: datastore.ConfigDefaults()}
	configs, err := c.Config.List(ctx, q)
	if err != nil {
		return nil, fmt.Errorf("list IPAM configurations: %w", err)
	}
	for _, e := range configs { // there is one at most
		v.Config = e.Value
	}
	pools, err := c.Pools.List(ctx, q)
	if err != nil {
		return nil, fmt.Errorf("list IP pools: %w", err)
	}
	for _, e := range pools {
		v.Pools = append(v.Pools, e.Value)
	}
	slices.SortStableFunc(v.Pools, pool.ByActivation)
	reservations, err := c.Reservations.List(ctx, q)
	if err != nil {
		return nil, fmt.Errorf("list IP reservations: %w", err)
	}
	for _, e := range reservations {
		v.Reservations = append(v.Reservations, e.Value)
	}
	v.Reservations = append(v.Reservations, pool.SuccessorGateways(v.Pools))
	return v, nil
}

// UnassignableIn returns the addresses of p that automatic assignment may not hand out to anybody (INV-13).
func (v *View) UnassignableIn(p pool.Pool) pool.Unassignable {
	u, ok := v.unassignable[p.Name]
	if !ok {
		// A selected pool has only the ranges of one request.
		if i := slices.IndexFunc(v.Pools, func(whole pool.Pool) bool { return whole.Name == p.Name }); i >= 0 {
			p.Spec.Ranges = v.Pools[i].Spec.Ranges
		}
		u = pool.NewUnassignable(p, v.Reservations)
		if v.unassignable == nil {
			v.unassignable = map[string]pool.Unassignable{}
		}
		v.unassignable[p.Name] = u
	}
	return u
}

// IsClosedByRangeCopy reports whether p has a copy of ranges that it lacks.
func (v *View) IsClosedByRangeCopy(p pool.Pool) bool {
	return slices.ContainsFunc(v.Reservations, func(r pool.Reservation) bool { return r.IsRangeCopy() && r.AppliesTo(p) })
}

// PoolOf returns the pool that a block or an affinity belongs to ([pool.OfBlock]). name is the pool that it
// names, or "" to go by the range alone. ok is false if no pool contains cidr.
func (v *View) PoolOf(name string, cidr netip.Prefix) (p pool.Pool, ok bool) {
	i := pool.OfBlock(v.Pools, name, cidr)
	if i < 0 {
		return pool.Pool{}, false
	}
	return v.Pools[i], true
}

// WithLabels returns b with its labels computed for pool p.
func (v *View) WithLabels(b block.Block, p pool.Pool) block.Block {
	u := v.UnassignableIn(p)
	return b.Relabel(p.Name, func(a netip.Addr) bool { return !u.Contains(a) })
}

// BlockOf returns the block that holds a, and the pool that contains it.
func (v *View) BlockOf(a netip.Addr) (pool.Pool, netip.Prefix, error) {
	for _, p := range v.Pools {
		if cidr, ok := p.BlockOf(a); ok {
			return p, cidr, nil
		}
	}
	return pool.Pool{}, netip.Prefix{}, fmt.Errorf("%w: no IPPool contains it", failure.ErrNotInPool)
}

// FindPool returns the pool of a name or CIDR.
func (v *View) FindPool(want string) (pool.Pool, error) {
	_, rangeName := pool.SplitReference(want)
	for _, p := range v.Pools {
		if rangeName == "" && p.Named([]string{want}) {
			return p, nil
		}
	}
	return pool.Pool{}, fmt.Errorf("%w: there is no IPPool with the name or CIDR %q", failure.ErrNoPool, want)
}

// FindPools returns the pools with the given names or CIDRs, each once. Without any it returns all pools,
// sorted by name.
func (v *View) FindPools(wants []string) ([]pool.Pool, error) {
	if len(wants) == 0 {
		return slices.SortedFunc(slices.Values(v.Pools), func(x, y pool.Pool) int { return strings.Compare(x.Name, y.Name) }), nil
	}
	var out []pool.Pool
	for _, w := range wants {
		p, err := v.FindPool(w)
		if err != nil {
			return nil, err
		}
		if !slices.ContainsFunc(out, func(o pool.Pool) bool { return o.Name == p.Name }) {
			out = append(out, p)
		}
	}
	return out, nil
}

// Granted returns a copy of v with these pools, which activation has accepted although it has not stored that yet.
func (v *View) Granted(pools []pool.Pool) *View {
	return &View{Config: v.Config, Pools: pools, Reservations: v.Reservations, granted: true, unassignable: map[string]pool.Unassignable{}}
}

// HasEvenBlocks reports whether all blocks in the range of p are known to have its blockSize.
func (v *View) HasEvenBlocks(p pool.Pool) bool { return v.granted || IsActive(p) }
