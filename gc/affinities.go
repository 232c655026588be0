// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"cmp"
	"maps"
	"math"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/rules/subnets"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

const (
	// longestRequest is the time for which the collector ignores an affinity that disagrees with its block,
	// because a request may still be at work on both. An ADD has 90 s, and 10 s to undo its writes.
	longestRequest = 3 * time.Minute
	// collectDelay is the time after a cooldown for which the collector ignores the addresses, because the
	// next assignment from the block frees them in the same write.
	collectDelay = time.Minute
	// clockError is the largest normal difference between two clocks. If a release time lies
	// further in the future, a clock was wrong.
	clockError = 10 * time.Second
)

// aged is an item of a Plan, with the time since there has been a reason for it.
type aged[T any] struct {
	item T
	age  time.Duration
}

// limitToBatch sorts list, the oldest first, and returns up to Batch items. If there are more, it marks the Plan
// as cut, and each Plan starts at a later item, so that a thousand failures do not stop the rest (case D15).
func limitToBatch[T any](p *pass, list []aged[T], breakTie func(x, y T) int) []T {
	slices.SortFunc(list, func(x, y aged[T]) int { return cmp.Or(-cmp.Compare(x.age, y.age), breakTie(x.item, y.item)) })
	n := min(len(list), Batch)
	from := 0
	if len(list) > Batch {
		p.plan.Cut = true
		from = (p.state.plans * Batch) % len(list)
	}
	var out []T
	for i := range n {
		out = append(out, list[(from+i)%len(list)].item)
	}
	return out
}

// timeSinceFirstSeen returns the time since a pass first saw k, and carries the time of that first sight over to
// the next pass. If a pass does not ask about k, the time is forgotten.
func (p *pass) timeSinceFirstSeen(k idleID) time.Duration {
	t, ok := p.state.idle[k]
	if !ok {
		t = p.now
	}
	p.idle[k] = t
	return p.now.Sub(t)
}

// planCollection plans to free the cooled addresses of blocks that nobody writes to, and to delete empty blocks
// without an affinity (case E6).
func (p *pass) planCollection() {
	var due []aged[netip.Prefix]
	for _, r := range p.state.blocks.Items {
		if r.closed {
			continue
		}
		age, isInFuture := p.cooledFor(r)
		hasCooledDown := len(r.cooling) > 0 && age >= p.collectAfter()
		isAbandoned := r.affinity.IsZero() && r.vacant && age >= 0 // no affinity, no allocation, no running cooldown
		switch {
		case isInFuture, hasCooledDown: // collecting lowers a release time that lies in the future
			due = append(due, aged[netip.Prefix]{r.cidr, age})
		case isAbandoned:
			if unused := p.timeSinceFirstSeen(idleID{block: r.uid, seq: r.seq}); unused >= longestRequest || p.isPoolDeleting(r) {
				due = append(due, aged[netip.Prefix]{r.cidr, unused})
			}
		}
	}
	p.plan.Collect = limitToBatch(p, due, netip.Prefix.Compare)
}

// collectAfter returns collectDelay, or the grace period if that is shorter. A cooled address still names its
// last owner, and a short grace period asks for the records of deleted owners to disappear soon.
func (p *pass) collectAfter() time.Duration {
	if p.policy.Grace <= 0 {
		return collectDelay
	}
	return min(collectDelay, max(p.policy.Grace, minPassInterval))
}

// cooledFor returns the time since the last cooldown in a block has ended. It is negative while an address
// cools, and the longest duration if the block has no released address. isInFuture reports a release time in
// the future, because a clock was wrong (case C10).
func (p *pass) cooledFor(r *blockRecord) (age time.Duration, isInFuture bool) {
	age = math.MaxInt64
	for _, c := range r.cooling {
		age = min(age, c.sinceCooldownEnd(p.storeNow, p.cooldown))
		isInFuture = isInFuture || time.UnixMilli(c.released).After(p.storeNow.Add(clockError))
	}
	return age, isInFuture
}

// isFree reports whether no address of a block is allocated or still cooling.
func (p *pass) isFree(r *blockRecord) bool {
	age, isInFuture := p.cooledFor(r)
	return r.vacant && !r.closed && !isInFuture && age >= 0
}

// isPoolDeleting reports whether the pool of a block is being deleted.
func (p *pass) isPoolDeleting(r *blockRecord) bool {
	i := p.poolOf(r)
	return i >= 0 && p.pools[i].Deleting
}

