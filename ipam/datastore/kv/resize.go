// SPDX-License-Identifier: Apache-2.0

package kv

import (
	"fmt"
	"net/netip"

	"github.com/allod/allod/internal/rules/activation"
	"github.com/allod/allod/ipam/datastore/internal/record"
	"github.com/allod/allod/ipam/pool"
)

// resizePool prepares the change of the CIDR of p to that of next, or refuses it. It deletes the empty
// blocks that a narrower CIDR leaves outside, with their affinities.
func (e *engine) resizePool(tx Tx, p pool.Pool, next pool.Spec) error {
	pools, err := loadPools(tx)
	if err != nil {
		return err
	}
	blocks, err := loadBlocksWhere(tx, func(cidr netip.Prefix) bool { return cidr.Overlaps(p.Spec.CIDR) || cidr.Overlaps(next.CIDR) })
	if err != nil {
		return err
	}
	edited, summary := p, activation.SummarizeAll(blocks)
	edited.Edit = &pool.Edit{Spec: next}
	var staying []netip.Prefix
	var unused []string
	for _, b := range blocks {
		if activation.IsCutOff(edited, b.CIDR) && len(summary[b.CIDR].InUse) == 0 && b.Writable() == nil {
			unused = append(unused, record.BlockName(b.CIDR))
		} else {
			staying = append(staying, b.CIDR)
		}
	}
	if obstacle := pool.FindObstacle(p, next, pools.pools, staying, summary.IsInUse); obstacle != (pool.Obstacle{}) {
		return fmt.Errorf("spec.cidr: %s", obstacle.Message)
	}

	var affinities []string
	for name, raw := range tx.All(Affinities) {
		cidr, err := decodeCIDR(raw)
		if err != nil {
			return fmt.Errorf("%s %s: stored object: %w", record.KindAffinity, name, err)
		}
		if activation.IsCutOff(edited, cidr) {
			affinities = append(affinities, name)
		}
	}
	for table, names := range map[string][]string{Blocks: unused, Affinities: affinities} {
		for _, name := range names {
			if err := tx.Delete(table, name); err != nil {
				return err
			}
		}
	}
	return nil
}
