// SPDX-License-Identifier: Apache-2.0

package kv

import (
	"errors"
	"fmt"
	"net/netip"

	"github.com/allod/allod/internal/rules/activation"
	"github.com/allod/allod/ipam/pool"
)

// checkGatewayFree refuses a gateway that is allocated: two interfaces would have the address.
func checkGatewayFree(tx Tx, p pool.Pool) error {
	if !p.HasGateway() {
		return nil
	}
	blocks, err := loadBlocksWhere(tx, func(cidr netip.Prefix) bool { return isWithin(cidr, p.Spec.CIDR) })
	if err != nil {
		return err
	}
	return activation.CheckGatewayFree(p, blocks)
}

// prepareEdit refuses the edit of p if it has an obstacle. Otherwise it deletes the blocks and affinities that the edit cuts off.
func prepareEdit(tx Tx, p pool.Pool) error {
	s, err := loadPools(tx)
	if err != nil {
		return err
	}
	cidrs, err := listCIDRs(tx)
	if err != nil {
		return err
	}
	blocks, err := loadBlocksWhere(tx, p.Footprint().Overlaps)
	if err != nil {
		return err
	}
	ev := activation.Foresee([]pool.Pool{p}, cidrs, activation.SummarizeAll(blocks).Find)
	if obstacle := pool.FindEditObstacle(p, s.pools, ev); obstacle != (pool.Obstacle{}) {
		return errors.New(obstacle.Message)
	}
	for _, table := range []string{Blocks, Affinities} {
		if err := deleteCutOff(tx, table, p); err != nil {
			return err
		}
	}
	return nil
}

// deleteCutOff deletes the records of a table that the edit of p leaves outside the pool.
func deleteCutOff(tx Tx, table string, p pool.Pool) error {
	var names []string
	for name, raw := range tx.All(table) {
		cidr, err := decodeCIDR(raw)
		if err != nil {
			return fmt.Errorf("%s %s: stored object: %w", table, name, err)
		}
		if activation.IsCutOff(p, cidr) {
			names = append(names, name)
		}
	}
	for _, name := range names {
		if err := tx.Delete(table, name); err != nil {
			return err
		}
	}
	return nil
}
