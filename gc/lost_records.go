// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"iter"
	"maps"
	"net/netip"
	"slices"
	"time"

	"go4.org/netipx"

	"github.com/allod/allod/gc/internal/owner"
	"github.com/allod/allod/internal/usage"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// ReportFacts are Facts that know which addresses the pods report.
type ReportFacts interface {
	// Reported yields a Holder for each wanted address of a pod that has not finished. Its Owner has no
	// network and no sandbox. If current is false, pods may be missing.
	Reported(wanted func(netip.Addr) bool) (holders iter.Seq[Holder], current bool)
}

// losses has the ranges that the collector must compare with the pods: those with a sign of lost records, and the
// addresses of late reports and contested records. It compares no others. A pod's status is late, so a constant
// comparison would record addresses again that a DEL or an operator has just released.
type losses struct {
	ranges  []netip.Prefix // to compare
	hasSign bool           // some of the ranges come from a sign of a loss, and not from a single report or record
	// nodes had addresses in deleted or replaced blocks. Their agents do not watch blocks. The value is
	// an address in one such block.
	nodes map[string]netip.Addr
	// contested are reported addresses that are recorded for another owner. They are compared again
	// when the record changes, and instead of a release.
	contested map[netip.Addr]contest
	// leaked has those of the contested records that a pass would have released.
	leaked map[netip.Addr]Leak
	// released has the times at which pods have given up addresses since the last loss in their range.
	released map[podAddress]time.Time
}

// silentAfter is the time after which Kubernetes has noticed that a kubelet reports nothing.
const silentAfter = time.Minute

// contest is about one record of an address that another pod reports.
type contest struct {
	seq   uint64    // of the record
	since time.Time // by the clock of this process
}

// noteSign notes a sign that a range lacks records.
func (l *losses) noteSign(cidr netip.Prefix) {
	l.addRange(cidr)
	l.hasSign = true
}

// noteLoss is noteSign for a range whose blocks may have lost writes, such as an allocation that followed a release.
func (l *losses) noteLoss(cidr netip.Prefix) {
	l.noteSign(cidr)
	maps.DeleteFunc(l.released, func(k podAddress, _ time.Time) bool { return cidr.Contains(k.addr) })
}

func (l *losses) addRange(cidr netip.Prefix) {
	if !slices.Contains(l.ranges, cidr) {
		l.ranges = append(l.ranges, cidr)
	}
}

func (l *losses) addAddr(addr netip.Addr) { l.addRange(netip.PrefixFrom(addr, addr.BitLen())) }

// addAllRanges is for a watch that has started again. Anything may have happened while it was broken.
func (l *losses) addAllRanges() {
	l.noteLoss(netip.PrefixFrom(netip.IPv4Unspecified(), 0))
	l.noteLoss(netip.PrefixFrom(netip.IPv6Unspecified(), 0))
}

// watchBlock calls ApplyBlock, and first notes the ranges that must be compared with the pods: all ranges after the
// watch has started, a block in use that was deleted or replaced, and a contested address whose record has changed.
func (s *State) watchBlock(c datastore.Change[netip.Prefix, block.Block]) {
	cidr, after := c.Entry.Key, c.Entry.Value
	if c.Kind == datastore.Synced {
		s.losses.addAllRanges()
	}
	before := s.blocks.items[cidr]
	if before != nil && !before.vacant {
		isReplaced := before.uid != c.Entry.UID || after.Seq < before.seq // by a new block, or by an older copy
		if c.Kind == datastore.Deleted || isReplaced {
			s.losses.noteLoss(cidr)
			for i := range before.held {
				s.losses.nodes[before.held[i].slot().Active.Node] = cidr.Addr()
			}
		} else {
			s.losses.noteReleases(before, after, time.Now())
		}
	}
	for addr, contest := range s.losses.contested {
		if !cidr.Contains(addr) {
			continue
		}
		if slot, _ := after.Slot(addr); slot.State != block.Allocated || slot.Seq != contest.seq {
			delete(s.losses.contested, addr)
			s.losses.addAddr(addr)
		}
	}
	s.ApplyBlock(c)
}

// watchAffinity is ApplyAffinity, and notes a confirmed affinity that has vanished without a release.
func (s *State) watchAffinity(c datastore.Change[datastore.AffinityKey, datastore.Affinity]) {
	switch {
	case c.Kind == datastore.Synced:
		s.losses.addAllRanges()
	case c.Kind == datastore.Deleted && c.Entry.Value.State == datastore.Confirmed:
		s.losses.noteLoss(c.Entry.Key.CIDR)
	}
	s.ApplyAffinity(c)
}

// watchPool calls ApplyPool, and notes the range of a new pool for a comparison with the pods, once the pool has a
// status. Activating a pool records the addresses that pods have in it, but not if the pool is disabled or an older
// version has activated it. The new part of a widened pool is noted too, and a pool with a new gateway, for the pods
// that have started since its admission looked.
func (s *State) watchPool(c datastore.Change[string, pool.Pool]) {
	before, after := s.pools.items[c.Entry.Key], c.Entry.Value
	isNew := before.UID != after.UID || before.Status.ObservedGeneration == 0
	hasNewGateway := before.Spec.Gateway != after.Spec.Gateway
	if c.Kind == datastore.Put && (isNew || hasNewGateway) && after.Status.ObservedGeneration != 0 {
		s.losses.noteSign(after.Spec.CIDR)
	}
	if c.Kind == datastore.Put && !isNew {
		var added netipx.IPSetBuilder
		added.AddPrefix(after.Spec.CIDR)
		added.RemovePrefix(before.Spec.CIDR)
		set, _ := added.IPSet() // an invalid CIDR adds nothing
		for _, cidr := range set.Prefixes() {
			s.losses.noteSign(cidr)
		}
	}
	s.ApplyPool(c)
}

