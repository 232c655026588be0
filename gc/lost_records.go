// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"iter"
	"maps"
	"net/netip"
	"slices"

	"go4.org/netipx"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/rules/usage"
	"github.com/allod/allod/internal/storewatch"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// ReportLookup is an [OwnerLookup] that knows which addresses the pods report.
type ReportLookup interface {
	// Reported yields a Holder for each wanted address of a pod that has not finished. Its Owner has no
	// network and no sandbox. If current is false, pods may be missing.
	Reported(wanted func(netip.Addr) bool) (holders iter.Seq[owner.Holder], current bool)
}

// losses has the ranges with a sign of lost records.
type losses struct {
	ranges []netip.Prefix // to compare
	signs  int            // the number of signs so far
	// nodes had addresses in deleted or replaced blocks. Their agents do not watch blocks. The value is
	// an address in one such block.
	nodes map[string]netip.Addr
	// waiting are addresses of devices and tunnels that the last comparison could not record.
	waiting     []netip.Addr
	wasCompared bool // a comparison has set waiting
}

// noteSign notes a sign that a range lacks records.
func (l *losses) noteSign(cidr netip.Prefix) {
	l.addRange(cidr)
	l.signs++
}

func (l *losses) addRange(cidr netip.Prefix) {
	if !slices.Contains(l.ranges, cidr) {
		l.ranges = append(l.ranges, cidr)
	}
}

// addAllRanges is for a watch that has started again. Anything may have happened while it was broken.
func (l *losses) addAllRanges() {
	l.noteSign(netip.PrefixFrom(netip.IPv4Unspecified(), 0))
	l.noteSign(netip.PrefixFrom(netip.IPv6Unspecified(), 0))
}

// noteBlock notes the ranges that must be compared with the pods: all ranges after a list, and a block in use that
// was deleted, or replaced by a new block or an older copy.
func (l *losses) noteBlock(e blockEvent) {
	switch before := e.Before; {
	case e.Kind == storewatch.Listed, e.Kind == storewatch.ListedAgain:
		l.addAllRanges()
	case before == nil || before.vacant:
	case e.Kind == storewatch.Deleted, e.After.uid != before.uid, e.After.seq < before.seq:
		l.noteSign(e.Key)
		for i := range before.held {
			l.nodes[before.held[i].slot().Active.Node] = e.Key.Addr()
		}
	}
}

// noteAffinity notes all ranges after a list, and a confirmed affinity that has vanished without a release.
func (l *losses) noteAffinity(e affinityEvent) {
	switch {
	case e.Kind == storewatch.Listed, e.Kind == storewatch.ListedAgain:
		l.addAllRanges()
	case e.Kind == storewatch.Deleted && e.Before.State == datastore.Confirmed:
		l.noteSign(e.Key.CIDR)
	}
}

// notePool notes the range of a new pool for a comparison with the pods, once the pool has a status. Activating a
// pool records the addresses that pods have in it, but not if the pool is disabled, and a stored pool may be active without
// them. The new part of a widened pool is noted too, and a pool with a new gateway, for the pods that have started
// since its activation looked.
func (l *losses) notePool(before, after pool.Pool) {
	isNew := before.UID != after.UID || before.Status.ObservedGeneration == 0
	hasNewGateway := before.Spec.Gateway != after.Spec.Gateway
	if (isNew || hasNewGateway) && after.Status.ObservedGeneration != 0 {
		l.addRange(after.Spec.CIDR)
	}
	if !isNew {
		var added netipx.IPSetBuilder
		added.AddPrefix(after.Spec.CIDR)
		added.RemovePrefix(before.Spec.CIDR)
		set, _ := added.IPSet() // an invalid CIDR adds nothing
		for _, cidr := range set.Prefixes() {
			l.addRange(cidr)
		}
	}
}

// slotAt is heldAt, with the zero Slot for a free address.
func (s *State) slotAt(addr netip.Addr, pools []pool.Pool) block.Slot {
	if h := s.heldAt(addr, pools); h != nil {
		return h.slot()
	}
	return block.Slot{}
}

// heldAt returns the allocation of an address in the pools, or nil.
func (s *State) heldAt(addr netip.Addr, pools []pool.Pool) *packedSlot {
	for i := range pools {
		if !pools[i].Spec.CIDR.Contains(addr) {
			continue
		}
		cidr, _ := pools[i].BlockOf(addr)
		r := s.blocks.Items[cidr]
		if r == nil {
			continue
		}
		ordinal := ordinalOf(addr, cidr)
		for j := range r.held {
			if r.held[j].ordinal == ordinal {
				return &r.held[j]
			}
		}
	}
	return nil
}

