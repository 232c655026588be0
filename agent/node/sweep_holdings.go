// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node

import (
	"context"
	"errors"
	"net/netip"
	"slices"

	"github.com/allod/allod/agent/node/sweep"
	"github.com/allod/allod/cni/direct"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
)

// listHoldings returns the node's allocations in all address spaces, for the sweep.
func (s *backend) listHoldings(ctx context.Context) (all []sweep.Holding, err error) {
	leave, err := s.lockHost(ctx)
	if err != nil {
		return nil, err
	}
	defer leave()
	err = s.Router.ForEach(ctx, func(space direct.Space) error {
		if err := s.findSpace(space.AddressSpace).recovery.Cache.Reread(ctx); err != nil {
			return err
		}
		held, err := space.Client.OwnHoldings(ctx, s.Node.Name)
		for _, h := range held {
			all = append(all, sweep.Holding{Addr: h.Addr, Block: h.Block, BlockUID: h.BlockUID, Slot: h.Slot})
		}
		return err
	})
	return all, err
}

// releaseHoldings is ReleaseIPs for allocations from listHoldings. The UID of a block tells its address space.
func (s *backend) releaseHoldings(ctx context.Context, releases []ipam.Release) (ipam.Released, error) {
	leave, err := s.lockHost(ctx)
	if err != nil {
		return ipam.Released{}, err
	}
	defer leave()
	indexes := map[*space][]int{} // the places in releases
	for i, r := range releases {
		space := s.findSpaceOfBlock(r.BlockUID)
		indexes[space] = append(indexes[space], i)
	}
	all := ipam.Released{Outcomes: make([]block.Outcome, len(releases))}
	for space, index := range indexes {
		var own []ipam.Release
		for _, i := range index {
			own = append(own, releases[i])
		}
		released, errSpace := space.recovery.IPAM.ReleaseIPs(ctx, own)
		err = errors.Join(err, errSpace)
		for n, outcome := range released.Outcomes {
			all.Outcomes[index[n]] = outcome
		}
	}
	return all, err
}

// findSpaceOfBlock returns the space whose cache has the block, or else the default space. A release that names the
// UID of its block has no effect in a wrong space.
func (s *backend) findSpaceOfBlock(uid string) *space {
	for _, space := range s.spaces.list() {
		if slices.ContainsFunc(space.recovery.Cache.LastSeen(), func(e datastore.Entry[netip.Prefix, block.Block]) bool { return e.UID == uid }) {
			return space
		}
	}
	return s.space
}