// heldAt returns the allocation of an address in the pools, or nil.
func (s *State) heldAt(addr netip.Addr, pools []pool.Pool) *packedSlot {
	for _, p := range pools {
		cidr, _ := p.BlockOf(addr)
		r := s.blocks.items[cidr]
		if r == nil {
			continue
		}
		if i := slices.IndexFunc(r.held, func(h packedSlot) bool { return h.ordinal == ordinalOf(addr, cidr) }); i >= 0 {
			return &r.held[i]
		}
	}
	return nil
}

// missingRecord is a record that the watches have found missing.
type missingRecord struct {
	ipam.Booking
	leakedFor Reason // why a pass would have released the record that the booking replaces, or ""
	// mustWait says that a kubelet may have failed unnoticed. Then the report may be old, and a pod that reports
	// nothing or was deleted by force may have the address.
	mustWait bool
}

// hasEnded reports whether a pod has ended, by its presence and that of its node.
func hasEnded(node, pod Presence) bool {
	fate := FateOf(node, pod)
	return fate == vmipam.Ended || fate == vmipam.Ending
}

// findUnrecorded returns the bookings for the wanted addresses that are in use and not recorded for their users.
//
// A booking replaces a record if [usage.Use.Displace] says so. An address that is recorded for another owner is noted
// as contested.
func (s *State) findUnrecorded(reported iter.Seq[ipam.Booking], wanted func(netip.Addr) bool, pools []pool.Pool, f Facts, now time.Time) (missing []missingRecord) {
	earlier := maps.Clone(s.losses.contested)
	maps.DeleteFunc(s.losses.contested, func(addr netip.Addr, _ contest) bool { return wanted(addr) })
	for booking := range reported {
		if !wanted(booking.Addr) {
			continue
		}
		var slot block.Slot
		record := s.heldAt(booking.Addr, pools)
		if record != nil {
			slot = record.slot()
		}
		u := usage.OfBooking(booking)
		relation := u.Compare(slot)
		if relation == usage.Unrecorded {
			missing = append(missing, missingRecord{Booking: booking})
		}
		if relation != usage.OfAnother || !u.IsOfPod() {
			continue // Only its node's agent can complete a record.
		}
		holder, leak := record.holder(booking.Addr), s.losses.leaked[booking.Addr]
		if leak.Slot.Seq != record.seq {
			leak = Leak{} // it was an earlier record
		}
		facts := usage.Facts{
			HavePodsEnded: owner.IsPod(holder.Type) && hasEnded(f.Node(holder.Node), f.Owners(holder)[0]),
			HasLeaked:     leak.Reason != "",
		}
		// The last report of a silent node may be older than the sticky pod in the record.
		u.IsGuess = u.IsGuess || (slot.IsSticky() && f.Node(u.Owner.Node) == Silent)
		c, wasContested := earlier[booking.Addr]
		if !wasContested || c.seq != record.seq {
			c = contest{record.seq, now}
		}
		s.losses.contested[booking.Addr] = c
		if _, displaces := u.Displace(slot, facts); displaces {
			booking.Replaces = record.seq
			isUrgent := facts.HasLeaked || slot.Retained() // the address could go to a further pod
			missing = append(missing, missingRecord{booking, leak.Reason, !isUrgent && now.Sub(c.since) < silentAfter})
		}
	}
	maps.DeleteFunc(s.losses.leaked, func(addr netip.Addr, _ Leak) bool { return wanted(addr) })
	return missing
}

// findUnroutedNodes returns the nodes that have a wanted block in use, but no confirmed affinity for it. It leaves
// out the nodes that are gone.
func (s *State) findUnroutedNodes(wanted func(netip.Prefix) bool, f Facts) (nodes []string) {
	for cidr, r := range s.blocks.items {
		node := hostOf(r.affinity)
		if node == "" || r.vacant || !wanted(cidr) || f.Node(node) == Absent {
			continue
		}
		if s.affinities.items[datastore.AffinityKey{Owner: r.affinity, CIDR: cidr}].State != datastore.Confirmed {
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
	for k, a := range s.affinities.items {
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

// isStillUsed reports whether an affinity without a block must stay, because pods of its node may have
// addresses in the range. The affinity routes them, and keeps other nodes from creating the block.
func (p *pass) isStillUsed(k datastore.AffinityKey) bool {
	reports, ok := p.facts.(ReportFacts)
	node := hostOf(k.Owner)
	if !ok || node == "" {
		return false
	}
	if is := p.node(node).Presence; is == Absent || is == OutOfService {
		return false
	}
	if p.reported == nil {
		p.reported = map[string][]netip.Addr{}
		holders, current := reports.Reported(func(netip.Addr) bool { return true })
		for h := range holders {
			p.reported[h.Node] = append(p.reported[h.Node], h.Addr)
		}
		p.reportsUnknown = !current
	}
	return p.reportsUnknown || slices.ContainsFunc(p.reported[node], k.CIDR.Contains)
}