// findUnrecorded returns the bookings for the wanted addresses that are in use and free. It notes those as waiting
// that have another owner, or whose record would open a closed block.
func (s *State) findUnrecorded(inUse iter.Seq[ipam.Booking], wanted func(netip.Addr) bool, pools []pool.Pool, f OwnerLookup) (missing []ipam.Booking) {
	s.losses.waiting, s.losses.wasCompared = slices.DeleteFunc(s.losses.waiting, wanted), true
	closed := s.listClosed(f)
	for booking := range inUse {
		if !wanted(booking.Addr) {
			continue
		}
		u := usage.OfBooking(booking)
		// A caller whose InUse yields sandboxes has no agents that would open the block.
		isClosed := func(k datastore.AffinityKey) bool { return !u.IsOfSandbox() && k.CIDR.Contains(u.Addr) }
		switch relation := u.Compare(s.slotAt(u.Addr, pools)); {
		case relation == usage.Unrecorded && !slices.ContainsFunc(closed, isClosed):
			missing = append(missing, booking)
		case relation == usage.Unrecorded, relation == usage.OfAnother && u.IsOfPod():
			s.losses.waiting = append(s.losses.waiting, u.Addr)
		}
	}
	return missing
}

// findUnroutedNodes returns the nodes that have a wanted block in use, but no confirmed affinity for it. It leaves
// out the nodes that are gone.
func (s *State) findUnroutedNodes(wanted func(netip.Prefix) bool, f OwnerLookup) (nodes []string) {
	for cidr, r := range s.blocks.Items {
		node := hostOf(r.affinity)
		if node == "" || r.vacant || !wanted(cidr) || f.Node(node) == owner.Absent {
			continue
		}
		if s.affinities.Items[datastore.AffinityKey{Owner: r.affinity, CIDR: cidr}].State != datastore.Confirmed {
			nodes = append(nodes, node)
		}
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

// findAffinities returns the confirmed affinities by which the agents of losses.nodes can be told: one of the node's
// own, or that of the lost block if the node has only borrowed addresses.
func (s *State) findAffinities(nodes map[string]netip.Addr) (keys []datastore.AffinityKey) {
	untold := maps.Clone(nodes)
	var rest []datastore.AffinityKey
	for k, a := range s.affinities.Items {
		node := hostOf(k.Owner)
		switch _, isUntold := untold[node]; {
		case a.State != datastore.Confirmed:
		case node != "" && isUntold:
			delete(untold, node)
			keys = append(keys, k)
		default:
			rest = append(rest, k)
		}
	}
	delete(untold, "") // an address without a node has no agent
	borrowed := slices.Collect(maps.Values(untold))
	return append(keys, slices.DeleteFunc(rest, func(k datastore.AffinityKey) bool { return !slices.ContainsFunc(borrowed, k.CIDR.Contains) })...)
}

// isClosed reports whether k is the affinity of a lost block that its node has yet to write again. Only that node knows
// which addresses are in use. The affinity routes them, and keeps other nodes from taking new ones, so it must stay.
func (s *State) isClosed(k datastore.AffinityKey, f OwnerLookup) bool {
	r, node := s.blocks.Items[k.CIDR], hostOf(k.Owner)
	if (r != nil && !r.affinity.IsZero()) || node == "" || s.affinities.Items[k].State != datastore.Confirmed {
		return false
	}
	_, isCluster := f.(ReportLookup)
	is := f.Node(node)
	return isCluster && is != owner.Absent && is != owner.OutOfService
}

// isAbandoned reports whether nothing shows that a closed block is in use, although its pods would have reported by now. A
// node without an agent never writes the block again, and no node does in a pool that is being deleted.
func (p *pass) isAbandoned(k datastore.AffinityKey, a datastore.Affinity) bool {
	reports, ok := p.owners.(ReportLookup)
	if !ok || (!p.state.pools.Items[a.Pool].Deleting && p.node(hostOf(k.Owner)).Presence != owner.Present) {
		return false
	}
	if p.reported == nil {
		holders, isCurrent := reports.Reported(netip.Addr.IsValid)
		if !isCurrent {
			return false
		}
		p.reported = map[string][]netip.Addr{}
		for h := range holders {
			p.reported[h.Node] = append(p.reported[h.Node], h.Addr)
		}
	}
	return !slices.ContainsFunc(p.reported[hostOf(k.Owner)], k.CIDR.Contains)
}

func (s *State) listClosed(f OwnerLookup) (keys []datastore.AffinityKey) {
	for k := range s.affinities.Items {
		if s.isClosed(k, f) {
			keys = append(keys, k)
		}
	}
	return keys
}
