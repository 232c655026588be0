// SPDX-License-Identifier: Apache-2.0

package search

import (
	"net/netip"

	"github.com/allod/allod/internal/rules/permit"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// PermitFor returns the request as the rules of package permit see it, for one family.
func (s *Searcher) PermitFor(family pool.Family) permit.Request {
	r := s.ToPermit(family)
	r.Reservations = s.home.View.Reservations
	return r
}

// Judge decides whether the request may have addr of the pool p in this way.
func (s *Searcher) Judge(p pool.Pool, addr netip.Addr, way permit.Way) permit.Verdict {
	return s.PermitFor(pool.FamilyOf(addr)).Judge(p, addr, way)
}

// excludedIn returns the addresses of p that automatic assignment must skip for this request: those that it may not
// have, and those that are in use without a record. p is a selected pool.
func (s *Searcher) excludedIn(p pool.Pool) pool.Unassignable {
	key := p.Name
	for _, r := range p.Spec.Ranges { // a request may try several parts of one pool
		key += "/" + r.String()
	}
	if s.excluded == nil || s.excludedBy != s.home.View {
		s.excluded, s.excludedBy = map[string]pool.Unassignable{}, s.home.View
	}
	u, ok := s.excluded[key]
	if !ok {
		u = s.excludeWith(p, s.withheld)
		s.excluded[key] = u
	}
	return u
}

func (s *Searcher) excludeWith(p pool.Pool, withheld []netip.Addr) pool.Unassignable {
	return s.PermitFor(p.Family()).Skipped(p, s.home.View.UnassignableIn(p)).And(pool.Excluded{Addrs: withheld})
}

// countFree returns the number of free addresses in b that the request may have.
func (s *Searcher) countFree(p pool.Pool, b block.Block) (n int) {
	excluded := s.excludedIn(p)
	for addr := range b.Free() {
		if !excluded.Contains(addr) {
			n++
		}
	}
	return n
}
