// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/allod/allod/internal/rules/activation"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// activationRecheck is the longest time between two activations while a pool needs one whose result the State cannot
// predict.
const activationRecheck = 10 * time.Minute

// activationHints limits the activations that may change nothing, because each of them lists all blocks. The State
// does not know whether the CRD can store the active spec of a pool, nor the pools of other address spaces. So a pool
// without an active spec, or a range copy without a pool, causes one activation after each hint that the result may be another.
type activationHints struct {
	count int       // all hints so far
	tried int       // the count at the pass before the last successful activation
	timed time.Time // when activationRecheck last gave a hint
	// isUrgent says that an obstacle may have gone since the last pass.
	isUrgent bool
	// narrowing are the CIDRs of the pools whose edit waited for blocks at the last pass.
	narrowing []netip.Prefix
}

// noteUnused notes that a block has no address any more, or that a block or an affinity was deleted.
func (h *activationHints) noteUnused(cidr netip.Prefix) {
	h.isUrgent = h.isUrgent || slices.ContainsFunc(h.narrowing, cidr.Overlaps)
}

// planActivation decides whether the Plan calls ipam.Client.ReconcilePools.
func (p *pass) planActivation() {
	hints := &p.state.hints
	hints.isUrgent, hints.narrowing = false, nil
	if p.now.Sub(hints.timed) >= activationRecheck {
		hints.count++
		hints.timed = p.now
	}
	p.plan.Activate, p.plan.hints = p.state.NeedsActivation(), hints.count
	for _, q := range p.pools {
		hints.isUrgent = hints.isUrgent || q.Deleting // Its last owner may go at any time, and its blocks then need several passes.
		if q.Edit != nil && q.Edit.Reason == pool.ReasonAddressesInUse {
			hints.narrowing = append(hints.narrowing, q.Spec.CIDR)
			p.planNarrowing(q)
		}
	}
}

// planNarrowing plans an activation if only empty blocks lie outside the narrower CIDR that q waits for, because
// activation releases them.
func (p *pass) planNarrowing(q pool.Pool) {
	hasFree, hasCooling := false, false
	for cidr, r := range p.state.blocks.Items {
		switch {
		case !activation.IsCutOff(q, cidr):
		case slices.ContainsFunc(r.held, holdsUp):
			return
		case p.isFree(r):
			hasFree = true
		default:
			hasCooling = true
		}
	}
	if hasCooling {
		p.state.hints.isUrgent = true // The end of a cooldown changes no block.
	} else if hasFree {
		p.plan.Activate = true
	}
}

func holdsUp(h packedSlot) bool { return activation.HoldsUp(h.slot()) }

// NeedsActivation reports whether activation has something to do: to store another decision of [pool.Decide] or a pool's
// active spec, or to delete a range copy. It is cheap enough to call after each change of a pool.
//
// What the State cannot predict counts only until the next activation has succeeded, and again after each hint.
func (s *State) NeedsActivation() bool {
	pools := slices.Collect(maps.Values(s.pools.Items))
	hasNewHint := s.hints.count != s.hints.tried
	for _, r := range s.reservations.Items {
		if !r.IsRangeCopy() || r.AddressSpace != "" {
			continue
		}
		mayBeOfOtherSpace := !slices.ContainsFunc(pools, func(p pool.Pool) bool { return r.Name == pool.RangeCopyName(p.Name) })
		if slices.ContainsFunc(pools, r.IsSupersededBy) || (mayBeOfOtherSpace && hasNewHint) {
			return true
		}
	}
	ranges := make([]pool.Range, 0, len(s.blocks.Items)+len(s.affinities.Items))
	for cidr, r := range s.blocks.Items {
		ranges = append(ranges, pool.Range{Pool: r.pool, CIDR: cidr})
	}
	for k, a := range s.affinities.Items {
		ranges = append(ranges, pool.Range{Pool: a.Pool, CIDR: k.CIDR})
	}
	for i, want := range pool.Decide(pools, activation.NewEvidence(ranges, s.summarizeBlock)) {
		stored := pools[i]
		isUnrecorded := want.IsSpecRecorded && !stored.IsSpecRecorded
		if !stored.HasSameDecision(want) || (isUnrecorded && hasNewHint) {
			return true
		}
	}
	return false
}

// summarizeBlock is an [activation.Lookup].
func (s *State) summarizeBlock(cidr netip.Prefix) activation.Block {
	r := s.blocks.Items[cidr]
	if r == nil {
		return activation.Block{}
	}
	summary := activation.Block{CIDR: cidr, Home: r.affinity}
	for _, h := range r.held {
		summary.Add(block.AddrAt(cidr, int(h.ordinal)), h.slot())
	}
	return summary
}
