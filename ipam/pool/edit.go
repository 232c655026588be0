// SPDX-License-Identifier: Apache-2.0

package pool

import (
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"strings"

	"go4.org/netipx"
)

// Edit is a new spec with another CIDR, gateway, ranges or nodeSubnets that activation has not accepted yet. Until it does,
// and for ever if it refuses the edit, the pool serves with its last active spec.
type Edit struct {
	Spec       Spec
	Generation int64
	// Reason and Message say why the edit is not in effect. Both are empty until activation has seen it.
	Reason, Message string
}

// Further reasons of a status or of an [Edit].
const (
	// ReasonAddressesInUse means that a narrower CIDR would cut off addresses or blocks, that a new gateway is in use, or
	// that a node has addresses outside the one block that NodeSubnets would leave it.
	ReasonAddressesInUse = "AddressesInUse"
	// ReasonChecking means that the obstacle of an edit has gone, and activation is about to look again.
	ReasonChecking = "Checking"
)

// IsRefused reports whether activation has found an obstacle.
func (e Edit) IsRefused() bool { return e.Reason != "" && e.Reason != ReasonChecking }

// Explain says why the edit is not in effect.
func (e Edit) Explain() string {
	if e.Message == "" {
		return collectorActivates
	}
	return e.Message
}

// HasSameAddresses reports whether two specs have the same CIDR and the same ranges.
func (s Spec) HasSameAddresses(other Spec) bool {
	return s.CIDR == other.CIDR && reflect.DeepEqual(s.Ranges, other.Ranges)
}

// Written returns the spec as the operator wrote it, which stores keep. Disabled never waits for activation,
// so it is always that of p.Spec.
func (p Pool) Written() Spec {
	if p.Edit == nil {
		return p.Spec
	}
	s := p.Edit.Spec
	s.Disabled = p.Spec.Disabled
	return s
}

// WithSpec returns p for an update that replaces its spec, and so also a waiting edit.
func (p Pool) WithSpec(s Spec) Pool {
	p.Spec, p.Edit = s, nil
	return p
}

// Footprint returns the addresses that p has or asks for: the wider of its active and its edited CIDR.
func (p Pool) Footprint() netip.Prefix {
	if written := p.Written().CIDR; written.Bits() < p.Spec.CIDR.Bits() {
		return written
	}
	return p.Spec.CIDR
}

// changesBlocks reports whether the edit of p changes which blocks the pool can have.
func (p Pool) changesBlocks() bool {
	written := p.Written()
	return written.CIDR != p.Spec.CIDR || written.BlockSize != p.Spec.BlockSize
}

// AcceptsBlock reports whether a host may begin to use the block cidr as far as an edit is concerned. A
// host asks this after it has written its affinity. So while an edit is open, either activation sees the
// affinity, or the host gives up a block that the edited pool would not have.
func (p Pool) AcceptsBlock(cidr netip.Prefix) bool {
	switch {
	case p.Edit == nil:
		return true
	case p.Edit.IsRefused():
		return p.contains(cidr)
	}
	return Pool{Spec: p.Edit.Spec}.HasBlock(cidr)
}

// Closing returns the parts of p in which [Pool.AcceptsBlock] accepts no block.
func (p Pool) Closing() []netip.Prefix {
	if p.Edit == nil || p.Edit.IsRefused() || !p.changesBlocks() {
		return nil
	}
	var closing netipx.IPSetBuilder
	closing.AddPrefix(p.Spec.CIDR)
	if p.Edit.Spec.BlockSize == p.Spec.BlockSize {
		closing.RemovePrefix(p.Edit.Spec.CIDR)
	}
	set, _ := closing.IPSet() // an invalid CIDR removes nothing
	return set.Prefixes()
}

// Obstacle is the reason why a pool cannot get a new spec. The zero value is none.
type Obstacle struct{ Reason, Message string }

// FindEditObstacle returns what keeps the edit of p from taking effect. pools has all pools of its address space.
func FindEditObstacle(p Pool, pools []Pool, ev Evidence) Obstacle {
	edited := Pool{Name: p.Name, Spec: p.Written()}
	err := edited.Validate()
	if err == nil {
		err = edited.validateResize(p.Spec)
	}
	if err != nil {
		return Obstacle{ReasonInvalid, strings.ReplaceAll(err.Error(), "\n", "; ")}
	}
	blocks := distinctCIDRs(ev.Ranges)
	if edited.Spec.Gateway != p.Spec.Gateway {
		if obstacle := edited.findGatewayObstacle(blocks, ev.IsAllocated); obstacle != (Obstacle{}) {
			return obstacle
		}
	}
	if p.changesBlocks() {
		if obstacle := p.findResizeObstacle(edited.Spec, pools, blocks, ev.IsAllocated); obstacle != (Obstacle{}) {
			return obstacle
		}
	}
	if edited.Spec.NodeSubnets && !p.Spec.NodeSubnets && ev.ExplainSpread != nil {
		if why := ev.ExplainSpread(p.Spec.CIDR); why != "" {
			return Obstacle{ReasonAddressesInUse, why}
		}
	}
	return Obstacle{}
}

