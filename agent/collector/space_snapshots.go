// SPDX-License-Identifier: Apache-2.0

package collector

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/allod/allod/agent/addresses/poolstate"
	"github.com/allod/allod/gc"
)

// spaceObserver is the gc.Observer of the Runner of one address space.
type spaceObserver struct {
	*reporter
	space   string
	onEmpty func()
}

// addSpace returns the Observer for the Runner of a space. It calls onEmpty after each pass that finds the space empty.
func (r *reporter) addSpace(space string, onEmpty func()) gc.Observer {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.awaited[space], r.lastPass[space] = true, time.Now()
	return spaceObserver{r, space, onEmpty}
}

// removeSpace forgets an empty space whose Runner has ended.
func (r *reporter) removeSpace(space string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.bySpace, space)
	delete(r.awaited, space)
	delete(r.newClaims, space)
	delete(r.lastPass, space)
}

// isSpaceEmpty reports whether the last pass in a space has found neither a pool nor a record.
func (r *reporter) isSpaceEmpty(space string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.bySpace[space].IsEmpty
}

// Scanned implements gc.Observer.
func (o spaceObserver) Scanned(s gc.Snapshot, took time.Duration) {
	s.Pools = poolstate.CountUses(s.Pools, o.findNetworks)
	o.mu.Lock()
	defer o.mu.Unlock()
	o.bySpace[o.space], o.newClaims[o.space], o.lastPass[o.space] = s, s.Claims, time.Now()
	delete(o.awaited, o.space)
	o.last = joinSnapshots(s, o.bySpace)
	o.Metrics.Scanned(o.last, took)
	o.changed.Notify()
	if s.IsEmpty {
		o.onEmpty()
	}
}

// takeSnapshot returns the last Snapshots of all spaces as one, and what they newly tell about the IPAMClaims.
func (r *reporter) takeSnapshot() (gc.Snapshot, claimNews) {
	r.mu.Lock()
	defer r.mu.Unlock()
	news := claimNews{isAllNew: len(r.awaited) == 0}
	for _, uses := range r.newClaims {
		news.uses = append(news.uses, uses...)
	}
	clear(r.newClaims)
	if news.isAllNew {
		for space := range r.bySpace {
			r.awaited[space] = true
		}
	}
	return r.last, news
}

// stuckAfter is the time without a pass after which a space counts as stuck. Passes are at most five minutes apart.
const stuckAfter = 15 * time.Minute

// reportStuckSpaces counts a failure for each space that has had no pass for a long time. The metric with the time of
// the last pass does not show such a space, because the passes of the other spaces renew it.
func (r *reporter) reportStuckSpaces(ctx context.Context) {
	r.mu.Lock()
	lastPass := maps.Clone(r.lastPass)
	r.mu.Unlock()
	for space, at := range lastPass {
		if age := time.Since(at); age > stuckAfter {
			r.warn(ctx, opReadSpace, fmt.Errorf("the records of address space %q have not been readable for %v", cmp.Or(space, "default"), age.Round(time.Minute)))
		}
	}
}

// joinSnapshots returns one Snapshot with the lists of all, and the time and the settings of latest, which is one of
// them.
//
// No pool and no NodeUse may be listed twice, or Prometheus rejects all metrics. Each space can have blocks without a
// pool. And a pool that is created again in another space stays in the Snapshot of the old one until its next pass.
func joinSnapshots(latest gc.Snapshot, all map[string]gc.Snapshot) gc.Snapshot {
	if len(all) == 1 {
		return latest
	}
	joined := gc.Snapshot{At: latest.At, Policy: latest.Policy, NodeNetwork: latest.NodeNetwork}
	pools := map[string]gc.PoolUse{}
	type nodeOfPool struct{ pool, node string }
	nodes := map[nodeOfPool]gc.NodeUse{}
	oldestFirst := slices.SortedFunc(maps.Values(all), func(x, y gc.Snapshot) int { return x.At.Compare(y.At) })
	for _, s := range oldestFirst {
		for _, p := range s.Pools {
			pools[p.Pool.Name] = p
		}
		for _, u := range s.Nodes {
			k := nodeOfPool{u.Pool, u.Node}
			nodes[k] = u.Add(nodes[k])
		}
		joined.Suspects = append(joined.Suspects, s.Suspects...)
		joined.DeadOwners = append(joined.DeadOwners, s.DeadOwners...)
		joined.Claims = append(joined.Claims, s.Claims...)
	}
	joined.Pools = slices.SortedFunc(maps.Values(pools), func(x, y gc.PoolUse) int { return strings.Compare(x.Pool.Name, y.Pool.Name) })
	joined.Nodes = slices.SortedFunc(maps.Values(nodes), func(x, y gc.NodeUse) int {
		return cmp.Or(strings.Compare(x.Pool, y.Pool), strings.Compare(x.Node, y.Node))
	})
	return joined
}
