// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// excludedIn returns the addresses of p that automatic assignment must skip for this request: reserved
// addresses, gateways, addresses outside its ranges, and those that its interface or its host could not use
// (INV-13). p is a selected pool.
func (a *assigner) excludedIn(p pool.Pool) pool.Unassignable {
	key := p.Name
	for _, r := range p.Spec.Ranges { // a request may try several parts of one pool
		key += "/" + r.String()
	}
	u, ok := a.excluded[key]
	if !ok {
		spareFirst := a.req.SpareFirst && p.Family() == pool.V4
		u = a.view.unassignableIn(p).Within(p.Spec.Ranges).And(pool.Excluded{
			First: a.req.Segment || spareFirst, Last: a.req.Segment || a.req.SpareLast, OfBlock: a.req.BlockMask,
			Addrs: slices.Concat(a.req.HostAddrs, a.withheld),
		})
		if a.excluded == nil {
			a.excluded = make(map[string]pool.Unassignable)
		}
		a.excluded[key] = u
	}
	return u
}

// checkUsable returns ErrReserved if addr must not be assigned even to a request that names it: it is a
// special address of the interface's segment, or belongs to a node or to the range of Services. cidr is the
// block of addr.
func (a *assigner) checkUsable(p pool.Pool, cidr netip.Prefix, addr netip.Addr) error {
	prefix := p.Spec.CIDR
	if a.req.BlockMask {
		prefix = cidr
	}
	if role := pool.Role(prefix, addr); role != "" && a.req.Segment {
		return fmt.Errorf("%w: it is %s of %s, the interface's subnet; request another address", ErrReserved, role, prefix)
	}
	if role := p.FormerRole(addr); role != "" && a.req.Segment && !a.req.BlockMask {
		return fmt.Errorf("%w: it is %s, the subnet of the pods that started before the pool was widened; request another address", ErrReserved, role)
	}
	if slices.Contains(a.req.HostAddrs, addr) {
		return fmt.Errorf("%w: it is an address of node %s; request another address", ErrReserved, a.host.name())
	}
	if pool.BelongsToCluster(a.view.reservations, addr) {
		return fmt.Errorf("%w: it belongs to a node or to the Service CIDR; request another address", ErrReserved)
	}
	return nil
}

// hasFreeAddr reports whether b has a free address for the request.
func (a *assigner) hasFreeAddr(p pool.Pool, b block.Block) bool {
	excluded := a.excludedIn(p)
	_, got := b.Allocate(a.req.blockRequest(1, a.client, func(addr netip.Addr) bool { return !excluded.Contains(addr) }))
	return len(got) > 0
}
