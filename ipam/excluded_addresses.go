// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"cmp"
	"net/netip"

	"github.com/allod/allod/internal/permit"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// permitFor returns the request as the rules of package permit see it, for one family.
func (a *assigner) permitFor(family pool.Family) permit.Request {
	requested := a.req.Pools4
	if family == pool.V6 {
		requested = a.req.Pools6
	}
	return permit.Request{
		Requested: requested, Use: cmp.Or(a.req.Use, pool.UseWorkload), Namespace: a.req.Namespace, Owner: a.req.ownerForSelectors(),
		Segment: a.req.Segment, BlockMask: a.req.BlockMask, SpareFirst: a.req.SpareFirst, SpareLast: a.req.SpareLast,
		Host: a.host.name(), HostAddrs: a.req.HostAddrs, Reservations: a.view.reservations,
	}
}

// judge decides whether the request may have addr of the pool p in this way.
func (a *assigner) judge(p pool.Pool, addr netip.Addr, way permit.Way) permit.Verdict {
	return a.permitFor(pool.FamilyOf(addr)).Judge(p, addr, way)
}

// excludedIn returns the addresses of p that automatic assignment must skip for this request: those that it may not
// have, and those that are in use without a record. p is a selected pool.
func (a *assigner) excludedIn(p pool.Pool) pool.Unassignable {
	key := p.Name
	for _, r := range p.Spec.Ranges { // a request may try several parts of one pool
		key += "/" + r.String()
	}
	u, ok := a.excluded[key]
	if !ok {
		u = a.permitFor(p.Family()).Skipped(p, a.view.unassignableIn(p)).And(pool.Excluded{Addrs: a.withheld})
		if a.excluded == nil {
			a.excluded = make(map[string]pool.Unassignable)
		}
		a.excluded[key] = u
	}
	return u
}

// hasFreeAddr reports whether b has a free address for the request.
func (a *assigner) hasFreeAddr(p pool.Pool, b block.Block) bool {
	excluded := a.excludedIn(p)
	_, got := b.Allocate(a.req.blockRequest(1, a.client, func(addr netip.Addr) bool { return !excluded.Contains(addr) }))
	return len(got) > 0
}
