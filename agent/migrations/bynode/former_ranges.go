// SPDX-License-Identifier: Apache-2.0

package bynode

import (
	"context"
	"fmt"
	"slices"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/agent/migrations"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
)

// findFormerRanges looks for blocks that a node has kept from an earlier registration with another pod CIDR.
// Flannel may give that range to another node. If the node is not moved yet and no pod uses the block, it is noted
// in formerBlocks for release. Otherwise it becomes an obstacle and a conflict.
func (s *survey) findFormerRanges(program problem.Program) {
	byName := map[block.Affinity]*inspectedNode{}
	for _, n := range s.nodesWhere(func(n *inspectedNode) bool { return n.Ranges != nil && !n.joinedLate && n.State != migrations.Finished }) {
		byName[block.Host(n.name)] = n
	}
	for _, b := range s.stored.Blocks {
		n := byName[b.Affinity]
		if n == nil {
			continue
		}
		isInFlannelNetwork := slices.ContainsFunc(s.flannel.Networks, b.CIDR.Overlaps)
		isInCurrentRange := slices.ContainsFunc(n.subnets(), b.CIDR.Overlaps)
		if !isInFlannelNetwork || isInCurrentRange {
			continue
		}
		if blockPool, _ := s.stored.PoolOf(b.Pool, b.CIDR); migration.SourceOf(blockPool) != migration.Flannel {
			continue // the move has not made this pool
		}
		if _, _, used := findPodAllocation(b); !used && n.State == migrations.Waiting {
			n.formerBlocks = append(n.formerBlocks, b)
			continue
		}
		what := fmt.Sprintf("the node has another range today, and Allod still gives it addresses of block %s", b.CIDR)
		action := fmt.Sprintf("drain the node, run %q, and move the node again", migration.Rollback.Command(migration.Flannel).WithFlag("--node", n.name).For(program))
		n.addObstacle(action, "%s", what)
		n.Differences = append(n.Differences, migrations.Difference{Part: n.name, Addr: b.CIDR.Addr(), What: what + "; " + action, Conflict: true})
	}
}

// planFormerRangeRelease plans the release of the unused blocks of former ranges.
func (p *planner) planFormerRangeRelease(nodes []*inspectedNode) {
	for _, n := range nodes {
		for _, b := range n.formerBlocks {
			p.addStep(fmt.Sprintf("node %s: release block %s of its former range", n.name, b.CIDR), func(ctx context.Context) error {
				if err := p.releaseLinks(ctx, []snapshot.Block{b}); err != nil {
					return err
				}
				return p.store.Change(ctx, func(ctx context.Context, c *ipam.Client) error {
					return c.ReleaseAffinity(ctx, datastore.AffinityKey{Owner: b.Affinity, CIDR: b.CIDR}, false)
				})
			})
		}
	}
}