// mayGetAnotherPool reports whether a pool that is not being deleted contains a block. A pass can see the deletion of a
// renamed pool before activation has made the new one its successor.
func (p *pass) mayGetAnotherPool(r *blockRecord) bool {
	return slices.ContainsFunc(p.pools, func(q pool.Pool) bool { return !q.Deleting && q.Spec.CIDR.Contains(r.cidr.Addr()) })
}

// hostFamily is a node and an address family. For each a node keeps one block.
type hostFamily struct {
	host block.Affinity
	v6   bool
}

// planAffinities compares every affinity with its block. Acquiring or releasing a block takes several writes,
// so the two disagree while a request is at work. If they still disagree after longestRequest, the request has
// crashed, and the block is the truth (INV-6): an affinity that the block does not name is released, and a
// missing or unconfirmed affinity of a node is repaired. The affinities of empty blocks are released too.
func (p *pass) planAffinities() {
	var release, empty []aged[datastore.AffinityKey]
	behind := map[string]bool{} // nodes whose affinities lag behind their blocks
	// noteLagging handles a block whose owner has had no confirmed affinity for it during age.
	noteLagging := func(k datastore.AffinityKey, r *blockRecord, age time.Duration) {
		host := hostOf(k.Owner)
		switch {
		case age < longestRequest: // a request may still be at work
		case host != "":
			behind[host] = true
		case p.isFree(r): // a virtual owner repairs its affinities only when it assigns, which may be never
			release = append(release, aged[datastore.AffinityKey]{k, age})
		}
	}
	confirmed := map[hostFamily][]*blockRecord{} // blocks with a confirmed affinity
	for k, a := range p.state.affinities.Items {
		r := p.state.blocks.Items[k.CIDR]
		switch isClosed := p.state.isClosed(k, p.owners); {
		case isClosed && !p.isAbandoned(k, a):
		case r == nil || r.affinity != k.Owner: // half released, or the block has another owner now
			wait := longestRequest
			if isClosed && !p.state.pools.Items[a.Pool].Deleting {
				wait = max(wait, p.policy.Grace) // a pod that was deleted by force may still be stopping
			}
			if age := p.timeSinceFirstSeen(idleID{affinity: k, seq: a.BlockSeq, state: a.State}); age >= wait {
				release = append(release, aged[datastore.AffinityKey]{k, age})
			}
		case a.State != datastore.Confirmed: // the block names the owner already (INV-6)
			noteLagging(k, r, p.timeSinceFirstSeen(idleID{affinity: k, block: r.uid, seq: a.BlockSeq, state: a.State}))
		default:
			of := hostFamily{k.Owner, k.CIDR.Addr().Is6()}
			confirmed[of] = append(confirmed[of], r)
			if age, ok := p.unusedFor(r); ok {
				empty = append(empty, aged[datastore.AffinityKey]{k, age})
			}
		}
	}
	for _, r := range p.state.blocks.Items {
		k := datastore.AffinityKey{Owner: r.affinity, CIDR: r.cidr}
		if _, exists := p.state.affinities.Items[k]; !exists && !r.affinity.IsZero() {
			noteLagging(k, r, p.timeSinceFirstSeen(idleID{affinity: k, block: r.uid, seq: r.seq}))
		}
	}
	for name := range behind {
		if p.node(name).Presence != owner.Absent { // planNodesAndPools releases the affinities of a node that is gone
			p.plan.Repair = append(p.plan.Repair, name)
		}
	}
	slices.Sort(p.plan.Repair)
	p.plan.Claims = limitToBatch(p, append(release, p.exceptKeptBlocks(empty, confirmed)...), compareAffinities)
}

// unusedFor returns how long a block with an affinity has been empty, and whether the affinity can be released.
// It can if two passes, a grace period apart, found the block empty, or at once if the pool is being deleted, or
// waits to get nodeSubnets.
func (p *pass) unusedFor(r *blockRecord) (time.Duration, bool) {
	if !p.isFree(r) {
		return 0, false
	}
	grace := p.policy.Grace
	if grace <= 0 {
		grace = datastore.ConfigDefaults().LeakGracePeriod // 0 keeps the addresses of pods, not blocks
	}
	age := p.timeSinceFirstSeen(idleID{block: r.uid, seq: r.seq})
	i := p.poolOf(r)
	awaitsNodeSubnets := i >= 0 && p.pools[i].Written().NodeSubnets && !p.pools[i].Spec.NodeSubnets
	return age, age >= grace || p.isPoolDeleting(r) || awaitsNodeSubnets
}