// findResizeObstacle returns what keeps p from getting the CIDR and the block size of next.
func (p Pool) findResizeObstacle(next Spec, pools []Pool, blocks []netip.Prefix, isAllocated func(netip.Addr) bool) Obstacle {
	edited := Pool{Spec: next}
	for _, other := range pools {
		isInNewPart := other.Spec.CIDR.Overlaps(next.CIDR) && !p.contains(other.Spec.CIDR)
		if other.Name != p.Name && isInNewPart && next.CIDR.Bits() < p.Spec.CIDR.Bits() {
			return Obstacle{ReasonCIDROverlap, fmt.Sprintf("%v would overlap pool %s (%v); retire that pool, or set spec.cidr back to %v",
				next.CIDR, other.Name, other.Spec.CIDR, p.Spec.CIDR)}
		}
	}
	outside := slices.DeleteFunc(slices.Clone(blocks), func(b netip.Prefix) bool { return !p.contains(b) || edited.contains(b) })
	if len(outside) > 0 {
		return Obstacle{ReasonAddressesInUse, fmt.Sprintf("block %v is in use, and does not lie inside %v. "+
			"Set spec.cidr back to %v, and first empty the rest of the pool (docs/pools.md#widen-or-narrow-a-pool)",
			slices.MinFunc(outside, netip.Prefix.Compare), next.CIDR, p.Spec.CIDR)}
	}
	if other, n := findOtherSize(edited, blocks); n > 0 {
		return Obstacle{ReasonBlockSizeConflict, explainOtherSize(edited, other, n)}
	}
	if last, ok := p.newBroadcast(next); ok && isAllocated != nil && isAllocated(last) {
		return Obstacle{ReasonAddressesInUse, fmt.Sprintf("%v is in use, and would be the broadcast address of %v; move its pod, or set spec.cidr back to %v",
			last, next.CIDR, p.Spec.CIDR)}
	}
	return Obstacle{}
}

// FindUsedGateway returns the lowest gateway of p that is allocated in one of the blocks. Two interfaces would have
// that address. isAllocated may be nil if no address is.
func (p Pool) FindUsedGateway(blocks []netip.Prefix, isAllocated func(netip.Addr) bool) (used netip.Addr, ok bool) {
	for _, b := range blocks {
		gateway := p.GatewayOf(b)
		if p.contains(b) && b.Contains(gateway) && isAllocated != nil && isAllocated(gateway) && (!ok || gateway.Less(used)) {
			used, ok = gateway, true
		}
	}
	return used, ok
}

func (p Pool) findGatewayObstacle(blocks []netip.Prefix, isAllocated func(netip.Addr) bool) Obstacle {
	if used, ok := p.FindUsedGateway(blocks, isAllocated); ok {
		return Obstacle{ReasonAddressesInUse, fmt.Sprintf(`%v is in use, and would be the gateway; free it (see the command "who-has %[1]v"), or choose another spec.gateway`, used)}
	}
	return Obstacle{}
}

// newBroadcast returns the address that the narrower spec next would turn into the pods' broadcast address.
func (p Pool) newBroadcast(next Spec) (netip.Addr, bool) {
	last := netipx.PrefixLastIP(next.CIDR)
	isNew := p.Spec.CIDR.Contains(last) && last != netipx.PrefixLastIP(p.Spec.CIDR)
	return last, isNew && Role(next.CIDR, last) != "" && next.Allows(UseWorkload)
}

// FormerRole returns the special meaning that a has for pods that started before the pool was widened,
// such as "the broadcast address of 10.0.0.0/24". They keep the old prefix length, so they could not reach
// a pod with that address. The result is "" for an ordinary address.
func (p Pool) FormerRole(a netip.Addr) string {
	if !p.Spec.Allows(UseWorkload) || Role(p.Spec.CIDR, a) != "" {
		return ""
	}
	for _, former := range p.FormerCIDRs {
		if role := Role(former, a); role != "" && p.contains(former) && !slices.Contains(p.FormerCIDRsWithoutPods, former) {
			return fmt.Sprintf("%s of %v", role, former)
		}
	}
	return ""
}

// withheldByEdits returns the addresses that have a [Pool.FormerRole], or that an edit is about to make the
// broadcast address.
func (p Pool) withheldByEdits() []span {
	var out []span
	withhold := func(a netip.Addr) { out = append(out, span{numberOf(a), numberOf(a)}) }
	for _, former := range p.FormerCIDRs {
		for _, end := range []netip.Addr{former.Addr(), netipx.PrefixLastIP(former)} {
			if p.FormerRole(end) != "" {
				withhold(end)
			}
		}
	}
	if p.Edit != nil {
		if last, ok := p.newBroadcast(p.Edit.Spec); ok {
			withhold(last)
		}
	}
	return out
}

