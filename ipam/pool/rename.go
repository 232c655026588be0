// SPDX-License-Identifier: Apache-2.0

package pool

import (
	"fmt"
	"strings"
)

// A pool is renamed by creating a pool with the same CIDR, and deleting the old one. Its VMs, sticky pods and Services would
// keep the old pool for ever, so activation makes the new pool its successor, as if a split had only one part.

// rename is the decision about a waiting pool that has the CIDR of a deleted one.
type rename struct {
	of       string // the name of the deleted pool
	obstacle Obstacle
}

// decideRenames makes each waiting pool the successor of the deleted pool with its CIDR, if that pool could have been edited to
// its spec. It changes pools, and returns the decisions by the name of the waiting pool.
func decideRenames(pools []Pool, ev Evidence) map[string]rename {
	renames := map[string]rename{}
	for _, i := range sortByPrecedence(pools) { // Of two waiting pools, the older one succeeds.
		old, isWaiting := findRenamed(pools, i)
		if !isWaiting {
			continue
		}
		p := &pools[i]
		r := rename{old.Name, findRenameObstacle(old, *p, ev)}
		renames[p.Name] = r
		if r.obstacle == (Obstacle{}) {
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
		isSameSubnet := old.Spec.CIDR == p.Spec.CIDR && old.Spec.AddressSpace == p.Spec.AddressSpace
		if !old.Deleting || !old.Status.Finalizer || !isSameSubnet || old.CheckFeatures() != nil {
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

// findRenameObstacle returns why old could not be edited to the spec of p, or why p is hardly meant as its new name.
func findRenameObstacle(old, p Pool, ev Evidence) Obstacle {
	if p.Spec.BlockSize != old.Spec.BlockSize {
		return Obstacle{ReasonBlockSizeConflict, fmt.Sprintf("it has another block size; set spec.blockSize to %d, or wait until the old pool is empty", old.Spec.BlockSize)}
	}
	if old.Spec.Allows(UseWorkload) && !p.Spec.Allows(UseWorkload) {
		return Obstacle{ReasonCIDROverlap, "it serves no pods; correct spec.allowedUses, or delete it"}
	}
	if p.Spec.LacksMarkOf(old.Spec) {
		return Obstacle{ReasonCIDROverlap, "it is not made for the pod network; set spec.podNetwork to true"}
	}
	old.Deleting, old.Edit = false, &Edit{Spec: p.Spec}
	return FindEditObstacle(old, nil, ev) // The CIDR stays, so no other pool can be in the way.
}

// LacksMarkOf reports whether old says that it is for the pod network, and nothing in s does. A rename to s could close the pool
// to its pods, or open a LAN pool to them.
func (s Spec) LacksMarkOf(old Spec) bool { return old.PodNetwork && !s.IsMadeForPodNetwork() }

// explain returns the status of the waiting pool p with the obstacle in it. The reason stays that of [DecideStatus].
func (r rename) explain(p Pool) Status {
	s := p.Status
	s.Message = fmt.Sprintf("pool %s cannot take over from pool %s: %s", p.Name, r.of, r.obstacle.Message)
	return s
}

// NameStandIn returns the name that a deleted pool has while it is restored by two renames.
func NameStandIn(name string) string {
	const suffix, longest = "-restoring", 63
	return strings.TrimRight(name[:min(len(name), longest-len(suffix))], ".") + suffix
}