// exceptKeptBlocks returns the affinities of empty blocks without those that their nodes keep. confirmed has the blocks
// of each node and family, and loses those of the returned affinities.
func (p *pass) exceptKeptBlocks(empty []aged[datastore.AffinityKey], confirmed map[hostFamily][]*blockRecord) []aged[datastore.AffinityKey] {
	slices.SortFunc(empty, func(x, y aged[datastore.AffinityKey]) int {
		return cmp.Or(-cmp.Compare(x.age, y.age), compareAffinities(x.item, y.item))
	})
	var out []aged[datastore.AffinityKey]
	for _, e := range empty {
		r, k := p.state.blocks.Items[e.item.CIDR], hostFamily{e.item.Owner, e.item.CIDR.Addr().Is6()}
		if hostOf(k.host) != "" && p.isKeptByNode(r, confirmed[k]) {
			continue
		}
		confirmed[k] = slices.DeleteFunc(confirmed[k], func(other *blockRecord) bool { return other == r })
		out = append(out, e)
	}
	return out
}

// isKeptByNode reports whether a node keeps its empty block r. ofFamily are all its blocks of that family. It keeps its
// subnet in each pool that has subnets. Otherwise it keeps its last block, because its next pod would have to acquire
// another, except in a pool that is being deleted.
func (p *pass) isKeptByNode(r *blockRecord, ofFamily []*blockRecord) bool {
	i := p.poolOf(r)
	if i < 0 || !subnets.AreKeptIn(p.pools[i]) {
		return len(ofFamily) <= 1 && !p.isPoolDeleting(r)
	}
	var ofPool []subnets.Block
	for _, other := range ofFamily {
		if p.pools[i].HasBlock(other.cidr) {
			ofPool = append(ofPool, other.asSubnet())
		}
	}
	return subnets.IsKept(r.asSubnet(), ofPool) && p.maySelect(p.pools[i], r.affinity.Name)
}

func (r *blockRecord) asSubnet() subnets.Block {
	return subnets.Block{CIDR: r.cidr, ClaimedAt: r.claimedAt, IsInUse: !r.vacant}
}

// maySelect reports whether q selects a node, or the node's labels are unknown.
func (p *pass) maySelect(q pool.Pool, node string) bool {
	lookup, knowsLabels := p.owners.(labelLookup)
	if !knowsLabels || q.Spec.NodeSelector == "" {
		return true
	}
	labels := lookup.NodeLabels(node)
	return labels == nil || q.Excludes(pool.Node{Name: node, Labels: labels}) == ""
}

func compareAffinities(x, y datastore.AffinityKey) int {
	return cmp.Or(x.CIDR.Compare(y.CIDR), cmp.Compare(x.Owner.String(), y.Owner.String()))
}

// planGoneNodes plans to release the affinities of nodes that are gone.
func (p *pass) planGoneNodes() {
	affinitiesByNode := map[string]map[datastore.AffinityKey]bool{}
	noteIfNodeGone := func(k datastore.AffinityKey) {
		name := hostOf(k.Owner)
		// While an address is kept for this node name, the affinities stay: the machine may still run
		// under another name (case D4).
		if name == "" || p.node(name).Presence != owner.Absent || p.node(name).keeps {
			return
		}
		if affinitiesByNode[name] == nil {
			affinitiesByNode[name] = map[datastore.AffinityKey]bool{}
		}
		affinitiesByNode[name][k] = true
	}
	for k := range p.state.affinities.Items {
		noteIfNodeGone(k)
	}
	for _, r := range p.state.blocks.Items {
		noteIfNodeGone(datastore.AffinityKey{Owner: r.affinity, CIDR: r.cidr})
	}
	var gone []aged[GoneNode]
	for name, keys := range affinitiesByNode {
		gone = append(gone, aged[GoneNode]{item: GoneNode{name, slices.SortedFunc(maps.Keys(keys), compareAffinities)}})
	}
	p.plan.Nodes = limitToBatch(p, gone, func(x, y GoneNode) int { return strings.Compare(x.Name, y.Name) })
}