// maxFormerCIDRs limits [Pool.FormerCIDRs]; the oldest are forgotten.
const maxFormerCIDRs = 32

// AcceptEdit returns p with its edit in effect. A replaced CIDR becomes a former one.
func (p Pool) AcceptEdit() Pool {
	next := p.Written()
	if next.CIDR != p.Spec.CIDR {
		former := slices.DeleteFunc(slices.Clone(p.FormerCIDRs), func(c netip.Prefix) bool { return c == next.CIDR })
		former = append(former, p.Spec.CIDR)
		former = former[max(0, len(former)-maxFormerCIDRs):]
		var withoutPods []netip.Prefix
		for _, c := range former {
			if slices.Contains(p.FormerCIDRsWithoutPods, c) || (c == p.Spec.CIDR && !p.Spec.Allows(UseWorkload)) {
				withoutPods = append(withoutPods, c)
			}
		}
		p.FormerCIDRs, p.FormerCIDRsWithoutPods = former, withoutPods
	}
	p.Generation = p.Edit.Generation
	return p.WithSpec(next)
}

// Evidence is what activation knows apart from the pools.
type Evidence struct {
	Ranges []Range // all blocks and affinities
	// IsAllocated may be nil. It is asked only about the addresses of pools that have an edit, or have never been active.
	IsAllocated func(netip.Addr) bool
	// ExplainSpread may be nil. It names the second blocks, and the borrowed and kept addresses in a CIDR, and returns
	// "" if there are none. It is asked only about pools whose edit sets NodeSubnets.
	ExplainSpread func(netip.Prefix) string
}

// Decide is the whole activation of a store in which it is a step of its own. It accepts or refuses each
// [Edit], lets a waiting pool succeed a deleted one with the same CIDR, applies [Reconcile], and holds back new pools until
// their gateway is free. It returns the pools in the order given, and does not change its arguments.
func Decide(pools []Pool, ev Evidence) []Pool {
	edited := slices.Clone(pools)
	for i, p := range pools {
		if p.Edit != nil && !p.Deleting && p.CheckFeatures() == nil {
			edited[i] = decideEdit(p, pools, ev)
		}
	}
	renames := decideRenames(edited, ev)
	out := Reconcile(edited, ev.Ranges)
	for i, was := range pools {
		p := &out[i]
		if was.CheckFeatures() != nil {
			continue
		}
		switch r := slices.IndexFunc(renames, func(r Rename) bool { return r.To == p.Name }); {
		case r < 0:
			p.Status = holdBackIfNew(was, *p, ev)
		case renames[r].Verdict != HeirFits:
			p.Status.Message = renames[r].Explain() // The reason stays that of DecideStatus.
		}
		p.IsSpecRecorded = p.Status.HasActiveSpec()
		p.Features = p.Spec.Features()
	}
	return out
}

// holdBackIfNew returns the status of p, which [Reconcile] has decided for the stored pool was.
func holdBackIfNew(was, p Pool, ev Evidence) Status {
	// A split chooses another gateway for its part by itself.
	if isNew := !was.Status.Finalizer && was.Succeeds == ""; isNew && p.Status.Allocatable {
		if o := p.findGatewayObstacle(distinctCIDRs(ev.Ranges), ev.IsAllocated); o != (Obstacle{}) {
			return Status{Reason: o.Reason, Message: o.Message, ObservedGeneration: p.Generation}
		}
	}
	return p.Status
}

// HasActiveSpec reports whether a store records the spec that this status was decided for as the last
// active one.
func (s Status) HasActiveSpec() bool {
	return s.Finalizer && (s.Reason == ReasonOK || s.Reason == ReasonDisabled)
}

// HasSameDecision reports whether activation has nothing to store for a pool that it has read as p and
// decided as q. It ignores whether the spec is recorded.
func (p Pool) HasSameDecision(q Pool) bool {
	if p.Status != q.Status || p.Succeeds != q.Succeeds || (p.Edit == nil) != (q.Edit == nil) {
		return false
	}
	return p.Edit == nil || (p.Edit.Reason == q.Edit.Reason && p.Edit.Message == q.Edit.Message)
}

// decideEdit returns p with its edit in effect, or with the reason why it is not.
func decideEdit(p Pool, pools []Pool, ev Evidence) Pool {
	edit := *p.Edit
	obstacle := FindEditObstacle(p, pools, ev)
	if obstacle == (Obstacle{}) && edit.IsRefused() && p.changesBlocks() {
		// Hosts ignore a refused edit, so one may be acquiring a block that the lists have missed. Withdraw
		// the refusal first, and decide on lists that are read afterwards.
		obstacle = Obstacle{ReasonChecking, "the obstacle has gone, and the edit is being checked again"}
	}
	if obstacle == (Obstacle{}) {
		return p.AcceptEdit()
	}
	edit.Reason, edit.Message = obstacle.Reason, obstacle.Message
	p.Edit = &edit
	return p
}
