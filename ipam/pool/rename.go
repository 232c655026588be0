// SPDX-License-Identifier: Apache-2.0

package pool

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// A pool is renamed by creating a pool with the same CIDR, and deleting the old one. Its VMs, sticky pods and Services would
// keep the old pool for ever, so activation makes the new pool its successor, as if a split had only one part.

// Verdict says whether a pool can take over from another one as its heir. The later a verdict is listed, the less is missing.
type Verdict uint8

// The verdicts of [JudgeRename].
const (
	NoHeir Verdict = iota // it has another CIDR or address space
	HeirServesNoPods
	HeirHasOtherBlockSize
	HeirIsRefusedEdit // the old pool could not be edited to its spec
	HeirIsDisabled    // deleting the old pool would stop all allocations
	HeirLacksMark     // only spec.podNetwork is missing, which activation cannot write
	HeirFits
)

// Rename is the verdict on the pool To as the heir of the pool From.
type Rename struct {
	From, To string
	Verdict  Verdict
	why      string
}

// Explain says why the heir does not fit, and what to do.
func (r Rename) Explain() string {
	return fmt.Sprintf("pool %s cannot take over from pool %s: %s", r.To, r.From, r.why)
}

// JudgeRename is the one rule that decides whether heir can take over the blocks and IPs of old (INV-13).
func JudgeRename(old, heir Pool, ev Evidence) Rename {
	judge := func(v Verdict, why string) Rename { return Rename{old.Name, heir.Name, v, why} }
	switch {
	case !old.Spec.hasSameSubnet(heir.Spec):
		return judge(NoHeir, "it has another subnet")
	case old.Spec.Allows(UseWorkload) && !heir.Spec.Allows(UseWorkload):
		return judge(HeirServesNoPods, "it serves no pods; correct spec.allowedUses, or delete it")
	case heir.Spec.BlockSize != old.Spec.BlockSize:
		return judge(HeirHasOtherBlockSize, fmt.Sprintf("it has another block size; set spec.blockSize to %d, or wait until the old pool is empty", old.Spec.BlockSize))
	}
	edited := old
	edited.Edit = &Edit{Spec: heir.Spec}
	switch obstacle := FindEditObstacle(edited, nil, ev); { // The CIDR stays, so no other pool can be in the way.
	case obstacle != Obstacle{}:
		return judge(HeirIsRefusedEdit, obstacle.Message)
	case heir.Spec.Disabled && !old.Spec.Disabled && !old.Deleting:
		return judge(HeirIsDisabled, "it is disabled; enable or delete it")
	case heir.Spec.LacksMarkOf(old.Spec):
		return judge(HeirLacksMark, "it is not made for the pod network; set spec.podNetwork to true")
	}
	return judge(HeirFits, "")
}

// FindHeir returns the verdict on the pool that takes over when old, which is one of pools, is deleted. If none would, it is
// that on the waiting pool which lacks least. Without a waiting pool it is the zero Rename.
func FindHeir(old Pool, pools []Pool, ev Evidence) Rename {
	afterwards := slices.Clone(pools)
	for i, p := range pools {
		if IsRename(old, p) && old.Status.Finalizer && !p.Deleting {
			return Rename{From: old.Name, To: p.Name, Verdict: HeirFits}
		}
		afterwards[i].Deleting = p.Deleting || p.Name == old.Name
	}
	renames := slices.DeleteFunc(decideRenames(afterwards, ev), func(r Rename) bool { return r.From != old.Name })
	if len(renames) == 0 {
		return Rename{}
	}
	best := slices.MaxFunc(renames, func(a, b Rename) int { return cmp.Compare(a.Verdict, b.Verdict) })
	heir := pools[slices.IndexFunc(pools, func(p Pool) bool { return p.Name == best.To })]
	return JudgeRename(old, heir, ev) // old may still allocate, unlike its deleted copy
}

// IsRename reports whether heir has become the successor for all addresses of old. The parts of a split each take over some.
func IsRename(old, heir Pool) bool { return heir.SuccessorOf(old) && heir.Spec.CIDR == old.Spec.CIDR }

// decideRenames makes each waiting pool the successor of the deleted pool with its CIDR, if it fits. It changes pools, and
// returns the verdicts on all waiting pools, the oldest first.
func decideRenames(pools []Pool, ev Evidence) (renames []Rename) {
	for _, i := range sortIndexes(pools, byPrecedence(pools)) { // Of two waiting pools, the older one succeeds.
		old, isWaiting := findRenamed(pools, i)
		if !isWaiting {
			continue
		}
		p := &pools[i]
		r := JudgeRename(old, *p, ev)
		renames = append(renames, r)
		if r.Verdict == HeirFits {
			p.Succeeds, p.FormerNames = old.UID, old.formerNamesOfSuccessor()
			p.FormerCIDRs, p.FormerCIDRsWithoutPods = old.FormerCIDRs, old.FormerCIDRsWithoutPods // Its pods still run.
		}
	}
	return renames
}

// findRenamed returns the deleted pool that has the CIDR of pools[i], if nothing else keeps that from its range.
func findRenamed(pools []Pool, i int) (old Pool, exists bool) {
	p := pools[i]
	if p.Deleting || hasGrantedRange(p.Status) || p.CheckFeatures() != nil {
		return Pool{}, false
	}
	for _, old := range pools {
		if !old.Deleting || !old.Status.Finalizer || !old.Spec.hasSameSubnet(p.Spec) || old.CheckFeatures() != nil {
			continue
		}
		mayShare := func(q, holder Pool) bool {
			return q.SuccessorOf(holder) || (q.Name == p.Name && holder.Name == old.Name)
		}
		if overlapWinners(pools, mayShare)[i] == nil {
			return old, true
		}
	}
	return Pool{}, false
}

func (s Spec) hasSameSubnet(other Spec) bool {
	return s.CIDR == other.CIDR && s.AddressSpace == other.AddressSpace
}

// LacksMarkOf reports whether old says that it is for the pod network, and nothing in s does. A rename to s could close the pool
// to its pods, or open a LAN pool to them.
func (s Spec) LacksMarkOf(old Spec) bool { return old.PodNetwork && !s.IsMadeForPodNetwork() }

// NameStandIn returns the name that a deleted pool has while it is restored by two renames.
func NameStandIn(name string) string {
	const suffix, longest = "-restoring", 63
	return strings.TrimRight(name[:min(len(name), longest-len(suffix))], ".") + suffix
}
